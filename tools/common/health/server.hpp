#pragma once

#include <common/health/address.hpp>
#include <common/health/request.hpp>

#include <asio/basic_socket_acceptor.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>

namespace taskwire::tools::health {

struct response {
    int status = 200;
    std::string text = {};
};

/// The message for an error of the server's constructor.
std::string explain_listen_error(const address& where, const std::system_error& why);

/// The least HTTP server that answers a probe: one request a connection, plain text. It runs on the
/// worker's event loop, so an answer proves that this turns.
/// *Lifetimes*: it must outlive the run of its event loop.
/// *Thread safety*: none; everything on the executor.
class server {
  public:
    using responder = std::function<response(const request&)>;

    /// A further one ends the oldest: clients that say nothing cannot keep a probe out.
    static constexpr std::size_t visit_count_max = 64;
    static constexpr std::chrono::seconds visit_time_max{5};

    /// Listens at once. It replaces a unix socket on which nobody listens.
    /// *Errors*: throws std::system_error.
    server(const asio::any_io_executor& executor, const address& where, responder respond);
    server(const server&) = delete;
    server& operator=(const server&) = delete;
    ~server() = default;

    /// Ends all connections, and removes the unix socket.
    void stop();

  private:
    struct visit;

    void accept();
    void read(const std::shared_ptr<visit>& from);
    void end(const std::shared_ptr<visit>& which);

    asio::basic_socket_acceptor<any_stream> acceptor_;
    asio::steady_timer pause_; // while the system gives no descriptor
    responder respond_;
    std::string path_;
    std::deque<std::shared_ptr<visit>> visits_;
};

} // namespace taskwire::tools::health
