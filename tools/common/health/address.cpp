#include <common/health/address.hpp>

#include <common/units/number.hpp>

#include <asio/ip/tcp.hpp>
#include <asio/local/stream_protocol.hpp>

#include <format>

#include <sys/un.h>

namespace taskwire::tools::health {

std::expected<address, std::string> parse_address(std::string_view text) {
    constexpr std::string_view scheme = "unix:";
    constexpr auto none = std::string_view::npos;
    if (text.starts_with(scheme) || (text.find('/') != none && text.find("://") == none)) {
        text.remove_prefix(text.starts_with(scheme) ? scheme.size() : 0);
        constexpr std::size_t size_max = sizeof(sockaddr_un::sun_path) - 1;
        if (text.empty() || text.size() > size_max)
            return std::unexpected(std::format("a socket path must have 1 to {} bytes", size_max));
        return address{.path = std::string(text)};
    }
    const std::size_t colon = text.rfind(':');
    const auto port = parse_number(text.substr(colon + 1), {1, 65'535});
    if (colon == 0 || text.find('/') != none || !port)
        return std::unexpected(std::format(
            "'{}' is not an address such as 8080, 0.0.0.0:8080 or /run/worker.sock", text));
    address result{.port = std::to_string(*port)};
    if (colon != none)
        result.host = text.substr(0, colon);
    return result;
}

any_stream::endpoint endpoint_of(const address& where, const asio::any_io_executor& executor) {
    if (!where.path.empty())
        return asio::local::stream_protocol::endpoint(where.path);
    const std::string& host = where.host;
    const bool has_brackets = host.starts_with('[') && host.ends_with(']');
    const auto found = asio::ip::tcp::resolver(executor).resolve(
        has_brackets ? host.substr(1, host.size() - 2) : host, where.port);
    for (const auto& each : found)
        if (each.endpoint().address().is_v4())
            return each.endpoint();
    return found.begin()->endpoint();
}

} // namespace taskwire::tools::health
