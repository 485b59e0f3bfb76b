#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <taskwire/detail/test_broker/queue_settings.hpp>

namespace taskwire::detail::test_broker {

class link;
struct queue_entry;

/// A consumer. Its channel and its queue share it with its unacknowledged deliveries, which can
/// outlive a cancel.
struct subscriber {
    bool has_room() const;

    const link* client = nullptr;
    std::function<void(queue_entry)> deliver;
    std::function<void()> on_cancelled;
    bool is_exclusive = false;
    std::int64_t priority = 0;
    std::size_t prefetch = SIZE_MAX;
    std::size_t unacknowledged = 0;
    /// It has reached its prefetch limit, and moves to the end of the round robin when it has room.
    bool has_lost_turn = false;
};

/// The consumers of a queue, and the choice of the one that gets the next message.
///
/// Among the consumers that have room, those with the highest priority take turns. With
/// x-single-active-consumer, only the active one gets messages.
class consumer_set {
  public:
    explicit consumer_set(const queue_settings& settings)
        : is_quorum_(settings.is_quorum()), is_single_active_(settings.is_single_active()) {}

    /// False if an exclusive consumer would not be the only one.
    bool admits(const subscriber& consumer) const;
    void add(std::shared_ptr<subscriber> consumer);
    void remove(const subscriber& consumer);
    void cancel_all();

    /// Applies the settlements, additions and removals since the last call.
    void update();
    /// Picks the consumer for the next message, and moves it to the end of the round robin. Returns
    /// null if no consumer can take the message.
    subscriber* take_turn();

    bool empty() const { return members_.empty(); }
    std::size_t size() const { return members_.size(); }

  private:
    void elect_active();

    bool is_quorum_;
    bool is_single_active_;
    std::vector<std::shared_ptr<subscriber>> members_; ///< by priority, and then by turn
    subscriber* active_ = nullptr;
    bool is_handing_over_ = false; ///< the active consumer only settles what it has
};

} // namespace taskwire::detail::test_broker
