#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include <taskwire/enum_name.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/tag_ring.hpp>
#include <taskwire/publisher_options.hpp>

namespace taskwire::proto {

/// The outcome of a published message: always one of these five.
enum class outcome : std::uint8_t {
    confirmed, ///< the broker has it, and it was routed if it was mandatory
    returned,  ///< no queue takes it; code and text are the broker's
    nacked,    ///< a queue could not store it; other queues of its exchange may have it
    unknown,   ///< the channel or connection ended, or time ran out, before the broker answered
    refused,   ///< it was never sent, or the broker does not take it; the code says why
};
std::string_view name_of(taskwire::detail::name_tag, outcome value);

/// Does the broker's answer to the message itself decide this outcome?
constexpr bool is_answer(outcome status) {
    return status != outcome::unknown && status != outcome::refused;
}

/// "confirmed", "returned", "nacked", "unknown", "refused"
const char* to_string(outcome what);

/// Names a message from its publish to its outcome. Tickets are small numbers and are used again:
/// the owner keeps what belongs to them, bytes and callbacks, in a vector.
using ticket = std::uint32_t;

/// The window of a publisher: which message goes out, which waits, and how each one ends.
///
/// Messages are sent in the order of their publishes. After a loss, `publish_again` sends the
/// unconfirmed ones again, before those never sent; but no message that the broker blames for the
/// loss, and none without end: see `republish_max`. Each message ends once.
///
/// A broker closes the channel for a message above its size limit, and drops the confirms of the
/// others. It does not announce that limit. So a message that is larger than all that the broker
/// has accepted is a *probe*: it is in flight alone.
///
/// When the broker rejects a message, those before it have arrived, but lose their confirms. They
/// are sent again apart from all others, so that no second rejection duplicates them once more. If
/// the culprit is not known, the messages in flight are sent again one at a time until it is.
///
/// - *in*: `on_opened`, `on_returned`, `on_settled`, `on_lost`, `on_deadline` tell what happened;
/// - *do*: `add`, `add_sent`, `sent`, `forget`, `cancel`, `end` say what the user wants and what
///   the owner did;
/// - *out*: `poll`, `next_to_send`, `deadline` say what to do next;
/// - *ask*: const getters.
///
/// After any *in*, `cancel` or `end`: call `poll` until it returns nothing. A ticket that `poll`
/// has returned is free as soon as another message is added.
/// *Units*: sizes are bytes of bodies.
class publish_window {
  public:
    struct ended {
        ticket which;
        outcome what;
    };

    /// What the window knows of a message.
    struct traits {
        std::size_t size = 0; ///< of the body
        bool is_immediate = false;
    };

    explicit publish_window(const publisher_options& options) : options_(options) {}
    const publisher_options& options() const { return options_; }

    // in
    /// There is a channel in confirm mode; its sequence numbers begin with 1.
    void on_opened(time_point now);
    /// The returned message; nullopt when its outcome is known already.
    std::optional<ticket> on_returned(std::uint64_t sequence);
    void on_settled(std::uint64_t first, std::uint64_t last, bool nacked);
    /// The channel is gone, alone or with its connection. `is_named` tells whether a message
    /// matches the `rejected_names`.
    void on_lost(const close_reason& why, bool is_connection_lost, time_point now,
                 const std::function<bool(ticket)>& is_named = {});
    void on_deadline(time_point now);

    // do
    /// Adds a message that waits to be sent, behind all others.
    ticket add(traits what, time_point now);
    /// Adds a message that the window `admits` and that was sent at once.
    ticket add_sent(traits what, std::uint64_t sequence, time_point now);
    /// The message from `next_to_send` was sent.
    void sent(ticket which, std::uint64_t sequence);
    /// Removes a waiting message; `poll` will not report it.
    void forget(ticket which);
    /// Ends a message before the broker has answered. If it was sent, it stays in the window until
    /// it is settled.
    void cancel(ticket which);
    /// Cancels every message that has no outcome, in the order of their publishes.
    void cancel_all();
    /// There will be no further channel.
    void end();
    /// Releases the messages that wait because of their size. Call it before closing.
    void stop_probing();

    // out
    std::optional<ended> poll();
    /// The next message to be sent, if the window has room for it.
    std::optional<ticket> next_to_send() const {
        if (waiting_.count == 0 ||
            !has_room(messages_[waiting_.first].is.size, messages_[waiting_.first].apart))
            return std::nullopt;
        return waiting_.first;
    }
    /// When to call `on_deadline` at the latest; perhaps nothing ends then.
    time_point deadline() const;

