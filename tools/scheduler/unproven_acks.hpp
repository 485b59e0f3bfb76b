#pragma once

#include <scheduler/finished_tasks.hpp>
#include <scheduler/types.hpp>

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

/// The tasks whose acknowledgement was sent, but may not have reached the broker. AMQP has no
/// reply to an acknowledgement; only later traffic proves that it has arrived.
/// *Thread safety*: none.
class unproven_acks {
  public:
    unproven_acks(std::size_t consumer_count, std::size_t queue_count)
        : consumer_count_(consumer_count), acks_(consumer_count + queue_count) {}

    void add(const origin& from, task_identity task, time_point now) {
        of(from).push_back({std::move(task), now});
    }
    /// A delivery uses the credit of an acknowledgement. The consumer has `credit` left.
    void on_delivery(const origin& from, std::size_t credit) {
        for (auto& acks = of(from); acks.size() > credit;)
            acks.pop_front();
    }
    /// The broker has answered a poll or a fetch.
    void on_answer(std::size_t queue, time_point asked_at) {
        for (auto& acks = of({queue}); !acks.empty() && acks.front().sent_at < asked_at;)
            acks.pop_front();
    }

    /// Their channel is lost, so these tasks may be delivered again.
    void move_to(finished_tasks& finished, const origin& from, time_point now) {
        move_to(finished, of(from), now);
    }
    void move_all_to(finished_tasks& finished, time_point now) {
        for (auto& each : acks_)
            move_to(finished, each, now);
    }

  private:
    struct ack {
        task_identity task;
        time_point sent_at;
    };

    std::deque<ack>& of(const origin& from) {
        return acks_[from.consumer.value_or(consumer_count_ + from.queue)];
    }
    static void move_to(finished_tasks& finished, std::deque<ack>& acks, time_point now) {
        for (const ack& each : std::exchange(acks, {}))
            if (each.task.is_certain())
                finished.add(each.task, now);
    }

    std::size_t consumer_count_;
    std::vector<std::deque<ack>> acks_; // by consumer, then by queue for fetched tasks
};

} // namespace taskwire::tools::scheduling
