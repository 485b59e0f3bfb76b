#include <producer/loss_detector.hpp>

#include <status/hidden_tasks.hpp>
#include <status/status_text.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <utility>

namespace taskwire::tools::producer {

namespace {

/// Workers take a lease at 80% of the consumer timeout, which is 30 minutes by default.
constexpr std::chrono::minutes usual_lease_start{24};

std::string likely_cause(const status::queue_status& queue, bool has_finished_tasks) {
    if (queue.state == status::queue_state::missing)
        return "the queue was deleted";
    std::string result;
    for (const auto& [name, count] : queue.failed_queues)
        if (count > 0)
            result += fmt::format("'{}' holds {}, and the broker moves tasks there that have "
                                  "expired or exceeded a delivery or length limit; otherwise ",
                                  name, status::count_of(count, "task"));
    const char* const removed = result.empty() ? "the tasks were purged or moved, or have expired"
                                               : "the tasks were purged or moved";
    const char* const unanswered = "the workers may lack --reply, or a policy dropped the replies";
    return result + fmt::format("{}; or {}", has_finished_tasks ? unanswered : removed,
                                has_finished_tasks ? removed : unanswered);
}

} // namespace

loss_detector::verdict loss_detector::add(sample seen, time_point now) {
    using kind = verdict::kind;
    status::queue_status& queue = seen.queue;
    if (queue.state == status::queue_state::missing) { // its workers and retries may remain
        queue.problem.reset();
        queue.ready = queue.consumers = 0;
    }
    track_holders(queue);
    const bool has_finished_tasks = queue.sum(&worker_report::done) >= seen.awaited;
    for (worker_report& each : queue.workers)
        each.done = 0; // they are tasks of other producers, or else a reply is on its way
    completion_.add({queue});
    if (!completion_.is_empty()) {
        reset();
        std::string why = status::why_uncertain(queue);
        return {why.empty() ? kind::pending : kind::unknown, std::move(why)};
    }
    if (has_seen_other_consumer_ && now >= started_at_ + usual_lease_start) {
        completion_.reset();
        return {kind::unknown,
                "a worker that does not answer the roll call may have leased a task"};
    }
    if (hidden_until_ > now) {
        completion_.reset();
        return {};
    }
    if (!completion_.is_done())
        return {kind::checking};
    const std::optional<hiding_place> place = find_hiding_place(seen, now);
    if (!place || hidden_until_)
        return {kind::lost, likely_cause(queue, has_finished_tasks)};
    hidden_until_ = now + place->time_max;
    completion_.reset();
    return {kind::unknown,
            fmt::format("no task is visible, so the workers may lack --reply; but {}, for up to {}",
                        place->description, spell_duration(place->time_max))};
}

void loss_detector::on_reply() {
    ++reply_count_;
    reset();
}

void loss_detector::reset() {
    completion_.reset();
    hidden_until_.reset();
}

/// Notes whether workers have left with more tasks than they have replied to.
void loss_detector::track_holders(const status::queue_status& queue) {
    if (queue.silent_workers != 0U)
        return; // the next complete roll call shows who has left
    std::map<std::string, std::uint64_t> held;
    for (const worker_report& each : queue.workers)
        held[each.id] = each.running;
    if (queue.other_consumers() > 0U)
        held[""] = 1;
    std::uint64_t gone = 0;
    for (const auto& [id, count] : held_)
        gone += held.contains(id) ? 0 : count;
    has_lost_holder_ = has_lost_holder_ || gone > reply_count_;
    has_seen_other_consumer_ = has_seen_other_consumer_ || held.contains("");
    reply_count_ = 0;
    held_ = std::move(held);
}

/// The longest comes first. The first two are a minute more than the defaults of
/// consumer_timeout and --lease.
std::optional<loss_detector::hiding_place> loss_detector::find_hiding_place(const sample& seen,
                                                                            time_point now) const {
    using std::chrono::minutes;
    if (seen.may_be_classic && seen.queue.failed < seen.awaited)
        return {{minutes{31}, "a classic queue hides a task that a client has fetched"}};
    if (has_lost_holder_ || now >= started_at_ + usual_lease_start)
        return {{minutes{11}, "the lease of a worker that has left can hide one"}};
    if (!seen.queue.retry_queues.empty())
        return {{status::hidden_tasks::time_max,
                 "the broker hides a retry or a delayed task that came due while the "
                 "queue was full"}};
    return std::nullopt;
}

} // namespace taskwire::tools::producer
