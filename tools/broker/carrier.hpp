#pragma once

#include <broker/broker_version.hpp>
#include <io/alarm_clock.hpp>
#include <io/wake_up.hpp>
#include <task_format/message_copy.hpp>

#include <taskwire/client.hpp>
#include <taskwire/connection.hpp>
#include <taskwire/publisher.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

/// One connection with one channel, for all copies of tasks that a tool publishes, and for its
/// questions about queues. It is not the one that consumes: a broker that is short of memory stops
/// reading from connections that publish, but must still get acknowledgements. It connects when it
/// is needed, and again after a loss.
///
/// A request that the broker refuses closes the channel. So no copy is on its way meanwhile: nobody
/// would learn whether the broker has it. The same goes for a message that may exceed the broker's
/// max_message_size, because it is larger than all before it.
///
/// *Lifetimes*: it must outlive its coroutines.
/// *Thread safety*: none; everything on the strand.
/// *Errors*: throws taskwire::error if the broker cannot be reached, or refuses a request.
class carrier {
  public:
    /// A leader that is there answers sooner, also on a busy broker.
    static constexpr std::chrono::seconds answer_time_max{10};
    /// A connection that still waits for a leader does not answer a close either.
    static constexpr std::chrono::seconds close_time_max{1};

    carrier(const strand& executor, const connect_options& to);

    const connect_options& broker() const { return to_; }
    const std::string& login() const { return to_.protocol.credentials.user; }

    /// Only `confirmed` means that `queue` has the copy.
    asio::awaitable<publish_outcome> publish(std::string_view queue, const message_copy& copy,
                                             std::string_view body);
    asio::awaitable<publish_outcome>
    publish(std::string_view queue, spec::basic::properties properties, std::string_view body);

    /// For many copies in their order, by a tool that asks nothing meanwhile: ready() waits until
    /// one can be sent, `done` gets its outcome, and drain() awaits all outcomes.
    asio::awaitable<void> ready();
    void publish(std::string_view queue, const spec::basic::properties& properties,
                 std::string_view body, std::function<void(const publish_outcome&)> done);
    asio::awaitable<void> drain();

    template <class Method>
    asio::awaitable<reply<Method>> request(Method method) {
        const turn alone = co_await take_turn();
        co_await open_if_closed();
        try {
            auto answer = co_await publisher_.request(method);
            co_return answer;
        } catch (...) {
            publisher_ = {}; // its channel has closed
            throw;
        }
    }
    /// Takes the oldest message out of a queue if `takes` says so; otherwise that goes back.
    /// Returns when the broker knows.
    asio::awaitable<got> get(std::string_view queue, std::function<bool(const delivery&)> takes);
    asio::awaitable<broker_version> version();
    /// A further channel, which waits for no copy and holds up none. It ends with the connection,
    /// also by rest(). The caller keeps a copy of user_token() for as long as it needs the channel.
    asio::awaitable<channel> open_channel();
    const std::shared_ptr<const void>& user_token() const { return user_token_; }
    /// The connection itself, for a caller that cannot have one of its own.
    asio::awaitable<connection> share_connection();

    /// From now on the connection closes after `time` without use, unless it `is_needed`.
    void close_when_idle(std::chrono::milliseconds time, std::function<bool()> is_needed);
    /// Shortens that time for once, unless the connection also carries copies.
    void close_soon();
    /// `make_room` closes channels that the tool can do without. The carrier then tries again.
    void on_channel_limit(std::function<asio::awaitable<void>()> make_room) {
        make_room_ = std::move(make_room);
    }
    /// If the broker refuses the connection, `lend` may return a client to use instead.
    void on_connection_limit(std::function<client()> lend) { lend_ = std::move(lend); }
    /// Its next channels are on `other`, unless that is null.
    void borrow(client other) { borrowed_ = std::move(other); }
    /// Deletes a queue that the tool can do without, and returns true, if there is one.
    using queue_reclaimer = std::function<asio::awaitable<bool>()>;
    void on_queue_limit(queue_reclaimer reclaim) { reclaim_ = std::move(reclaim); }
    const queue_reclaimer& reclaimer() const { return reclaim_; }

    /// True if the broker has stopped reading from the connection: a memory or disk alarm.
    bool is_blocked() const { return is_connected() && state_->is_blocked; }
    /// True while a copy awaits its confirm. Requests wait behind it.
    bool awaits_confirm() const { return publishing_count_ > 0; }
    /// True if the user may open no further channel.
    bool lacks_channel() const { return lacks_channel_; }
    /// Closes the connection until it is needed again.
    asio::awaitable<void> rest();
    /// Ends the connection, without waiting for that. From now on there is none.
    void close();

  private:
    /// The right to use the channel: alone, or with others that publish.
    class turn {
      public:
        turn(carrier& of, bool is_alone) : of_(&of), is_alone_(is_alone) {}
        turn(turn&& other) noexcept
            : of_(std::exchange(other.of_, nullptr)), is_alone_(other.is_alone_) {}
        turn& operator=(turn&&) = delete;
        ~turn() {
            if (of_ != nullptr)
                of_->end_turn(is_alone_);
        }

      private:
        carrier* of_;
        bool is_alone_;
    };

    /// Of one connection, whose handlers may outlive the carrier's interest in it.
    struct connection_state {
        bool is_lost = false;
        bool is_blocked = false;
    };

    asio::awaitable<turn> take_turn();
    asio::awaitable<turn> take_turn_to_publish(std::size_t size);
    void end_turn(bool was_alone);
    bool is_connected() const { return connection_ && !state_->is_lost; }
    bool is_open() const { return publisher_ && !publisher_state_->is_lost; }
    asio::awaitable<void> connect_if_closed();
    asio::awaitable<client> connect_or_borrow();
    connection release_connection();
    void watch_use();
    asio::awaitable<void> open_if_closed();

    strand strand_;
    connect_options to_;
    connection connection_;
    std::shared_ptr<connection_state> state_;
    publisher publisher_;                               // null while there is no channel
    std::shared_ptr<connection_state> publisher_state_; // of that channel's connection
    broker_version version_;                            // the same
    std::function<client()> lend_;
    client borrowed_;
    queue_reclaimer reclaim_;
    std::function<asio::awaitable<void>()> make_room_;

    std::shared_ptr<const void> user_token_ = std::make_shared<bool>();
    std::function<bool()> is_needed_; // null if the connection stays open
    std::chrono::milliseconds idle_time_{0};
    std::chrono::steady_clock::time_point used_at_ = {};
    alarm_clock idle_timer_;

    wake_up changed_;
    std::uint64_t generation_ = 0;    // of the channel
    std::size_t proven_size_ = 4096;  // no broker has a lower limit in practice
    std::uint64_t arrival_count_ = 0; // of messages, which get their turns in order
    std::uint64_t served_count_ = 0;
    std::size_t publishing_count_ = 0;
    std::size_t asking_count_ = 0; // those that want the channel alone
    bool is_alone_ = false;        // one of them has it
    bool is_proving_size_ = false; // of the last message
    bool is_connecting_ = false;
    bool lacks_channel_ = false;
    bool has_ended_ = false;
};

} // namespace taskwire::tools
