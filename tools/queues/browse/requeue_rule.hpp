#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/message.hpp>

namespace taskwire::tools::browse {

/// What a queue does with a message that is requeued above its delivery limit. A policy can give
/// any quorum queue a limit, even one that is declared without, and no client can query it.
enum class limit_effect {
    none,  // a classic queue has no limit
    moves, // the queue dead-letters it at-least-once, as taskwire's quorum queues do
    drops, // the queue may drop it: any other queue, or one with unknown arguments
};

enum class requeue_risk {
    none,
    untried, // only a delivery limit of 0 drops the message; one trial requeue reveals that
    high,    // put back a copy instead
};

/// Says when a requeue is safe, and when it keeps the order, for every command that reads through a
/// queue.
///
/// Up to RabbitMQ 4.2, each requeue counts towards a quorum queue's delivery limit. On 4.3 and 4.4
/// a requeue does not count, and after 4.4 a policy can make it count again. From 4.3 on, a dead
/// letter keeps the delivery count of its source queue, and any requeue drops it if that count is
/// above this queue's limit. Other messages are safe, because they got their count in this queue
/// and were not dropped. Source: RabbitMQ 4.3.5, rabbit_fifo.erl, maybe_set_msg_delivery_count/2
/// and return_one/8.
class requeue_rule {
  public:
    requeue_rule() = default;
    requeue_rule(limit_effect effect, const broker_facts& facts) : effect_(effect), facts_(facts) {}

    bool is_classic() const { return effect_ == limit_effect::none; }
    /// True for a quorum queue that is declared as taskwire declares them.
    bool is_like_ours() const { return effect_ == limit_effect::moves; }
    /// True if every requeue may count towards a limit.
    bool is_counted() const {
        return !is_classic() && (!facts_.has_free_requeue || facts_.has_acquired_limit);
    }
    /// True if a command must be able to publish copies before it takes the first message, because
    /// only the message shows whether it needs one.
    bool needs_copies() const { return effect_ == limit_effect::drops; }

    requeue_risk risk_of(const delivery& message) const;
    /// How many more messages must at least be read after this one, so that the queue keeps its
    /// order when all messages that were read are requeued. Call it only if requeues are not
    /// counted.
    ///
    /// A classic queue puts a requeued message back where it was. A quorum queue puts it behind the
    /// messages that were requeued earlier, and delivers all requeued messages first. To keep the
    /// order, a reader must therefore continue until it reaches a message that was never requeued.
    /// Each earlier reader has done the same, and so has added one more requeued message. Source:
    /// RabbitMQ 4.3.5, rabbit_variable_queue.erl, requeue/3; rabbit_fifo.erl, take_next_msg/1.
    std::uint64_t count_to_read_after(const delivery& message) const;
    /// Records whether the trial requeue of a message with requeue_risk::untried is known to have
    /// returned the message to its queue.
    void on_trial(bool has_returned) {
        ordinary_risk_ = has_returned ? requeue_risk::none : requeue_risk::high;
    }

  private:
    limit_effect effect_ = limit_effect::drops;
    broker_facts facts_;
    requeue_risk ordinary_risk_ = requeue_risk::untried; // of a dead letter with rejection_count
};

} // namespace taskwire::tools::browse
