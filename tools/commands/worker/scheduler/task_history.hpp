#pragma once

#include <commands/worker/scheduler/crash_evidence.hpp>
#include <commands/worker/scheduler/finished_tasks.hpp>
#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/task.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace taskwire::tools::scheduling {

/// What a worker remembers of past tasks, in order to judge their redeliveries: which tasks are
/// finished although the broker may not know it, and how often a task has crashed.
/// *Thread safety*: none.
class task_history {
  public:
    static constexpr std::size_t crash_record_count_max = 10'000; // older records are forgotten

    task_history(const scheduler_options& options, std::size_t consumer_count);

    // AMQP has no reply to an acknowledgement; only later traffic proves that the acknowledgement
    // has arrived. If the channel is lost before such proof, the task is added to finished().
    void on_ack_sent(const origin& source, task_identity task, time_point now);
    /// A delivery proves that the acknowledgement which freed its credit has arrived. `credit` is
    /// the consumer's remaining credit.
    void on_delivery(const origin& source, std::size_t credit);
    /// The broker has answered a poll or a fetch.
    void on_answer(std::size_t queue, time_point asked_at);
    void on_channel_lost(const origin& source, time_point now);
    void on_disconnected(time_point now);
    finished_tasks& finished() { return finished_; }

    /// Records a crash count that neither the task's headers nor its queue holds. Classic queues do
    /// not count a consumer timeout, nor does RabbitMQ 4.3, so a task that always times out would
    /// otherwise be redelivered for ever.
    void record_crashes(task_identity task, std::uint64_t count);
    /// Returns how often the task has crashed. Call this for each delivery that is to run. A count
    /// from record_crashes() is used only once.
    crash_count count_crashes(const task_facts& delivered);
    /// Counts crashes from the delivery alone, without using up a count from record_crashes(). This
    /// overload is for a task that is not due yet.
    std::uint64_t count_crashes(std::size_t queue, const crash_marks& marks) {
        return evidence_[queue].judge(marks, crash_limit_).count;
    }

  private:
    struct unproven_ack {
        task_identity task;
        time_point sent_at;
    };
    struct crash_record {
        task_identity task;
        std::uint64_t count;
    };

    std::deque<unproven_ack>& acks_of(const origin& source);
    void on_lost(std::deque<unproven_ack>& acks, time_point now);

    std::size_t consumer_count_;
    std::uint64_t crash_limit_;
    /// One list for each consumer, followed by one list for the fetched tasks of each queue.
    std::vector<std::deque<unproven_ack>> acks_;
    finished_tasks finished_;
    /// A linear search is enough: records are few, and are searched only for redelivered tasks.
    std::deque<crash_record> crashes_;
    std::vector<crash_evidence> evidence_; // by queue
};

} // namespace taskwire::tools::scheduling