    // ask
    /// May a message of that size be sent at once, if the channel accepts it?
    bool admits(std::size_t size) const { return waiting_.count == 0 && has_room(size); }
    /// Is a probe in flight, or waiting for the confirms before it?
    bool is_probing() const {
        return probe_ != 0 || (waiting_.count != 0 && !sent_.empty() &&
                               messages_[waiting_.first].is.size > safe_size_);
    }
    /// May another message wait?
    bool may_wait(std::size_t size) const;
    /// May a message be forgotten as soon as it is sent? A client resolves `on_loss::automatic`.
    bool sends_once() const { return options_.on_loss != on_loss::publish_again; }
    /// Is the time of every unconfirmed message over? The channel may never confirm them, and they
    /// take room as long as it lives.
    bool is_overdue() const {
        return !sent_.empty() && sent_.at_or_above(unexpired_from_) == nullptr;
    }
    /// Has the present channel taken no message yet?
    bool is_unused() const { return sent_.empty() && !has_answers_; }
    /// Has the last channel closed because a message was too large?
    bool was_size_refused() const { return was_size_refused_; }
    /// Was a message sent again although the broker may have had it? Valid until the ticket is
    /// reused.
    bool may_be_duplicated(ticket which) const { return messages_[which].arrivals > 1; }
    std::size_t unconfirmed_count() const { return sent_.size(); }
    /// Messages without an outcome.
    std::size_t awaited_count() const { return awaited_count_; }

  private:
    static constexpr ticket none = ~ticket{0};
    /// Bodies up to this size fit any broker's `max_message_size`.
    static constexpr std::size_t safe_size_min = 4096;

    enum class place : std::uint8_t {
        nowhere,   ///< the ticket is free, or will be after `poll`
        waiting,   ///< to be sent
        sent,      ///< unconfirmed
        giving_up, ///< unconfirmed, but ended: `poll` has yet to report it
        given_up,  ///< the same, and `poll` has reported it
    };
    /// Which other messages may be in flight with a message.
    enum class isolation : std::uint8_t {
        none,
        accepted, ///< it came before a rejected message: only others that did
        alone,    ///< it may be the rejected message
    };
    struct message {
        traits is;
        time_point added_at{};  ///< in the window's own time
        ticket previous = none; ///< in the list that it is in
        ticket next = none;
        place where = place::nowhere;
        outcome what{};
        bool was_sent = false; ///< on this channel or an earlier one
        bool was_returned = false;
        isolation apart = isolation::none;
        bool may_have_arrived = false; ///< on a channel that ended without a rejection
        std::uint32_t losses = 0;      ///< that it may have caused
        std::uint32_t arrivals = 0;    ///< how often the broker may have taken it
    };
    /// Sequence numbers that the broker has answered and `poll` has yet to report.
    struct answered {
        std::uint64_t first = 1;
        std::uint64_t last = 0;
        bool nacked = false;
    };
    /// Linked through the messages, so that removing one is O(1) and nothing is allocated.
    struct list {
        ticket first = none;
        ticket last = none;
        std::size_t count = 0;
    };

    bool has_room(std::size_t size, isolation apart = isolation::none) const {
        return sent_.empty() || // a message above the limits goes out alone
               (sent_.size() < options_.unconfirmed_count_max &&
                sent_bytes_ + size <= options_.unconfirmed_bytes_max && apart == in_flight_ &&
                apart != isolation::alone && (!waits_for_probe(size) || is_overdue()));
    }
    bool waits_for_probe(std::size_t size) const { return probe_ != 0 || size > safe_size_; }
    void accept_probe();
    time_point deadline_of(ticket entry) const;
    time_point probe_deadline() const;
    void append(list& to, ticket which);
    void remove(list& from, ticket which);
    void free(ticket which);
    ticket open(traits what, time_point now);
    void note_sent(ticket which, std::uint64_t sequence);
    void stop_waiting(ticket which);
    bool leave(ticket which);
    std::optional<outcome> settle(ticket which);
    void finish(ticket which, outcome what);
    void wait_again(ticket which);
    std::optional<std::uint64_t> find_culprit(const std::function<bool(ticket)>& is_named) const;
    bool stands_still() const { return !is_open_ && !sends_once(); }
    time_point own_time(time_point now) const {
        return (stands_still() ? lost_at_ : now) - paused_;
    }

    publisher_options options_;
    std::vector<message> messages_; ///< by ticket
    tag_ring<ticket> sent_;         ///< by sequence number
    std::size_t sent_bytes_ = 0;
    std::uint64_t unexpired_from_ = 0; ///< the first sequence number that is not past its deadline
    list waiting_;
    std::size_t waiting_bytes_ = 0;
    answered settled_;
    list ended_;         ///< for `poll`
    ticket free_ = none; ///< the first free one; the last used is still in the cache
    std::size_t awaited_count_ = 0;
    std::size_t safe_size_ = safe_size_min; ///< a larger message is a probe
    std::uint64_t probe_ = 0;               ///< the sequence number of the one in flight, or 0
    std::size_t probe_count_ = 0;           ///< that were accepted
    isolation in_flight_ = isolation::none; ///< of the messages in `sent_`
    bool was_size_refused_ = false;
    bool is_open_ = false;
    bool has_answers_ = false; ///< the broker has answered on the present channel
    time_point lost_at_{};     ///< when the last channel was lost
    duration paused_{};        ///< time without a channel that does not count
};

} // namespace taskwire::proto
