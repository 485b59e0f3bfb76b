#include <commands/worker/publish/lease_client.hpp>

#include <commands/worker/task.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/queues.hpp>

#include <format>
#include <functional>
#include <utility>

namespace taskwire::tools::worker {

asio::awaitable<scheduling::lease_answer>
lease_client::execute(scheduling::action::lease step, std::shared_ptr<const delivery> task,
                      std::string id) {
    using operation = scheduling::action::lease_operation;
    scheduling::lease_answer answer;
    try {
        switch (step.operation) {
        case operation::declare:
            co_await declare(answer);
            break;
        case operation::publish:
            answer.is_confirmed = co_await publish(step, *task, id);
            break;
        case operation::take_oldest:
            answer.turn = co_await take_oldest(step);
            break;
        case operation::remove:
            for (const std::string& each : step.left) {
                const spec::queue::delete_ order{.queue = each};
                co_await by_.request(order);
                std::erase(declared_, each);
            }
            break;
        }
    } catch (const error& fault) {
        const std::string problem = fault.what();
        if (fault.code() == reply_code::access_refused) {
            say_.warning_once("cannot create a lease queue for a long task, so its attempt will be "
                              "interrupted: " +
                              problem);
        }
        answer.has_failed = true;
        tell(answer.queue.empty() ? step.queue : answer.queue, problem);
    }
    co_return answer;
}

/// Records the queue's name before sending the declaration, because the queue may get created even
/// if the broker's answer never arrives.
asio::awaitable<void> lease_client::declare(scheduling::lease_answer& answer) {
    const planned_queue plan = plan_lease(queue_, ids_.next(), time_);
    constexpr std::size_t reported_count_max = 400; // this many names fit into a roll-call answer
    if (declared_.size() == reported_count_max)
        declared_.erase(declared_.begin());
    declared_.push_back(plan.name());
    answer.queue = plan.name();
    co_await tools::declare(by_, plan);
}

asio::awaitable<bool> lease_client::publish(const scheduling::action::lease& step,
                                            const delivery& task, const std::string& id) {
    const requeue_note note{
        .crashes = step.copy.lost_runs, .ran_for = step.copy.ran_for, .origin = origin_of(task)};
    task_copy copy(task.properties(), note, id, by_.login());
    copy.put_on_lease(step.queue, step.turn);
    copy.note_delay(step.copy.delay);
    const auto outcome = co_await by_.publish(step.queue, copy.message(), task.body());
    if (outcome.confirmed())
        co_await markers_.extend();
    else
        tell(step.queue, std::format("{} ({})", to_string(outcome.what()), outcome.text()));
    co_return outcome.confirmed();
}

/// Returns the sequence number of the oldest copy in the lease queue, or nothing if the queue is
/// empty. Removes that copy if its number is at most `step.turn`, and requeues it otherwise.
asio::awaitable<std::optional<std::uint64_t>>
lease_client::take_oldest(const scheduling::action::lease& step) {
    const std::function<bool(const delivery&)> takes = [turn = step.turn](const delivery& copy) {
        return lease_turn_of(copy) <= turn;
    };
    const got oldest = co_await by_.get(step.queue, takes);
    co_return oldest.empty ? std::nullopt : std::optional(lease_turn_of(oldest.message));
}

asio::awaitable<std::optional<error>> lease_client::remove(std::string queue) {
    std::erase(declared_, queue);
    try {
        const spec::queue::delete_ order{.queue = queue};
        co_await by_.request(order);
    } catch (const error& fault) {
        co_return fault;
    }
    const std::function<bool()> has_leases = [this] { return !declared_.empty(); };
    co_await markers_.withdraw(has_leases);
    co_return std::nullopt;
}

void lease_client::tell(const std::string& queue, const std::string& problem) {
    say_.detail(std::format("cannot hold a long task in '{}': {}", queue, problem));
}

} // namespace taskwire::tools::worker
