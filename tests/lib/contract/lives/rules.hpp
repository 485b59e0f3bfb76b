#pragma once

#include "history.hpp"
#include "plan.hpp"

namespace taskwire::test::lives {

/// What follows a handler's exception.
enum class fate {
    requeued, ///< after a pause or a deferral
    retried,  ///< in place
    skipped,  ///< in a stream
    rejected,
    copied, ///< to the failed queue, and then acknowledged
};

/// What the manuals of taskwire and RabbitMQ prescribe for one plan on one broker.
class rules {
  public:
    rules(const plan& life, const detail::broker_version& broker) : life_(life), broker_(broker) {}

    bool has_free_requeue() const { return broker_ >= detail::broker_version{4, 3, 0}; }
    /// The count above which the queue discards or dead-letters a returned message.
    std::optional<int> delivery_limit() const;
    /// The x-delivery-count that the queue has for a message when the program starts.
    int initial_count(int message) const;

    /// True if the library is to copy a message before the default limit discards it.
    /// The option of a consumer does not apply to basic.get.
    bool saves(bool is_from_get = false) const;
    /// True if the program must not see this redelivery.
    bool hides(int message, int delivery_count, bool is_from_get) const;

    /// True if the program has asked for the order of a single active consumer, or declared it.
    bool asks_for_order() const;
    /// True if no message may overtake a failed one.
    bool orders_retries() const;
    fate fate_after(const event& exception) const;

  private:
    bool has_default_limit() const;
    bool declares_dead_letter_queue() const;
    /// 0: no limit.
    int attempts_max() const;

    const plan& life_;
    detail::broker_version broker_;
};

/// True if the library does not try the message again.
inline bool is_final(fate outcome) {
    return outcome != fate::requeued && outcome != fate::retried;
}

} // namespace taskwire::test::lives
