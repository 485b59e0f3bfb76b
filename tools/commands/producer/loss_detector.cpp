#include <commands/producer/loss_detector.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::producer {

namespace {

std::string likely_cause(const stats::queue_status& queue) {
    if (!std::ranges::all_of(queue.workers, &worker_report::replies))
        return "a worker without --reply may have run them, or they were moved or purged";
    return "the workers may lack --reply, or the tasks were moved or purged";
}

} // namespace

loss_detector::verdict loss_detector::add(stats::queue_status queue, std::uint64_t awaited,
                                          time_point now) {
    using kind = verdict::kind;
    const bool is_deleted = queue.state == stats::queue_state::missing;
    if (is_deleted) { // a deleted queue may still have workers and retry queues
        queue.problem.reset();
        queue.ready = queue.consumers = 0;
    }
    if (queue.other_consumers() > 0U && queue.silent_workers == 0U)
        has_seen_other_consumer_ = true;
    const bool have_failed = count_new_failures(queue) >= explained_count_ + awaited;
    for (worker_report& each : queue.workers)
        // Ignore the counts of finished tasks. Each of those tasks either belongs to another
        // producer, or has a reply that is already on its way.
        each.done = 0;
    completion_.add({queue});
    if (!completion_.is_empty()) {
        reset();
        std::string reason = stats::why_uncertain(queue);
        return {reason.empty() ? kind::pending : kind::unknown, std::move(reason)};
    }
    const bool may_be_leased = has_seen_other_consumer_ && !queue.is_complete();
    const bool are_unanswered = !may_be_leased && unanswered_count_ >= awaited;
    const bool is_over = is_deleted || have_failed || are_unanswered ||
                         (!may_be_leased && grace_end_ && now >= *grace_end_);
    if (is_over && std::exchange(is_in_grace_, false))
        // Sample again before reporting a loss: during the grace time, counts of zero were not
        // verified (rigor::light).
        completion_.reset();
    if (!completion_.is_done())
        return {kind::checking};
    if (is_deleted)
        return {kind::lost, "the queue was deleted"};
    if (is_over)
        unanswered_count_ = 0;
    if (have_failed) {
        explained_count_ += awaited;
        const std::string cause =
            reply_outage_.empty()
                ? "they may have expired, or exceeded a delivery or length limit"
                : reply_outage_ + "; workers wait for it only until their --reply-timeout";
        return {kind::lost,
                "the failed queue has grown by as many tasks; " + cause + "; see taskwire failed"};
    }
    if (are_unanswered)
        return {kind::lost, "a worker without --reply has run them; give all workers --reply"};
    grace_end_ = grace_end_.value_or(now + grace_);
    is_in_grace_ = true;
    if (may_be_leased)
        return {kind::unknown,
                "a worker that does not answer the roll call may have leased a task, or may "
                "lack --reply (see --api-url and --wait-timeout)"};
    return {is_over ? kind::lost : kind::missing, likely_cause(queue)};
}

void loss_detector::count_unanswered(const worker_report& worker, const std::string& reply_queue) {
    const auto found = worker.unanswered.find(reply_queue_key(reply_queue));
    if (found == worker.unanswered.end())
        return;
    const std::uint64_t before = std::exchange(reported_[worker.id + reply_queue], found->second);
    unanswered_count_ += found->second - std::min(found->second, before);
}

void loss_detector::reset() {
    completion_.reset();
    grace_end_.reset();
    is_in_grace_ = false;
}

stats::rigor loss_detector::next_rigor() const {
    return is_in_grace_ ? stats::rigor::light : completion_.next_rigor();
}

std::uint64_t loss_detector::count_new_failures(const stats::queue_status& queue) {
    std::uint64_t result = 0;
    for (const auto& [name, length] : queue.failed_queues)
        result += length - std::min(length, baseline_.try_emplace(name, length).first->second);
    return result;
}

} // namespace taskwire::tools::producer
