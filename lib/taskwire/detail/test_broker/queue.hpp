#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <taskwire/detail/test_broker/consumer_set.hpp>
#include <taskwire/detail/test_broker/message.hpp>
#include <taskwire/detail/test_broker/queue_settings.hpp>

namespace taskwire::detail::test_broker {

class link;

/// A message in one queue.
struct queue_entry {
    spec::basic::deliver deliver_method(std::string_view consumer_tag, std::uint64_t tag) const {
        return {consumer_tag, tag, is_redelivered, item.exchange, item.routing_key};
    }

    /// The order of delivery.
    bool operator<(const queue_entry& other) const {
        return priority != other.priority ? priority > other.priority : sequence < other.sequence;
    }

    message item;
    int priority = 0;
    std::uint64_t sequence = 0;
    broker_time expires_at = broker_time::max();
    bool is_redelivered = false;
    std::int64_t return_count = 0; ///< requeues in this queue
};

/// A message that has left its queue without an acknowledgement.
struct dead_letter {
    message item;
    std::string_view reason; ///< as x-death names it
};

/// A classic or quorum queue.
class queue : public std::enable_shared_from_this<queue> {
  public:
    queue(std::string queue_name, const spec::queue::declare& method, const link* client)
        : name(std::move(queue_name)),
          settings(method),
          owner(method.exclusive ? client : nullptr) {}

    /// False if the queue is full and rejects the message.
    bool push(const message& item, broker_time now);
    queue_entry pop();
    /// Removes the ready messages, and returns their number.
    std::size_t purge();
    const std::set<queue_entry>& ready() const { return ready_; }
    /// The properties of a message, with the headers in which a quorum queue counts deliveries.
    message_properties delivered_properties(const queue_entry& entry) const;
    /// Takes a delivered message back.
    void requeue(queue_entry entry);
    void remove_transient_messages();

    void subscribe(std::shared_ptr<subscriber> consumer);

    /// Delivers what the consumers have room for, and moves expired and surplus messages to
    /// `dead_letters`.
    void dispatch(broker_time now);
    /// When the first message or the queue itself expires.
    broker_time next_deadline() const;
    /// True if auto-delete or x-expires applies.
    bool is_abandoned(broker_time now) const;

    const std::string name;
    const queue_settings settings;
    const link* const owner; ///< null unless the queue is exclusive
    consumer_set consumers{settings};
    std::deque<dead_letter> dead_letters; ///< yet to be routed
    std::size_t unacknowledged = 0;
    std::size_t acknowledged = 0;
    broker_time last_used;

  private:
    void insert(queue_entry entry);
    /// What a message counts towards x-max-length-bytes.
    std::size_t size_of(const message& item) const;
    bool exceeds_limits(std::size_t count, std::uint64_t bytes) const;
    /// Dead-letters the first message if the queue is too long. False if it has dropped nothing.
    bool drop_head();
    queue_entry pop_for_consumer();
    broker_time expires_at() const;

    std::set<queue_entry> ready_;
    std::uint64_t ready_bytes_ = 0;
    bool has_requeued_ = false; ///< since `dispatch`
    std::uint64_t last_sequence_ = 0;
    std::uint64_t last_waiting_sequence_ = 0; ///< later messages have arrived since `dispatch`
    bool had_consumer_ = false;
};

} // namespace taskwire::detail::test_broker
