#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <asio/cancellation_signal.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/connect_options.hpp>
#include <taskwire/detail/async/callback.hpp>
#include <taskwire/detail/transport/diagnosis.hpp>
#include <taskwire/detail/transport/stream.hpp>

namespace taskwire::detail {

struct callback_host;
class connector;

/// What a connector shares with its `dial_attempt`.
struct dial_state {
    dial_state(strand for_dial, strand of_connection, endpoint to, std::weak_ptr<connector> by)
        : executor(std::move(for_dial)),
          connection_strand(std::move(of_connection)),
          where(std::move(to)),
          waiting(std::move(by)) {}

    strand executor; ///< first: it may own the io_context that the other members use
    strand connection_strand;
    endpoint where;
    std::weak_ptr<connector> waiting; ///< empty once it has given up
    asio::cancellation_signal give_up;
    std::atomic<bool> is_answered{false};
    std::atomic<bool> is_given_up{false};
};

/// A connected socket that belongs to no io_context yet. It is closed unless it is released.
class native_socket {
  public:
    using handle_type = tcp_socket::native_handle_type;

    explicit native_socket(handle_type handle) : handle_(handle) {}
    native_socket(native_socket&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
    ~native_socket();

    /// Moves the socket into `to`, unless that fails.
    void release_to(tcp_socket& to, asio_error& fault);

  private:
    std::optional<handle_type> handle_;
};

/// One attempt at one endpoint: resolves its name, connects to one of its addresses, and secures
/// the stream if asked to. `connect_options::dial` takes the place of the first two steps.
///
/// Addresses are tried in the order in which they are given. One that does not answer holds up the
/// next one for `stagger` only; the first that answers is taken (RFC 8305, section 5). Resolving,
/// each address and TLS have `connect_timeout` each.
/// *Lifetimes*: kept alive by its own pending operations alone.
/// *Thread safety*: everything on the strand.
class connector : public std::enable_shared_from_this<connector> {
  public:
    using addresses = std::vector<asio::ip::tcp::endpoint>;
    /// A stream that is open unless there is a fault, and the addresses that were not tried to the
    /// end.
    using done_callback = callback<const diagnosis&, stream, addresses>;

    static constexpr std::chrono::milliseconds stagger{250};
    /// More addresses of a name are ignored.
    static constexpr std::size_t address_count_max = 16;

    connector(const strand& executor, endpoint where, const connect_options& options,
              done_callback done, const callback_host* host = nullptr);

    /// Calls `done` once. Resolves the name unless its addresses are known; a numeric one needs no
    /// resolver, and so no thread.
    void start(addresses known = {});
    /// Ends the attempt; `done` is destroyed uncalled.
    void cancel();

    void on_dialled(native_socket connected);
    void on_dialled(std::shared_ptr<own_stream> connected);
    void on_dialled(const diagnosis& fault);

  private:
    enum class stage { dialling, resolving, connecting, securing };

    void dial();
    void stop_dialling();
    void resolve();
    void connect_next();
    void on_connected(std::size_t which, std::error_code fault);
    void use(tcp_socket connected);
    void secure(tcp_socket connected);
    void arm_timer();
    void on_timeout();
    void fail(std::error_code fault);
    void finish(const diagnosis& fault, stream opened);
    void release();

    strand strand_;
    endpoint where_;
    tls_options tls_options_;
    std::chrono::milliseconds timeout_;
    const callback_host* host_; ///< null: `dial_` runs on the strand
    std::shared_ptr<std::function<void(const dial_attempt&)>> dial_;
    std::shared_ptr<dial_state> dialling_;
    done_callback done_;
    stage stage_ = stage::resolving;
    asio::ip::tcp::resolver resolver_;
    addresses addresses_;             ///< not tried yet, and those under way
    std::deque<tcp_socket> attempts_; ///< by the order of addresses; what failed is closed
    std::shared_ptr<tls_stream> secured_;
    asio::steady_timer timer_;
    asio::steady_timer next_; ///< address
};

} // namespace taskwire::detail
