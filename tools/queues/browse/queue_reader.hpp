#pragma once

#include <queues/broker/queues.hpp>

#include <taskwire/client.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::browse {

/// Identifies a delivery, so that it can still be settled after its message has been freed.
struct read_place {
    std::size_t page = 0;
    delivery_id id = {};
    bool is_gone = false; // see queue_reader::try_requeue()
};

struct read_task {
    delivery message = {};
    read_place where = {};
};

/// A reader that sees each message of a queue once. It takes them without acknowledging them, so
/// that they do not come again, and holds a bounded number: when it is full, some must be
/// acknowledged before it goes on. It requeues at the end what was kept.
///
/// Messages are read in pages. A page is one consumer, which receives as many messages as its
/// prefetch allows, and is cancelled before any of them is acknowledged. This limits the bytes in
/// flight, both in the client and in the broker. It also ensures that no delivery is in flight when
/// the consumer ends, which the broker would count as a failed delivery.
/// *Lifetimes*: it must outlive its coroutines.
/// *Thread safety*: none; everything on the client's strand.
/// *Errors*: throws taskwire::error; the broker has then taken all messages back.
class queue_reader {
  public:
    /// Hosted plans close connections that hold more than 1,000 unacknowledged messages.
    static constexpr std::size_t held_count_max = 900;

    queue_reader(client on, std::string queue);

    /// Counts the messages, and takes none. Returns false if there is no such queue.
    asio::awaitable<bool> open();
    /// The number of ready messages at open(); empty if that number is unknown.
    std::optional<std::uint32_t> count() const { return count_; }
    /// True if the broker reported no message and no consumer at open().
    bool seems_empty() const { return may_ask_ && !count_; }
    /// How many of the messages in count() other consumers have taken. Valid when next() has
    /// returned nothing.
    std::uint64_t held_elsewhere() const { return held_elsewhere_; }
    /// True if somebody else consumed from the queue at the start.
    bool has_company() const { return has_company_; }
    /// The messages that were read, without repeats.
    std::uint64_t read() const { return taken_ - repeats_; }
    /// True if it has read all that were there at the start.
    bool has_read_all() const { return count_ && read() >= *count_ + arrivals_; }

    /// Returns the next message, which the caller must pass to acknowledge() or keep(). Returns
    /// nothing if all counted messages have been read, if other consumers hold the rest, or if
    /// is_full().
    asio::awaitable<std::optional<read_task>> next();
    /// True if messages must be acknowledged before more are read.
    bool is_full() const;
    /// Lifts the bound on unacknowledged messages. After read_all_in_parts(), this stops the reader
    /// instead.
    void hold_all() { (is_in_parts_ ? has_stopped_ : must_hold_all_) = true; }
    /// Lifts the limit, and holds at most half of the messages, so that the queue never looks
    /// empty.
    void read_all_in_parts();
    /// Limits the total number of messages to read.
    void limit(std::uint64_t count_max) { limit_ = std::min(limit_, count_max); }
    /// Ends a page when a total of `count` messages has been read. Until the head size is set to 0
    /// again, it replaces limit(), and the reader is never full: the caller must check
    /// can_hold_more() instead.
    void set_head_size(std::uint64_t count) { head_size_ = count; }
    std::uint64_t head_size() const { return head_size_; }
    bool can_hold_more() const;
    bool may_read() const { return limit_ > 0; }
    /// How many messages will be read if no other consumer takes any; 0 if that is unknown.
    std::uint64_t expected_count() const;
    /// After this next() returns nothing.
    void stop() { has_stopped_ = true; }
    bool has_stopped() const { return has_stopped_; }
    /// True if it has stopped because the queue had no unread message left.
    bool is_exhausted() const { return is_exhausted_; }
    /// Records that the last message is a repeat: a copy of a message that this run has already
    /// read, and so not part of count(). `ahead` estimates how many more repeats precede the next
    /// new message. `queued_copies` is how many of the ready messages are known to be repeats.
    void note_repeat(std::uint64_t ahead, std::uint64_t queued_copies);
    /// After has_read_all(), lets next() return `count` more messages.
    void read_on(std::uint64_t count) { arrivals_ = read() + count - count_.value_or(0); }
    /// Records that a message stays unsettled until the reading is over. Pinned messages do not
    /// make the reader full, so with many of them the reader can hold more than held_count_max.
    void pin(const read_place& which);
    /// Returns a message that the broker has delivered beyond those of next(); it must also be
    /// acknowledged or kept. Once next() has returned nothing and the messages read so far are
    /// settled as far as possible, call this until it returns nothing.
    asio::awaitable<std::optional<read_task>> surplus();

