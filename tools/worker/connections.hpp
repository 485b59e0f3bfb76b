#pragma once

#include <broker/carrier.hpp>
#include <broker/side_channel.hpp>
#include <console/reporter.hpp>
#include <scheduler/scheduler.hpp>
#include <worker/options/options.hpp>

#include <taskwire/client.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <vector>

namespace taskwire::tools::worker {

/// Whether the broker can answer a request by closing its connection.
enum class request_risk {
    none,
    without_leader, // a basic.get
    always,         // see refusal_may_overflow
};

/// The third connection of a worker with shared limits; see permit_client.
struct permit_connection {
    wake_up connected;
    connection handle = {};
    bool is_connecting = false;
};

/// A worker's two connections. The main connection holds the tasks. It publishes only as a last
/// resort, because a broker alarm could then block acknowledgements. The control connection is open
/// only while it is in use.
///
/// This class decides where a service gets its channel. RabbitMQ closes a connection that exceeds
/// a limit on channels, so services open none on the main connection while a task is running,
/// unless the control connection is unusable. Once a limit has been reached, they give up their
/// channels for good and share that of the copies.
/// *Lifetimes*: it must outlive its coroutines; the scheduler and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class connections {
  public:
    static constexpr std::chrono::seconds control_idle_time{5};

    connections(const strand& executor, const connect_options& control,
                const worker_options& options, const scheduling::scheduler& tasks, reporter& log);
    connections(const connections&) = delete;
    connections& operator=(const connections&) = delete;
    ~connections() = default;

    const strand& executor() const { return strand_; }
    /// Null until the worker has opened it.
    client& main() { return main_; }
    carrier& control() { return control_; }
    permit_connection& permits() { return permits_; }

    /// *Errors*: throws taskwire::error.
    asio::awaitable<side_channel> open_side_channel(request_risk risk = request_risk::none);
    /// True if the refusal of any request about the worker's queues can close its connection.
    bool may_overflow() const { return may_overflow_; }
    /// True if a service may open a channel on the main connection now.
    bool may_use_main() const;

    /// `release` closes a channel that a service keeps open.
    void on_channel_shortage(std::function<void()> release);
    bool is_short_of_channels() const { return short_since_.has_value(); }
    /// Releases the services' channels if `fault` is a lack of channels. Returns true if another
    /// try may succeed, after await_closed_channels().
    bool make_room(const error& fault);
    /// The broker counts a channel for a moment longer than it is open.
    asio::awaitable<void> await_closed_channels() const;

  private:
    using clock = std::chrono::steady_clock;

    client lend_main();
    clock::time_point release_channels();
    asio::awaitable<side_channel> open_own_channel(request_risk risk);

    strand strand_;
    const scheduling::scheduler& tasks_;
    reporter& log_;
    client main_;
    carrier control_;
    permit_connection permits_{wake_up(strand_)};
    bool may_overflow_;
    std::vector<std::function<void()>> releases_;
    std::optional<clock::time_point> short_since_;
    clock::time_point first_refusal_ = {}; // of a series, of the control connection
    clock::time_point last_refusal_ = clock::time_point::min();
    clock::time_point control_avoided_until_ = {};
};

} // namespace taskwire::tools::worker
