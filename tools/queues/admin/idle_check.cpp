#include <queues/admin/idle_check.hpp>

#include <queues/broker/queues.hpp>
#include <queues/stats/queue_status.hpp>
#include <queues/stats/roll_call_locator.hpp>
#include <queues/stats/roll_caller.hpp>

#include <algorithm>

namespace taskwire::tools::admin {

namespace {

constexpr std::chrono::milliseconds steady_time{200};
constexpr std::chrono::seconds idle_answer_time{1};

asio::awaitable<std::vector<worker_report>> ask_workers_at(control_channel& control,
                                                           stats::roll_call_site site) {
    stats::roll_call call{site.address, site.listener_count.value_or(0)};
    if (call.listener_count == 0)
        co_return call.answers;
    co_await control.disconnect(); // the roll call needs a connection
    stats::roll_caller caller(control.pool());
    co_await caller.ask(std::span(&call, 1), idle_answer_time);
    co_await control.pool().disconnect(purpose::control);
    if (call.refusal)
        throw error(*call.refusal);
    co_return call.answers;
}

} // namespace

asio::awaitable<bool> is_queue_idle(control_channel& control, std::string queue) {
    try {
        const auto before = co_await read_counts(control, queue);
        if (!before)
            co_return false;
        stats::queue_status found{.queue = queue, .consumers = before->consumers};
        stats::roll_call_locator locator(control);
        const stats::roll_call_site site = co_await locator.locate(queue);
        if (site.coverage == stats::roll_call_coverage::unknown)
            co_return false;
        found.workers = co_await ask_workers_at(control, site);
        if (found.other_consumers() != 0U ||
            !std::ranges::all_of(found.workers, &worker_report::is_paused))
            co_return false;
        wake_up pause(control.pool().executor());
        co_await pause.wait_for(steady_time);
        const auto after = co_await read_counts(control, queue);
        const bool is_steady =
            after && after->ready == before->ready && after->consumers <= before->consumers;
        co_return is_steady;
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
    co_return false;
}

} // namespace taskwire::tools::admin
