#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/recovery/client_core.hpp>

namespace taskwire::detail {

/// A publisher of a `loop_client`. It holds a message back until the steps that the program has
/// asked for before it are done, and until the channel is open. Held messages have the same limits
/// and timeout as those that wait in a `publisher_core`.
///
/// *Thread safety*: only on the strand.
class loop_publisher : public std::enable_shared_from_this<loop_publisher> {
  public:
    loop_publisher(client_core& client, const publisher_options& options,
                   std::uint64_t done_step_count)
        : client_(client),
          options_(options),
          done_step_count_(done_step_count),
          timer_(client.get_strand()) {
        options_.report_unread_failures = false; // each one goes to a callback, or is printed
    }

    /// Sends the message when `step_count` steps are done.
    void publish(outgoing message, std::uint64_t step_count, outcome_callback done);
    void on_step_done();
    /// Closes the channel after the last outcome. No message may still wait for a step.
    void close();

  private:
    struct held_message {
        outgoing message;
        outcome_callback done;
        std::uint64_t step_count = 0;
        time_point deadline;
    };

    bool has_channel() const { return publisher_ && !publisher_->why_ended().get(); }
    void send_held();
    void open_channel();
    held_message take_held();
    void refuse_held(time_point deadline, const failure& reason);
    void watch_deadline();

    client_core& client_;
    publisher_options options_;
    std::shared_ptr<publisher_core> publisher_; ///< opened by the first message
    bool is_opening_ = false;
    bool is_closing_ = false;
    std::uint64_t done_step_count_;
    std::deque<held_message> held_;
    std::size_t held_bytes_ = 0;
    asio::steady_timer timer_;
};

/// The outcome of a message that was never sent.
publish_outcome refused_outcome(const failure& reason);
/// The failure to report when the timeout named `option` expires. It names an outage or a resource
/// alarm as the cause, if there is one.
failure timeout_of(const client_core& client, const std::string& option);

} // namespace taskwire::detail
