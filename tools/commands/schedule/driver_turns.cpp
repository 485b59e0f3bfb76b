#include <commands/schedule/driver.hpp>

#include <common/cli/usage_error.hpp>
#include <common/io/escalate.hpp>
#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/policy.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <format>

/// The driver's turns: which queue gets the next one, its steps, and what follows a failure.
namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t turn_count_max = 2;
/// How long the scheduler waits for its turn on a queue whose last turn succeeded. After this time
/// the turn fails, and the retries wait up to turn_wait_max without holding up the healthy queues.
constexpr std::chrono::seconds first_wait_max{2};
/// A turn that takes longer than this is presumably waiting for a queue without a leader, and no
/// longer counts towards turn_count_max. The turn is not aborted, because its runs would then be
/// published again.
constexpr std::chrono::seconds turn_time_max{45};
constexpr std::chrono::seconds backoff_max{8};

} // namespace

/// Starts turns for the queues that need one, up to turn_count_max at a time. At most one of these
/// turns is a retry after a failure, so failing queues cannot crowd out healthy queues.
void driver::start_turns() {
    const instant now = corrected_time();
    std::size_t count = 0;
    bool is_retrying = false;
    std::multimap<clock::time_point, std::string> waiting; // the longest wait comes first
    for (const auto& [queue, work] : lanes_) {
        if (work.active && clock::now() < work.active_since + turn_time_max) {
            ++count;
            is_retrying = is_retrying || work.backoff > 0s;
        }
        if (!work.active && work.not_before <= clock::now() &&
            (work.runs.needs_turn(now) || clock_.has_stepped()))
            waiting.emplace(work.not_before, queue);
    }
    const std::size_t count_max = publisher_ && !pool_.is_short_of_channels() ? turn_count_max : 1;
    for (const auto& [since, queue] : waiting) {
        lane& work = lanes_.at(queue);
        if (count >= count_max || (work.backoff > 0s && std::exchange(is_retrying, true)))
            continue;
        ++count;
        work.active = std::make_unique<turn>(broker_, publisher_, queue);
        work.active_since = clock::now();
        asio::co_spawn(strand_, run_turn(queue, work), escalate);
    }
}

asio::awaitable<void> driver::run_turn(std::string queue, lane& work) {
    std::optional<advice> problem;
    try {
        problem = co_await publish_due_runs(queue, work);
    } catch (const advice_error& failed) {
        problem = failed.reason();
    } catch (const usage_error& mistake) {
        problem = {mistake.what(), {}, exit_code::configuration};
    } catch (const error& fault) {
        problem =
            advise(fault, make_advice_context(log_.tool(), connection_, schedule_queue_of(queue)));
        check_channel_limit(fault);
    }
    co_await work.active->close();
    work.not_before = clock::now();
    if (!problem) {
        work.is_starting = false;
        work.backoff = 0s;
        if (!std::exchange(work.problem, {}).empty())
            log_.info(std::format("scheduling for queue '{}' has resumed", queue));
    } else if (!work.active->is_revoked() && !stop_deadline_) {
        on_turn_failed(work, *problem);
    }
    const bool was_nacked = work.active->was_nacked();
    work.active.reset();
    // Replace the publisher after a nack. A channel that has published to a queue without a leader
    // keeps getting nacks until the old leader's node is back.
    // Source: RabbitMQ 3.10.8, rabbit_fifo_client.erl, enqueue/3.
    const auto is_active = [](const auto& each) { return each.second.active != nullptr; };
    if (was_nacked && std::ranges::none_of(lanes_, is_active) && !pool_.is_short_of_channels())
        publisher_ = {};
    timer_.ring_by(clock::now(), [this] { advance(); });
}

