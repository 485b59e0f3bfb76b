#pragma once

#include <cstdint>

#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/broker/declared_queue.hpp>
#include <taskwire/detail/broker/message_memory.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/message.hpp>

namespace taskwire::detail {

/// How the default delivery limit threatens a delivery.
enum class limit_risk : std::uint8_t {
    none,
    last_attempt, ///< one more failure discards it, so it is saved instead of handed over
    over_limit,   ///< any return discards it, so it is handed over, and saved if it goes back
};

/// Decides which deliveries from one queue have to be saved. A client cannot read policies, so it
/// assumes the default limit until a delivery or the broker shows otherwise. It does no I/O.
class limit_watch {
  public:
    /// Could the queue discard messages without the program having chosen that?
    static bool applies_to(const declared_queue& queue, const broker_facts& facts);
    /// False for all deliveries that `assess` need not see.
    static bool is_near_limit(bool is_redelivered, table_view headers);

    limit_risk assess(const delivery& message, const broker_facts& facts);
    /// The message has a copy, and goes back to its queue.
    void on_saved(const delivery& message);

    /// A classic queue has no limit, but its messages can have a count that a publisher has copied.
    bool needs_queue_type() const { return knowledge_ == knowledge::none; }
    void on_quorum_declared();
    /// The broker's answer to `stream_position::probe`, whose refusal ends with the queue's type.
    void on_probed(const failure& answer);
    /// False once the queue is known not to have the default limit.
    bool is_active() const { return knowledge_ != knowledge::no_default_limit; }

  private:
    enum class knowledge : std::uint8_t { none, type_unknown, quorum, no_default_limit };

    knowledge knowledge_ = knowledge::none;
    message_memory saved_counts_;
};

} // namespace taskwire::detail
