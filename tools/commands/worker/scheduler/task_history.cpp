#include <commands/worker/scheduler/task_history.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// How long finished tasks are remembered after a reconnect. The broker notices a lost connection
/// within two heartbeat intervals, and an interval may be a minute.
constexpr std::chrono::minutes finished_time_max{5};

} // namespace

task_history::task_history(const scheduler_options& options, std::size_t consumer_count)
    : consumer_count_(consumer_count),
      crash_limit_(options.retries.lost_run_count_max),
      acks_(consumer_count + options.queue_count()),
      finished_(finished_time_max),
      evidence_(options.queue_count(),
                options.prefetches() ? crash_evidence(options.slot_count) : crash_evidence()) {}

std::deque<task_history::unproven_ack>& task_history::acks_of(const origin& source) {
    return acks_[source.consumer.value_or(consumer_count_ + source.queue)];
}

void task_history::on_ack_sent(const origin& source, task_identity task, time_point now) {
    acks_of(source).push_back({std::move(task), now});
}

void task_history::on_delivery(const origin& source, std::size_t credit) {
    for (auto& acks = acks_of(source); acks.size() > credit;)
        acks.pop_front();
}

void task_history::on_answer(std::size_t queue, time_point asked_at) {
    for (auto& acks = acks_of({queue}); !acks.empty() && acks.front().sent_at < asked_at;)
        acks.pop_front();
}

void task_history::on_channel_lost(const origin& source, time_point now) {
    on_lost(acks_of(source), now);
}

void task_history::on_disconnected(time_point now) {
    for (auto& each : acks_)
        on_lost(each, now);
}

void task_history::on_lost(std::deque<unproven_ack>& acks, time_point now) {
    for (crash_evidence& each : evidence_)
        each.on_connection_lost();
    for (const unproven_ack& each : std::exchange(acks, {}))
        if (each.task.is_certain())
            finished_.add(each.task, now);
}

void task_history::record_crashes(task_identity task, std::uint64_t count) {
    crashes_.push_back({std::move(task), count});
    if (crashes_.size() > crash_record_count_max)
        crashes_.pop_front();
}

crash_count task_history::count_crashes(const task_facts& delivered) {
    const lost_run_count judged =
        evidence_[delivered.identity.queue].judge(delivered.marks, crash_limit_);
    // A duplicate that has already reached the crash limit must not use up the record, which
    // belongs to the task that has run.
    const auto found = delivered.is_again && delivered.marks.noted < crash_limit_
                           ? std::ranges::find(crashes_, delivered.identity, &crash_record::task)
                           : crashes_.end();
    if (found != crashes_.end()) {
        const std::uint64_t recorded = found->count;
        crashes_.erase(found);
        // Use the record only if its count exceeds the count in the headers. Otherwise the delivery
        // is a copy that already carries the recorded count, and may have crashed since.
        if (recorded > delivered.marks.noted)
            return {.count = recorded, .is_local = true};
    }
    return {judged.count, judged.must_be_noted || delivered.marks.needs_copy};
}

} // namespace taskwire::tools::scheduling
