#pragma once

#include <broker/broker_version.hpp>
#include <io/wake_up.hpp>
#include <task_format/message_copy.hpp>

#include <taskwire/connection.hpp>
#include <taskwire/consumer.hpp>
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
/// would learn whether the broker has it.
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
        const turn alone = co_await take_turn(true);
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
    /// A further channel on this connection. It ends with the connection, also by rest().
    asio::awaitable<channel> open_channel();
    /// The same for a consumer.
    asio::awaitable<consumer> open_consumer(std::string queue, consumer_options options);

    /// Deletes a queue that the tool can do without, and returns true, if there is one.
    using queue_reclaimer = std::function<asio::awaitable<bool>()>;
    void on_queue_limit(queue_reclaimer reclaim) { reclaim_ = std::move(reclaim); }
    const queue_reclaimer& reclaimer() const { return reclaim_; }

    /// True if the broker has stopped reading from the latest connection: a memory or disk alarm.
    bool is_blocked() const { return is_blocked_ && *is_blocked_; }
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

    asio::awaitable<turn> take_turn(bool alone);
    asio::awaitable<turn> take_turn_to_publish();
    void end_turn(bool was_alone);
    bool is_open() const { return publisher_ && !*is_lost_; }
    connect_options next_connect_options();
    void watch_connection();
    asio::awaitable<void> open_if_closed();

    strand strand_;
    connect_options to_;
    connection connection_;
    std::shared_ptr<bool> is_lost_;    // that connection
    std::shared_ptr<bool> is_blocked_; // the same
    publisher publisher_;              // null while there is no channel
    queue_reclaimer reclaim_;
    wake_up changed_;
    std::uint64_t generation_ = 0; // of the channel
    std::size_t publishing_count_ = 0;
    std::size_t asking_count_ = 0; // those that want the channel alone
    bool is_alone_ = false;        // one of them has it
    bool lacks_channel_ = false;
    bool has_ended_ = false;
};

} // namespace taskwire::tools