asio::awaitable<std::optional<advice>> driver::publish_due_runs(const std::string& queue,
                                                                lane& work) {
    const bool has_entries = !work.runs.is_empty();
    if (!work.is_prepared && has_entries) {
        const bool is_new = co_await work.active->prepare_queues(options_.shared, log_);
        work.is_new = work.is_new || is_new;
        // await_leader() publishes a marker message. Skip it during repeated failures, or markers
        // would pile up in the state queue.
        if (work.problem.empty())
            co_await work.active->await_leader(work.is_new && !work.has_history);
        work.is_prepared = true;
    }
    const bool will_retry = work.backoff == 0s && has_entries;
    const std::chrono::seconds wait_max = will_retry ? first_wait_max : turn_wait_max;
    history shared = co_await work.active->acquire(wait_max);
    facts_ = co_await broker_facts_of(broker_);
    observe_clock();
    if (clock_.needs_reading(clock::now()))
        co_await correct_clock(*work.active);
    if (stop_deadline_ || clock_.has_stepped())
        co_return std::nullopt;
    const instant now = corrected_time();
    if (shared.revision == 0)
        co_await report_missing_history(queue, work);
    turn_plan plan = work.runs.plan(shared, now);
    std::optional<advice> problem = co_await work.active->publish(plan, options_.ttl);
    run_log_.on_published(plan);
    work.runs.record(plan, shared);
    run_log_.on_recorded(plan, shared);
    co_await work.active->release(shared);
    work.runs.commit(plan);
    work.has_history = true;
    has_had_turn_ = true;
    co_return problem;
}

asio::awaitable<void> driver::correct_clock(turn& active) {
    const clock::time_point asked_at = clock::now();
    const std::optional<clock_reading> reading = co_await active.read_clock();
    if (!reading)
        log_.warning_once(
            "no clock", std::format("cannot read the broker's clock, because queue '{}' does not "
                                    "return its dead letters; keep this machine's clock right. If "
                                    "an at-least-once policy applies, exempt the queue: {}",
                                    active.state_queue(), policy_for(active.state_queue())));
    observe_clock();
    const std::chrono::seconds change = clock_.on_reading(reading, asked_at);
    if (change == 0s)
        co_return;
    for (auto& [queue, work] : lanes_)
        work.runs.on_clock_corrected(change);
    if (clock_.offset() == 0s)
        log_.info("this machine's clock agrees with the broker's again");
    else
        log_.important_warning(std::format("this machine's clock is {} {} the broker's; following "
                                           "the broker's time until you synchronise them",
                                           format_duration(std::chrono::abs(clock_.offset())),
                                           clock_.offset() < 0s ? "ahead of" : "behind"));
}

/// Warns that the history is missing, unless a scheduler has just created the state queue. A
/// policy can expire the history without a trace, and no queue argument overrides such a policy.
asio::awaitable<void> driver::report_missing_history(const std::string& queue, const lane& work) {
    const std::string state_queue = schedule_queue_of(queue);
    if (work.is_new && !work.has_history)
        co_return log_.info(
            std::format("created queue '{}'; its entries start from now", state_queue));
    if (!work.has_history) {
        const bool is_new = co_await work.active->await_creator(creator_wait_);
        if (is_new)
            co_return log_.info(
                std::format("queue '{}' is new; its entries start from now", state_queue));
        creator_wait_ = 0s;
    }
    const std::string problem =
        work.has_history ? std::format("the state in queue '{}' was deleted or has expired; "
                                       "continuing from this scheduler's last run",
                                       state_queue)
                         : std::format("queue '{}' holds no state, so its entries start from now; "
                                       "unless this is their first start, missed runs are lost",
                                       state_queue);
    log_.important_warning(
        std::format("{}. If a message-ttl or expires policy applies, exempt the queue: {}", problem,
                    policy_for(state_queue)));
}

std::string driver::policy_for(const std::string& state_queue) const {
    return safe_policy(state_queue, connection_.protocol.virtual_host, facts_);
}

void driver::on_turn_failed(lane& work, const advice& problem) {
    work.is_unusable = work.is_starting && (problem.code == exit_code::configuration ||
                                            problem.code == exit_code::no_permission);
    if (!has_had_turn_ &&
        std::ranges::all_of(lanes_, [](const auto& each) { return each.second.is_unusable; }))
        return fail(problem);
    work.is_prepared = false;
    work.not_before += work.backoff;
    // The first failure is retried at once and in silence: the connection may be about to end, or
    // the state queue may only need to be declared again.
    if (work.backoff > 0s && std::exchange(work.problem, problem.problem) != problem.problem)
        log_.error(problem.problem + "; trying again", problem.remedy);
    work.backoff = std::clamp(2 * work.backoff, 1s, backoff_max);
}

} // namespace taskwire::tools::schedule
