#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>

#include <taskwire/detail/loop/loop_consumers.hpp>
#include <taskwire/detail/loop/loop_publisher.hpp>
#include <taskwire/detail/loop/option_callbacks.hpp>

namespace taskwire::detail {

/// The part of a `loop_client` that lives on the client's thread: the order of calls, and closing.
///
/// A request, and the start or cancellation of a consumer, is a *step*. Steps run one at a time, so
/// a program can declare, bind and consume without waiting for each reply.
/// *Thread safety*: after construction only on the strand, where it also calls back.
class loop_core {
  public:
    /// Small enough to fit into an `outcome_callback` with a pointer.
    using publish_callback = sized_callback<16, publish_outcome&&>;

    loop_core(const std::shared_ptr<client_thread>& thread, client_options options,
              const publisher_options& publishing);

    const client_core& client() const { return *client_; }
    loop_consumers& consumers() { return consumers_; }

    /// Connects. Calls back when the client has ended, after the callbacks of all operations.
    void start(close_callback on_closed);
    void request(proto::encoded_method method, reply_callback done);
    void publish(outgoing message, publish_callback done);
    void consume(std::uint64_t number, consumer_request subscription,
                 loop_consumers::handlers program);
    void cancel(std::uint64_t number);
    /// Waits for the operations under way, and closes the connection.
    void close(std::chrono::milliseconds drain_timeout);
    /// Closes without the help of the loop, and then stops the thread.
    void shut_down(std::chrono::milliseconds drain_timeout);

  private:
    void add_step(callback<> step);
    void finish_step();
    void send(const proto::encoded_method& method, reply_callback done, unsigned attempt);
    void open_consumer(std::uint64_t number, const consumer_request& subscription,
                       const loop_consumers::handlers& program);
    bool is_delayed_by_alarm(const failure& fault) const;
    bool is_drained() const;
    void continue_closing();
    void disconnect();

    client_thread& thread_;
    option_callbacks callbacks_;
    std::shared_ptr<client_core> client_;
    loop_publisher publisher_;
    loop_consumers consumers_;

    std::deque<callback<>> steps_; ///< the first one is running
    std::uint64_t added_step_count_ = 0;
    std::size_t message_count_ = 0;  ///< messages that have no outcome yet
    std::size_t consumer_count_ = 0; ///< consumers that have not ended

    bool is_closing_ = false;
    bool is_loop_gone_ = false;
    bool is_disconnected_ = false; ///< the client will not reconnect
    asio::steady_timer drain_timer_;
    failure end_reason_;
    close_callback on_closed_;
};

} // namespace taskwire::detail
