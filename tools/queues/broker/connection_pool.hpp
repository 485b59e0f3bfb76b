#pragma once

#include <common/cli/shared_options.hpp>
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
    main,      // publishes and consumes tasks
    replies,   // receives the replies of producer --wait
    control,   // carries requests about queues, and everything that a worker publishes
    copies,    // publishes the copies that failed, peek and move make
    roll_call, // carries roll calls during an alarm, and tests for spare channels
    probe,     // waits for the answer of a queue whose node is down
    permits,   // holds the permits of shared limits
    login,     // tries new credentials
};

/// Whether a request may go over the connection of another purpose.
enum class sharing { allowed, never };

/// Owns a process's connections to one broker, and knows the broker's limits.
///
/// Each purpose gets a connection when it first needs one. If the broker refuses that connection,
/// for whatever reason, the purpose shares an open connection. Once the broker has refused a
/// channel, the channels that a tool can do without (the optional channels) are closed for good,
/// and their requests take turns on a control_channel. A new connection first tries the host that
/// accepted the latest login, so that an unresponsive host delays only the first connection.
/// *Lifetimes*: it must outlive the run of the event loop; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand. *Errors*: throws taskwire::error.
class connection_pool {
  public:
    /// The request timeout of all connections but `main` and `probe`. A queue with a leader answers
    /// well within this time, even on a busy broker.
    static constexpr std::chrono::seconds answer_time_max{10};

    /// Of `shared`, the pool uses --url-file for new credentials, and --reconnect.
    connection_pool(const strand& executor, connect_options broker_options,
                    const shared_options& shared, reporter& log);
    connection_pool(const connection_pool&) = delete;
    connection_pool& operator=(const connection_pool&) = delete;
    ~connection_pool() = default;

    const strand& executor() const { return strand_; }
    const connect_options& broker() const { return broker_; }
    /// The "host:port" that has accepted the latest login; "" before the first.
    const std::string& latest_host() const { return latest_host_; }
    /// The credentials of the latest successful login.
    const proto::credentials& credentials() const { return credentials_.accepted(); }

    // --- connections

    /// Opens the connection for `main` or `replies`. The pool sets `options.connect`.
    asio::awaitable<client> open_client(purpose use, client_options options);
    /// Opens the main connection without automatic reconnection.
    asio::awaitable<client> open_main();
    /// The main connection; null until it has been opened.
    const client& main() const { return main_; }
    /// Returns the connection for a purpose other than `main` and `replies`, and connects if
    /// necessary.
    asio::awaitable<connection_ptr> connection_for(purpose use, sharing rule = sharing::allowed);
    /// Reads the server properties from the main connection if it is open, otherwise from the
    /// control connection.
    asio::awaitable<table> server_properties();

    /// True if `use` shares the connection of another purpose.
    bool is_sharing(purpose use) const { return slot_of(use).shares_until.has_value(); }
    /// True if the broker has refused the last connection for `use` because of a connection limit.
    bool has_met_limit(purpose use) const { return slot_of(use).has_met_limit; }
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

    /// From now on the control connection closes after some seconds without use, unless `is_needed`
    /// returns true.
    void close_when_idle(std::function<bool()> is_needed) { is_needed_ = std::move(is_needed); }
    /// Shortens the current idle period of the control connection, unless the connection is also
    /// used to publish.
    void close_soon();
    /// Closes the purpose's own connection. The next use opens a new connection.
    asio::awaitable<void> disconnect(purpose use);
    /// Closes the purpose's own connection permanently, without waiting for the broker.
    void close(purpose use);
    /// Closes all connections. The event loop cannot end before this call.
    void close();

    // --- channels

    /// Opens a channel that is not shared. It is not reopened if its connection is lost.
    asio::awaitable<pooled_channel> open_channel(purpose use, sharing rule = sharing::allowed);
    /// The handler is called whenever a channel is refused, and should close the optional channels.
    void on_channel_shortage(std::function<void(const error& refusal)> handler) {
        on_channel_shortage_ = std::move(handler);
    }
    bool is_short_of_channels() const { return short_since_.has_value(); }
    /// True if the optional channels have had time to close.
    bool has_made_room() const;
    /// If `fault` means that no more channels can be opened, closes the optional channels. Returns
    /// true if the caller should await_closed_channels() and then try again.
    bool make_room(const error& fault);
    /// Tests whether `count` more channels can be opened. The test uses a separate connection,
    /// because a refusal closes the connection.
    asio::awaitable<bool> has_spare_channels(std::size_t count);
    /// Waits briefly, because a closed channel counts against the broker's limits a moment longer.
    asio::awaitable<void> await_closed_channels() const;

  private:
    using clock = std::chrono::steady_clock;

    struct slot {
        connection_ptr connection;
        /// Set if `connection` belongs to another purpose. After this time, the purpose tries again
        /// to open its own.
        std::optional<clock::time_point> shares_until;
        async_mutex connecting;
        asio::cancellation_signal abort;
        std::function<void(bool, std::string_view)> on_blocked;
        std::function<void(const error&)> on_sharing;
        bool has_met_limit = false; // the last refusal was due to a connection limit
        bool is_closed = false;
    };

    slot& slot_of(purpose use) { return slots_.at(static_cast<std::size_t>(use)); }
    const slot& slot_of(purpose use) const { return slots_.at(static_cast<std::size_t>(use)); }
    /// In these four functions, `recovery` is null for a connection that does not recover.
    asio::awaitable<void> connect_or_share(purpose use, sharing rule,
                                           const client_options* recovery);
    asio::awaitable<void> connect_despite_hang_ups(purpose use, connection_ptr attempt,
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
    std::string latest_host_;
    reporter& log_;
    bool fails_at_once_; // --reconnect no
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
