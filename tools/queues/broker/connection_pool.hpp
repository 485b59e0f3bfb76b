#pragma once

#include <common/console/reporter.hpp>
#include <common/io/alarm_clock.hpp>
#include <common/io/async_mutex.hpp>
#include <queues/broker/credential_store.hpp>
#include <queues/broker/pooled_connection.hpp>

#include <asio/cancellation_signal.hpp>

#include <array>
#include <chrono>
#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools {

/// What a connection is for. Purposes are kept apart because an alarm blocks a connection that
/// publishes, and because a request to a queue without a leader can close its connection.
enum class purpose {
    main,      // tasks
    replies,   // of producer --wait
    control,   // questions about queues, and all that a worker publishes
    copies,    // of failed, peek and move
    roll_call, // during an alarm, or to look for spare channels
    probe,     // waits for the answer of a queue whose node is down
    permits,   // of shared limits
    login,     // to try new credentials
};

/// Whether a request may go over the connection of another purpose.
enum class sharing { allowed, never };

/// Owns a process's connections to one broker, and knows the broker's limits.
///
/// Each purpose gets a connection when it first needs one. If that is refused, for whatever reason,
/// it shares one that is open. After the first refusal of a channel, optional channels are closed
/// for good, and their users take turns on a control_channel. A new connection starts with the host
/// that has accepted the last one, so that a silent host delays only the first.
/// *Lifetimes*: it must outlive the run of the event loop; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand. *Errors*: throws taskwire::error.
class connection_pool {
  public:
    /// A leader that is there answers sooner, also on a busy broker.
    static constexpr std::chrono::seconds answer_time_max{10};

    /// `url_file`: where to look for new credentials; may be "".
    connection_pool(const strand& executor, connect_options broker_options, std::string url_file,
                    reporter& log);
    connection_pool(const connection_pool&) = delete;
    connection_pool& operator=(const connection_pool&) = delete;
    ~connection_pool() = default;

    const strand& executor() const { return strand_; }
    const connect_options& broker() const { return broker_; }
    /// The "host:port" that has accepted the latest login; "" before the first.
    const std::string& latest_host() const { return latest_host_; }
    /// The latest ones that have logged in.
    const proto::credentials& credentials() const { return credentials_.accepted(); }

    // --- connections

    /// For `main` or `replies`. The pool sets `options.connect`.
    asio::awaitable<client> open_client(purpose use, client_options options);
    /// Opens the main connection for a command that ends if it is lost.
    asio::awaitable<client> open_main();
    /// Null until it has been opened.
    const client& main() const { return main_; }
    /// For the other purposes. Connects if necessary.
    asio::awaitable<connection_ptr> connection_for(purpose use, sharing rule = sharing::allowed);
    /// From the main connection if it is open, otherwise from the control connection.
    asio::awaitable<table> server_properties();

    /// True if the purpose has been given the connection of another.
    bool is_sharing(purpose use) const { return slot_of(use).shares_until.has_value(); }
    /// True if connection_for() would return this connection at once.
    bool is_current(purpose use, const connection_ptr& connection) const;
    bool is_blocked(purpose use) const;
    const std::string& user(purpose use) const;
    void on_blocked(purpose use, std::function<void(bool, std::string_view)> handler) {
        slot_of(use).on_blocked = std::move(handler);
    }
    void on_sharing(purpose use, std::function<void(const error& refusal)> handler) {
        slot_of(use).on_sharing = std::move(handler);
    }

    /// From now on the control connection closes after some seconds without use, unless it
    /// `is_needed`.
    void close_when_idle(std::function<bool()> is_needed) { is_needed_ = std::move(is_needed); }
    /// Shortens that time for once, unless the connection is also used to publish.
    void close_soon();
    /// Closes the purpose's own connection, until it is needed again.
    asio::awaitable<void> disconnect(purpose use);
    /// The same for good, and without waiting.
    void close(purpose use);
    /// Closes all. The event loop cannot end before that.
    void close();

    // --- channels

    /// A channel for one user. It ends with its connection.
    asio::awaitable<pooled_channel> open_channel(purpose use, sharing rule = sharing::allowed);
    /// At each refusal of a channel. The handler closes those that the tool can do without.
    void on_channel_shortage(std::function<void(const error& refusal)> handler) {
        on_channel_shortage_ = std::move(handler);
    }
    bool is_short_of_channels() const { return short_since_.has_value(); }
    /// True if the optional channels have had time to close.
    bool has_made_room() const;
    /// Releases the optional channels if `fault` is a lack of channels. Returns true if another try
    /// may succeed, after await_closed_channels().
    bool make_room(const error& fault);
    /// Tries to open so many on a connection of its own, because a refusal closes the connection.
    asio::awaitable<bool> has_spare_channels(std::size_t count);
    /// The broker counts a channel for a moment longer than it is open.
    asio::awaitable<void> await_closed_channels() const;

  private:
    using clock = std::chrono::steady_clock;

    struct slot {
        connection_ptr connection;
        /// If set, `connection` is another purpose's, and it then tries for its own again.
        std::optional<clock::time_point> shares_until;
        async_mutex connecting;
        asio::cancellation_signal abort;
        std::function<void(bool, std::string_view)> on_blocked;
        std::function<void(const error&)> on_sharing;
        bool has_met_limit = false; // on connections, at its last refusal
        bool is_closed = false;
    };

    slot& slot_of(purpose use) { return slots_.at(static_cast<std::size_t>(use)); }
    const slot& slot_of(purpose use) const { return slots_.at(static_cast<std::size_t>(use)); }
    /// `recovery`, here and below: null for a plain connection.
    asio::awaitable<void> connect_or_share(purpose use, sharing rule,
                                           const client_options* recovery);
    asio::awaitable<void> connect(purpose use, connection_ptr attempt,
                                  const client_options* recovery);
    asio::awaitable<void> log_in(purpose use, connection_ptr attempt,
                                 const client_options* recovery);
    connect_options options_for(purpose use, const connection_ptr& connection);
    void on_event(pooled_connection& connection, const any_client_event& event);
    connection_ptr find_host(purpose use) const;
    connection_ptr take(purpose use);
    void watch_idle_time();
    void watch_credentials();
    asio::awaitable<void> renew_credentials();
    asio::awaitable<void> update_secret(connection_ptr connection);

    strand strand_;
    connect_options broker_;
    std::string latest_host_; // that has accepted a login
    reporter& log_;
    credential_store credentials_;
    alarm_clock credentials_timer_;
    bool is_renewing_ = false;
    std::array<slot, static_cast<std::size_t>(purpose::login) + 1> slots_;
    client main_;

    std::function<bool()> is_needed_; // null if the control connection stays open
    alarm_clock idle_timer_;

    std::function<void(const error&)> on_channel_shortage_;
    std::optional<clock::time_point> short_since_;
};

} // namespace taskwire::tools
