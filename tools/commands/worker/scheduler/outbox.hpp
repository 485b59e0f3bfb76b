#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/gathering.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

enum class publish_result {
    confirmed,      // confirmed and not returned, so a queue has the message
    failed,         // another try may succeed
    refused,        // the broker will probably never accept this message, but accepts others
    undeliverable,  // like `refused`, but no further try is made
    no_retry_queue, // the retry queue cannot be declared, or the message is too large for it
    forbidden,      // no message will be accepted, so the worker must stop
};

/// Every task ends by one rule: publish zero or more messages, await their confirms, acknowledge.
/// The outbox does the first two steps, and publishes a message again if the broker refuses it.
/// Each destination has its own backoff, which ends as soon as that destination confirms a message.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class outbox {
  public:
    /// The wait for a confirm should last longer than the retries: if the outbox gives up on a
    /// message in flight and the message still arrives, the task exists twice.
    struct deadlines {
        time_point retry_until = never;
        time_point confirm_until = never;
        /// Messages in flight are also awaited for this long after the last confirm of any message.
        std::chrono::milliseconds after_confirm{0};
    };
    /// The outbox has finished with a task.
    struct result {
        delivery_number task = 0;
        bool is_confirmed = false;  // all of the task's messages are confirmed
        bool is_redirected = false; // the copy went to the failed queue for lack of a retry queue
        bool is_refused = false;    // the broker has refused one message for good
        deadlines until = {};       // the task's deadlines, including any shorten()
    };
    using results = std::vector<result>;

    outbox(const scheduler_options& options, action_queue& actions)
        : actions_(actions), gathering_(options, actions) {}

    /// Returns the result if it is already known: there are no messages, or publishing is
    /// forbidden. Otherwise on_published() or on_deadline() returns it later. With `may_gather`,
    /// the messages leave only at flush(), or together with a later message that may not wait.
    std::optional<result> put(delivery_number task, std::vector<outgoing> messages,
                              deadlines time_limits, bool may_gather);
    /// True if flush() should wait for more messages.
    bool is_gathering(time_point now) {
        return gathering_.should_wait(last_number_ - flushed_number_, now);
    }
    void flush();
    /// Makes a task's deadlines earlier. Messages that await their next try are sent at once.
    void shorten(delivery_number task, deadlines time_limits);
    /// Drops a task's messages. No result is reported for the task.
    void remove(delivery_number task);

    results on_published(std::uint64_t number, publish_result outcome, time_point now);
    results on_deadline(time_point now);

    bool is_in_flight(delivery_number task) const;
    bool awaits(std::uint64_t number) const { return in_flight_.contains(number); }
    delivery_number task_of(std::uint64_t number) const { return in_flight_.at(number).task; }
    bool awaits_any() const { return !in_flight_.empty(); }
    bool is_forbidden() const { return is_forbidden_; }

  private:
    struct entry {
        deadlines until;
        std::size_t unconfirmed_count = 0;
        std::size_t in_flight_count = 0; // the other unconfirmed messages are in a backlog
        bool is_redirected = false;
        bool is_refused = false;
    };
    /// The messages that await another try at one destination, by task and position.
    struct backlog {
        std::multimap<std::pair<delivery_number, std::size_t>, outgoing> messages = {};
        time_point retry_at = never;
        backoff pause{std::chrono::seconds{1}, std::chrono::seconds{30}};
    };
    using backlog_key =
        std::tuple<destination, std::size_t, std::chrono::milliseconds, delivery_number>;

    static backlog_key key_of(delivery_number task, const outgoing& message);
    void enqueue(delivery_number task, outgoing message);
    void send(delivery_number task, outgoing message);
    void back_off(delivery_number task, outgoing message, time_point now);
    void resume(const backlog_key& key, time_point now);
    void send_oldest(backlog& waiting, std::size_t count);
    time_point gives_up_at(const entry& owner) const;
    result conclude(delivery_number task, bool is_confirmed);

    action_queue& actions_;
    gathering gathering_;
    std::map<delivery_number, entry> entries_;
    std::map<std::uint64_t, action::publish> in_flight_; // by action::publish::number
    std::map<backlog_key, backlog> backlogs_;
    std::uint64_t last_number_ = 0;
    std::uint64_t flushed_number_ = 0; // the messages with higher numbers are being gathered
    time_point confirmed_at_ = {};
    bool is_forbidden_ = false;
};

} // namespace taskwire::tools::scheduling
