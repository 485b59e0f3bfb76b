#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace taskwire::tools::health {

/// Of the request line and the header fields together.
inline constexpr std::size_t head_size_max = 8192;

/// What an HTTP/1 client asks for. *Lifetimes*: the path is a view of its bytes.
struct request {
    int refusal = 0;            // the status that answers it; 0: none
    std::string_view path = {}; // without the query
    bool wants_body = true;
};

/// Reads the request line of RFC 9112, section 3, and skips the header fields. Returns nothing
/// while the head is incomplete.
constexpr std::optional<request> parse_request(std::string_view bytes) {
    constexpr auto none = std::string_view::npos;
    const std::string_view head = bytes.substr(0, head_size_max);
    if (head.find("\n\r\n") == none && head.find("\n\n") == none)
        return head.size() < head_size_max ? std::nullopt : std::optional(request{431});
    const std::string_view line = head.substr(0, head.find('\n'));
    const std::size_t first = line.find(' ');
    const std::size_t last = line.rfind(' ');
    if (first == last || line[first + 1] != '/' || !line.substr(last).starts_with(" HTTP/1."))
        return request{400};
    const std::string_view method = line.substr(0, first);
    if (method != "GET" && method != "HEAD")
        return request{405};
    const std::string_view target = line.substr(first + 1, last - first - 1);
    return request{0, target.substr(0, target.find('?')), method == "GET"};
}

} // namespace taskwire::tools::health
