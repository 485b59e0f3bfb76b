#pragma once

#include <common/io/wake_up.hpp>

#include <taskwire/detail/transport/connector.hpp>

#include <http_parser.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

namespace taskwire::tools::management {

struct http_response {
    unsigned status = 0; // 0: there is no complete response, and `failure` says why
    std::string body;
    detail::diagnosis failure;
};

/// Encodes a segment of a path, or a value in a query.
std::string percent_encoded(std::string_view text);

/// One GET with basic authentication, on a connection of its own. It connects and verifies
/// certificates as the AMQP client does, and follows no redirect.
/// *Lifetimes*: kept alive by its pending operations. *Thread safety*: everything on the strand.
class http_request : public std::enable_shared_from_this<http_request> {
  public:
    static constexpr std::size_t response_size_max = std::size_t{64} << 20U;

    http_request(const strand& executor, connect_options server, const std::string& target);

    /// Sends the request, and returns the response. Gives up after three times the connect timeout.
    asio::awaitable<http_response> run();
    void cancel() { finish({{}, "the request was cancelled"}); }

  private:
    void write();
    void read();
    void on_read(std::error_code fault, std::size_t size);
    void finish(detail::diagnosis failure);

    strand strand_;
    connect_options server_;
    std::string request_;
    asio::const_buffer unsent_;
    std::weak_ptr<detail::connector> connector_;
    detail::stream stream_;
    http_parser parser_{};
    std::array<char, 16'384> buffer_{};
    std::size_t received_size_ = 0;
    http_response response_;
    wake_up finished_;
    bool is_finished_ = false;
};

} // namespace taskwire::tools::management
