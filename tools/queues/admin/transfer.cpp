#include <queues/admin/transfer.hpp>

#include <queues/browse/unknown_outcome.hpp>

#include <format>

namespace taskwire::tools::admin {

namespace {

constexpr const char* transfer_doubt =
    "some tasks may be in both queues; run the command again for the rest";

/// True if the next task would probably fail in the same way.
bool concerns_all(const publish_outcome& outcome) {
    return outcome.what() != publish_outcome::kind::refused ||
           outcome.code() == errc::channel_closed ||
           (outcome.code().category() == reply_category() && !refused_size(outcome.text()));
}

advice advise_on_outcome(const publish_outcome& outcome, const move_target& target) {
    if (outcome.code() == reply_code::access_refused)
        return advise(outcome.code(), outcome.text(), target.context());
    if (outcome.what() == publish_outcome::kind::unknown)
        return {std::format("'{}' did not confirm a task ({}), so the outcome is unknown",
                            target.name(), outcome.text()),
                transfer_doubt, exit_code::temporary};
    return {std::format("'{}' did not accept a task: {} ({})", target.name(),
                        to_string(outcome.what()), outcome.text()),
            concerns_all(outcome)
                ? "it may be full or unavailable; the remaining tasks stay where they are"
                : "that task stays where it is",
            exit_code::temporary};
}

} // namespace

asio::awaitable<void> transfer::add(browse::read_task task) {
    if (has_stopped_)
        co_return keep(task);
    const auto held = std::make_shared<browse::read_task>(std::move(task));
    const std::optional<advice> obstacle = co_await publish(held);
    if (obstacle) {
        stop(*obstacle);
        keep(*held);
    } else if (--room_ == 0) {
        co_await end_group();
    }
}

asio::awaitable<std::optional<advice>> transfer::publish(std::shared_ptr<browse::read_task> task) {
    const outcome_handler handler = [this, task](const publish_outcome& outcome) {
        on_outcome(*task, outcome);
    };
    try {
        if (const auto open = std::exchange(plan_.open_target, nullptr))
            co_await open();
        if (room_ == 0)
            room_ = co_await target_.start_group();
        if (room_ == 0)
            co_return target_.explain_lack_of_room();
        co_await pass_.outlet().ready();
        co_await plan_.publish(task->message, handler);
    } catch (const advice_error& fault) {
        co_return fault.reason();
    } catch (const management::api_error& fault) {
        co_return fault.reason();
    } catch (const error& fault) {
        co_return advise(fault, target_.context());
    }
    co_return std::nullopt;
}

void transfer::on_outcome(browse::read_task& task, const publish_outcome& outcome) {
    if (outcome.confirmed())
        return confirmed_.push_back(std::move(task));
    keep(task);
    if (concerns_all(outcome))
        stop(advise_on_outcome(outcome, target_));
    else if (!problem_)
        problem_ = advise_on_outcome(outcome, target_);
}

asio::awaitable<void> transfer::end_group() {
    room_ = 0;
    co_await pass_.outlet().drain();
    std::vector<browse::read_task> tasks = std::exchange(confirmed_, {});
    std::optional<advice> obstacle;
    try {
        obstacle = co_await target_.check_group(static_cast<std::uint32_t>(tasks.size()));
        if (!obstacle && plan_.on_moved)
            co_await plan_.on_moved(tasks);
    } catch (const error& fault) {
        obstacle = advise_on_change(fault, target_.context(), transfer_doubt);
    }
    if (obstacle)
        stop(*obstacle);
    else
        moved_count_ += tasks.size();
    for (browse::read_task& each : tasks)
        if (obstacle)
            keep(each);
        else
            pass_.reader().acknowledge(each.where, [this](settle_result result) {
                has_lost_acks_ |= result != settle_result::sent;
            });
}

void transfer::keep(browse::read_task& task) {
    ++kept_count_;
    pass_.keep(std::move(task));
}

void transfer::stop(const advice& reason) {
    if (std::exchange(has_stopped_, true))
        return;
    problem_ = reason;
    if (plan_.on_stop)
        plan_.on_stop();
}

} // namespace taskwire::tools::admin
