#pragma once

#include <commands/schedule/clock_offset.hpp>
#include <commands/schedule/planner.hpp>
#include <common/cli/shared_options.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/advice_error.hpp>

#include <taskwire/client.hpp>

#include <asio/cancellation_signal.hpp>

namespace taskwire::tools::schedule {

inline constexpr std::chrono::seconds turn_wait_max{30};

/// One scheduler's exclusive use of a work queue's history. The history is a message in the state
/// queue, QUEUE.schedule, which has a single active consumer. So the broker gives the turn to one
/// scheduler at a time, and passes the turn on when that scheduler's channel or connection ends.
/// *Lifetimes*: a turn must outlive its coroutines; the publisher is borrowed.
/// *Errors*: throws advice_error or taskwire::error.
class turn {
  public:
    /// All turns use the `shared` publisher, which the first turn opens. Besides the publisher's
    /// channel, a turn uses one channel at a time.
    turn(client broker, publisher& shared, std::string queue);

    const std::string& state_queue() const { return state_queue_; }

    /// Checks the work queue, or creates it with --create, and declares the state queue. Returns
    /// true if the state queue is new.
    asio::awaitable<bool> prepare_queues(const shared_options& options, reporter& log);
    /// Returns whether the state queue exists. Throws if an existing queue has the wrong arguments.
    asio::awaitable<bool> find_state_queue();
    /// Waits for a state queue that another scheduler may still be creating. With `is_creator`,
    /// tells the other schedulers that the queue is new.
    asio::awaitable<void> await_leader(bool is_creator);

    /// Waits for the turn, and returns the history.
    asio::awaitable<history> acquire(std::chrono::seconds wait_max);
    /// Reads the broker's clock from a dead-lettered marker message. Returns nothing if the marker
    /// does not come back in time.
    asio::awaitable<std::optional<clock_reading>> read_clock();
    /// Returns true if another scheduler reports within `wait_max` that it has created the state
    /// queue. The creator does not always get the first turn. Call this after acquire().
    asio::awaitable<bool> await_creator(std::chrono::seconds wait_max);
    /// Publishes runs until one fails or the turn's time is up, and counts the confirmed runs in
    /// entry_plan::confirmed. Returns the failure, if any.
    asio::awaitable<std::optional<advice>> publish(turn_plan& plan,
                                                   std::optional<std::chrono::milliseconds> ttl);
    /// Stores the new history, and only then removes the old history from the state queue.
    asio::awaitable<void> release(const history& updated);
    /// Ends the turn, also after an error.
    asio::awaitable<void> close();

    /// Call this when the connection is lost, to stop the turn from publishing. Otherwise the turn
    /// would resume after the client reconnects, when another scheduler may hold the history.
    void revoke();
    bool is_revoked() const { return is_revoked_; }
    /// True from the first published task until the history is stored. Ending the turn in that time
    /// repeats runs.
    bool has_unrecorded_runs() const { return has_unrecorded_runs_; }
    /// True if the broker has nacked a message that this turn published.
    bool was_nacked() const { return was_nacked_; }

  private:
    void require_connection() const;
    advice on_unconfirmed(const publish_outcome& outcome, const std::string& queue);
    asio::awaitable<void> declare_state_queue(bool exists);
    asio::awaitable<publish_outcome> try_append(std::string_view type, std::string body);
    asio::awaitable<void> append(std::string_view type, std::string body);
    asio::awaitable<void> take(delivery message);
    asio::awaitable<std::optional<delivery>> read_up_to(std::string nonce,
                                                        std::chrono::seconds wait_max);
    asio::awaitable<delivery> read_to_end();

    client broker_;
    publisher& publisher_;
    std::string queue_;
    std::string state_queue_;
    consumer consumer_;
    asio::cancellation_signal abort_open_; // cancels the opening of the consumer
    delivery_id last_read_;
    history latest_;
    bool has_met_creator_ = false;
    bool is_revoked_ = false;
    bool was_nacked_ = false;
    bool has_unrecorded_runs_ = false;
};

} // namespace taskwire::tools::schedule