    /// The acknowledgement is sent before the next page is read, or in close(). `done` gets `sent`
    /// only when the broker is known to have the acknowledgement.
    void acknowledge(const read_place& which, std::function<void(settle_result)> done);
    void keep(const read_place& place);
    /// Requeues a message now, which makes its place `is_gone`, and returns true if it is back in
    /// the queue. Otherwise the broker may have dropped it, and `task` may be its only copy. Call
    /// it only once, while no page is being read.
    asio::awaitable<bool> try_requeue(read_task& task);

    /// The messages that are ready now; nothing if the broker does not tell.
    asio::awaitable<std::optional<std::uint32_t>> count_now();

    /// Requeues what was kept, and sends the last acknowledgements. Returns false if the broker's
    /// count shows that requeued messages have not become ready. With `may_have_workers`, that
    /// count is awaited only where it is needed to keep the requeued messages in order.
    asio::awaitable<bool> close(bool may_have_workers);

  private:
    static constexpr std::uint64_t no_limit = std::numeric_limits<std::uint32_t>::max();

    enum class stage {
        consuming,
        ending, // basic.cancel was sent
        over,   // nothing more comes
    };
    struct settlement {
        delivery_id which;
        std::function<void(settle_result)> done;
    };
    struct returned_task {
        std::size_t page;
        std::size_t fingerprint;
    };
    struct page {
        consumer from = {};   // null when its channel is closed
        std::size_t size = 0; // its prefetch
        std::size_t taken = 0;
        std::size_t held = 0;   // the taken messages that are still unsettled
        std::size_t pinned = 0; // of those held
        bool has_repeats = false;
        stage at = stage::consuming;
        std::vector<read_place> kept = {}; // in the order of their return; see try_requeue()
        std::vector<settlement> done = {}; // their acknowledgements are not sent yet
        /// The callbacks of acknowledgements that are sent, but may not have arrived.
        std::vector<std::function<void(settle_result)>> unconfirmed = {};
    };

    std::uint64_t read_count_max() const { return head_size_ > 0 ? head_size_ : limit_; }
    std::size_t page_size() const;
    asio::awaitable<bool> are_only_repeats_left();
    asio::awaitable<void> begin_page(std::size_t size);
    static asio::awaitable<void> close_page(page& which);
    void end_page();
    static void send_acks(page& of);
    asio::awaitable<std::optional<read_task>> take(std::chrono::milliseconds at_most);
    asio::awaitable<bool> is_queue_empty();
    asio::awaitable<bool> await_ready(std::uint32_t count);
    asio::awaitable<void> await_no_consumer();

    // queue_reader_trial.cpp
    std::optional<read_task> take_early();
    bool keep_if_returned(const delivery& message, const read_place& place);

    client client_;
    std::string queue_;
    std::optional<std::uint32_t> count_;
    std::vector<page> pages_;
    std::optional<read_task> early_;        // the next message, if try_requeue() has read it
    std::optional<returned_task> returned_; // by try_requeue(); it is kept if it comes again
    std::uint64_t limit_ = no_limit;
    std::uint64_t head_size_ = 0;
    std::uint64_t taken_ = 0;
    std::uint64_t bytes_taken_ = 0;
    std::uint64_t repeats_ = 0;
    std::uint64_t repeats_ahead_ = 0;
    std::uint64_t queued_copies_ = 0;
    std::uint64_t arrivals_ = 0;
    std::size_t held_ = 0;
    std::size_t pinned_ = 0;
    std::uint64_t held_elsewhere_ = 0;
    bool is_in_parts_ = false;
    bool must_hold_all_ = false;
    bool has_company_ = false;
    bool may_ask_ = true; // false if the broker cannot be asked for the queue's counts
    bool has_stopped_ = false;
    bool is_exhausted_ = false;
};

} // namespace taskwire::tools::browse
