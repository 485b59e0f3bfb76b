#pragma once

#include <taskwire/asio.hpp>

#include <asio/generic/stream_protocol.hpp>

#include <expected>
#include <string>
#include <string_view>

namespace taskwire::tools::health {

using any_stream = asio::generic::stream_protocol;

/// Where a worker answers questions about its health.
struct address {
    std::string host = "127.0.0.1";
    std::string port = {};
    std::string path = {}; // of a unix socket, instead

    std::string text() const { return path.empty() ? host + ":" + port : path; }
};

/// Parses `PORT`, `HOST:PORT`, `[IPV6]:PORT`, a path with a `/`, or `unix:PATH`.
/// *Errors*: returns what is wrong.
std::expected<address, std::string> parse_address(std::string_view text);

/// Of a name with several addresses it takes one of IPv4, as the default is.
/// *Errors*: throws std::system_error.
any_stream::endpoint endpoint_of(const address& where, const asio::any_io_executor& executor);

} // namespace taskwire::tools::health
