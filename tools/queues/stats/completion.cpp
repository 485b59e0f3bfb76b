#include <queues/stats/completion.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/encoding/text.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::stats {

namespace {

bool has_no_work(const queue_status& status) {
    return status.ready == 0U && status.waiting == 0U && status.held_back == 0 &&
           !status.may_have_lost_lease() && status.failed &&
           status.coverage == roll_call_coverage::complete &&
           status.total(&worker_report::running) == 0U &&
           status.total(&worker_report::prefetched) == 0U;
}

std::string fingerprint_of(const std::vector<queue_status>& sample) {
    std::string result;
    for (const queue_status& queue : sample) {
        result += std::format("\n{} {}", queue.failed.value_or(0), queue.retry_queues.size());
        for (const worker_report& each : queue.workers)
            result += std::format(" {} {}", each.id, each.done + each.retried + each.failed);
    }
    return result;
}

} // namespace

std::string why_uncertain(const queue_status& status) {
    if (status.problem)
        return status.problem->problem;
    if (!status.silent_workers || (!status.is_partial && (!status.waiting || !status.failed)))
        return joined(status.notes, "; ");
    if (*status.silent_workers > 0)
        return count_of(*status.silent_workers, "worker") + " did not answer the roll call in time";
    if (const std::uint64_t others = status.other_consumers().value_or(0); others > 0)
        return count_of(others, "consumer") +
               " did not answer the roll call, and may hold tasks (to answer, a worker must be "
               "allowed to declare '" +
               roll_call_queue_of(status.queue) +
               "', and have neither --must-exist nor --no-roll-call); " +
               std::string(dead_node_hint);
    return {};
}

std::string why_stalled(const queue_status& status) {
    if (status.ready.value_or(0) + status.waiting.value_or(0) == 0) {
        if (status.may_have_lost_lease())
            return describe_lost_lease(status.queue) + "; still waiting";
        return status.held_back > 0 ? describe_held_back(status) + "; still waiting" : "";
    }
    if (status.is_paused == true)
        return std::format("'{}' is paused; waiting for: {}", status.queue,
                           suggested_command("resume", shell_operands({status.queue})));
    if (status.workers.empty() && status.consumers == 0U && status.silent_workers.value_or(0) == 0)
        return std::format("no worker is taking tasks from '{}'; waiting for one", status.queue);
    return {};
}

void completion::add(const std::vector<queue_status>& sample) {
    const std::string before = std::exchange(fingerprint_, fingerprint_of(sample));
    if (!std::ranges::all_of(sample, has_no_work))
        streak_ = 0;
    else
        streak_ = fingerprint_ == before ? streak_ + 1 : 1;
}

rigor completion::next_rigor() const {
    if (streak_ == 0)
        return rigor::light;
    return streak_ + 1 < streak_min ? rigor::proven : rigor::exhaustive;
}

} // namespace taskwire::tools::stats
