#pragma once

#include <commands/worker/scheduler/access.hpp>
#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/capacity.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace taskwire::tools::scheduling {

/// Keeps the credit of a worker's consumers within the worker's room for tasks. An acknowledgement
/// lets the broker deliver another task; if there is no room for that task, the consumer is
/// cancelled just before the acknowledgement. At that moment the consumer's prefetch is used up, so
/// no delivery can be in flight during the cancel, and a single active consumer has finished its
/// task.
/// *Lifetimes*: the constructor's arguments are borrowed. *Thread safety*: none.
class consumer_set {
  public:
    consumer_set(const scheduler_options& options, action_queue& actions);

    void set_access(std::size_t queue, const queue_access& access) {
        queues_[queue].access = access;
    }
    /// While `is_lent` is true, all consumers except a pinned consumer are cancelled, which frees
    /// their channels.
    void lend_channel(bool is_lent) { is_lending_ = is_lent; }
    bool spare_one(bool may_cost_slot);
    bool is_spared(std::size_t consumer) const {
        return has_spared_one_ && consumer >= usable_count(0);
    }
    std::size_t usable_count(std::size_t queue) const;

    /// Returns the consumer's remaining credit, or nothing if the delivery exceeds its prefetch.
    std::optional<std::size_t> on_delivery(std::size_t consumer);
    /// A delivery is about to be settled. plan() must come before the settlement is sent.
    void on_settling(std::size_t consumer);
    /// Returns true if a cancelled consumer was waiting for these settlements before it could
    /// subscribe again.
    bool on_settlements_sent();
    /// The broker has taken a delivery back.
    void on_claim_lost(std::size_t consumer);
    void on_unsubscribed(std::size_t consumer) {
        consumers_[consumer].phase = consumer_phase::idle;
    }

    /// Subscribes and cancels consumers, so that their credit matches the room.
    void plan(const capacity& room, bool is_connected);

    /// True if the broker would deliver the queue's next task to one of these consumers.
    bool is_listening(std::size_t queue) const;
    /// True if the consumer will not be cancelled now, whatever happens to its tasks.
    bool must_stay(std::size_t consumer, const capacity& room) const;
    /// True if no task is on its way, except to consumers that must stay.
    bool is_quiet(const capacity& room) const;
    /// True while a halted queue still has a consumer to cancel whose deliveries are probably in
    /// flight.
    bool is_halting(const capacity& room) const;
    /// True if a single active consumer has used up its prefetch, and the next plan() could cancel
    /// the consumer.
    bool may_hand_over() const;
    bool is_full(std::size_t consumer) const { return consumers_[consumer].is_full(); }
    bool is_cancelling() const;
    bool are_all_idle() const;
    std::size_t size() const { return consumers_.size(); }

  private:
    enum class consumer_phase { idle, subscribed, cancelling };
    struct consumer_state {
        std::size_t queue = 0;
        consumer_phase phase = consumer_phase::idle;
        std::size_t prefetch = 1;
        std::size_t unsettled = 0;
        std::size_t settling = 0; // acknowledgements that are decided but not yet sent
        /// Deliveries are probably in flight, so even a drain waits for them before cancelling this
        /// consumer.
        bool expects_deliveries = false;

        std::size_t credit() const { return saturating_sub(prefetch, unsettled); }
        bool is_listening() const { return phase == consumer_phase::subscribed && credit() > 0; }
        /// True if the prefetch is used up in the broker's view, where a delivery counts until its
        /// settlement is sent.
        bool is_full() const { return unsettled + settling >= prefetch; }
    };
    struct queue_state {
        queue_access access = {};
        std::size_t first = 0; // the queue's consumers are first, first + 1, ...
        std::size_t count = 0;
    };

    void plan_queue(std::size_t queue, const capacity& room, bool is_connected);
    bool is_usable(std::size_t consumer) const;
    std::size_t prefetch_of(std::size_t consumer) const;
    void cancel(std::size_t consumer, const capacity& room);

    const scheduler_options& options_;
    action_queue& actions_;
    std::vector<consumer_state> consumers_;
    std::vector<queue_state> queues_;
    std::optional<std::size_t> doubled_; // the consumer that serves two slots; see spare_one()
    bool has_spared_one_ = false;
    bool is_lending_ = false;
};

} // namespace taskwire::tools::scheduling
