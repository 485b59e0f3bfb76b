#include <commands/peek/retry_peeker.hpp>

#include <common/encoding/text.hpp>
#include <common/units/number.hpp>
#include <queues/admin/waiting_retries.hpp>
#include <queues/stats/status_text.hpp>

#include <format>
#include <functional>
#include <vector>

namespace taskwire::tools::admin {

asio::awaitable<int> retry_peeker::read() {
    co_await session_.pool().open_main();
    const std::vector<std::string> names(1, queue_);
    const std::vector<stats::queue_status> found =
        co_await reader_.read(names, stats::rigor::light);
    co_await reader_.rest();
    const stats::queue_status& status = found.front();
    if (status.problem)
        co_return session_.report_problems(found);
    if (!status.waiting)
        throw advice_error(
            {std::format("cannot read all retry queues: {}", joined(status.notes, "; ")),
             {},
             exit_code::temporary});
    waiting_count_ = *status.waiting;
    int exit_status = 0;
    for (const std::string& name : queues_with_retries(status, delays_))
        if (exit_status == 0 && shown_count_ < options_.count)
            exit_status = co_await read_queue(name);
    co_await session_.pool().disconnect(purpose::main);
    co_return exit_status;
}

asio::awaitable<int> retry_peeker::read_queue(std::string name) {
    pass_ = std::make_unique<browse::queue_pass>(session_.pool(), session_.log());
    const browse::pass_plan plan{.queue = name,
                                 .on_alarm = browse::alarm_rule::requeue_if_unchecked,
                                 .is_unchecked = options_.is_unchecked,
                                 .visit = std::bind_front(&retry_peeker::visit, this, name)};
    const pass_planner planner = [this](const source_queue&, browse::pass_plan& search) {
        plan_search(*pass_, search);
    };
    const int exit_status =
        co_await pass_over(session_, session_.pool().main(), *pass_, plan, planner);
    if (exit_status == 0)
        is_complete_ &= check_search_is_complete(session_.log(), *pass_, name) &&
                        (!pass_->has_overlapped() || check_overlap(session_.log(), name, search_));
    co_return exit_status;
}

asio::awaitable<void> retry_peeker::visit(std::string source, browse::read_task task) {
    const bool is_retry = is_waiting_retry(task.message, source);
    // The status has counted a retry in the work queue as ready, so add it to the waiting tasks.
    waiting_count_ += is_retry && source == queue_ ? 1 : 0;
    if (is_retry && search_.check(task.message) && shown_count_ < options_.count) {
        ++shown_count_;
        show_(task.message);
    }
    pass_->keep(std::move(task));
    co_return;
}

exit_code retry_peeker::summarize() {
    const bool is_limited = shown_count_ == options_.count;
    const bool has_all_ids =
        !is_complete_ || is_limited ||
        search_.report(session_.log(), std::format("waiting retry of '{}'", queue_));
    session_.log().plain(std::format("{} of {} tasks that wait for a retry or a delay in {}",
                                     grouped(shown_count_), grouped(waiting_count_), queue_));
    if (!is_complete_)
        return exit_code::temporary;
    return has_all_ids ? exit_code::ok : exit_code::failed_tasks;
}

} // namespace taskwire::tools::admin
