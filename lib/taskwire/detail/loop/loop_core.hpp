#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include <taskwire/detail/loop/loop_consumers.hpp>
#include <taskwire/detail/loop/loop_publisher.hpp>
#include <taskwire/detail/loop/option_callbacks.hpp>

namespace taskwire::detail {

/// The part of a `loop_client` that lives on the client's thread: the order of calls, and closing.
///
/// A request, and the start or cancellation of a consumer, is a *step*. Steps run one at a time, so
/// a program can declare, bind and consume without waiting for each reply. A cancellation runs
/// ahead of earlier steps if they are waiting for a connection, for the end of a resource alarm, or
/// for confirms.
/// *Thread safety*: after construction only on the strand, where it also calls back.
class loop_core {
  public:
    /// Small enough to fit into an `outcome_callback` with a pointer.
    using publish_callback = sized_callback<16, publish_outcome&&>;
    using consumer_change = std::function<void(consumer_core&, close_callback)>;

    /// The number of the publisher that every client has.
    static constexpr std::uint64_t default_publisher = 0;

    loop_core(const std::shared_ptr<client_thread>& thread, client_options options,
              const publisher_options& publishing);

    client_core& client() const { return *client_; }
    loop_consumers& consumers() { return consumers_; }

    /// Connects. Calls back when the client has ended, after the callbacks of all operations.
    void start(close_callback on_closed);
    void request(proto::encoded_method method, reply_callback done);
    void open_publisher(std::uint64_t number, const publisher_options& options);
    void close_publisher(std::uint64_t number);
    void publish(std::uint64_t number, outgoing message, publish_callback done);
    void consume(std::uint64_t number, consumer_request subscription,
                 loop_consumers::handlers program);
    void change_consumer(std::uint64_t number, consumer_change change, close_callback done);
    void cancel(std::uint64_t number, std::chrono::milliseconds drain_timeout);
    /// Flushes the messages, waits for the other operations under way, and closes the connection.
    void close(std::chrono::milliseconds drain_timeout);
    /// Closes without relying on the program's event loop, and then stops the client's thread. The
    /// caller that waits in `client_thread::post_and_wait` is resumed after the flush.
    void shut_down(std::chrono::milliseconds drain_timeout);

  private:
    struct unopened_consumer {
        consumer_request subscription;
        loop_consumers::handlers program;
        operation_id operation = next_operation();
    };

    std::uint64_t done_step_count() const { return added_step_count_ - steps_.size(); }
    void add_step(callback<> step);
    void finish_step();
    void send(const proto::encoded_method& method, reply_callback done, unsigned attempt);
    bool has_earlier_messages() const;
    void await_outcomes(callback<> next);
    void watch_outcomes();
    void on_outcome(std::uint64_t step_count, bool is_answer);
    bool is_delayed_by_alarm(const failure& fault) const;
    void begin_closing();
    void limit_drain(std::chrono::milliseconds drain_timeout);
    bool is_drained() const;
    void continue_closing();
    void disconnect();

    // loop_core_consuming.cpp
    void open_consumer(std::uint64_t number);
    void on_consumer_opened(std::uint64_t number, const failure& fault,
                            std::shared_ptr<consumer_core> core);
    void after_alarm(callback<> next);
    void watch_cancellation(std::uint64_t number, std::chrono::milliseconds timeout);
    void cancel_all_out_of_turn();
    void cancel_out_of_turn(std::uint64_t number);

    client_thread& thread_;
    option_callbacks callbacks_;
    const bool requests_outlast_outage_;
    std::shared_ptr<client_core> client_;
    std::map<std::uint64_t, std::shared_ptr<loop_publisher>> publishers_; ///< by number
    loop_consumers consumers_;
    std::map<std::uint64_t, unopened_consumer> unopened_;       ///< by number
    std::map<std::uint64_t, asio::steady_timer> cancellations_; ///< those whose step is not done

    std::deque<callback<>> steps_; ///< the first one is running
    std::uint64_t added_step_count_ = 0;
    /// The numbers of messages that have no outcome yet, by the number of steps before them.
    std::map<std::uint64_t, std::size_t> message_counts_;
    callback<> after_outcomes_; ///< set while the running step waits for earlier messages
    std::chrono::milliseconds confirm_timeout_{0}; ///< the longest of all publishers
    asio::steady_timer step_timer_;                ///< for the running step
    std::size_t consumer_count_ = 0;               ///< consumers that have not ended

    bool is_closing_ = false;
    bool is_loop_gone_ = false;
    bool is_disconnected_ = false; ///< the client will not reconnect
    flush_timer flush_;
    asio::steady_timer drain_timer_;
    failure end_reason_;
    close_callback on_closed_;
};

} // namespace taskwire::detail
