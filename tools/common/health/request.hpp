#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

namespace taskwire::tools::health {

/// The size limit for the request line and the header fields together.
inline constexpr std::size_t head_size_max = 8192;

/// What an HTTP/1 client asks for. *Lifetimes*: the method and the path are views of its bytes.
struct request {
    int refusal = 0;              // the HTTP error status to send; 0 if it is valid
    std::string_view method = {}; // GET, HEAD or OPTIONS
    std::string_view path = {};   // without the query

    /// HAProxy's default check, `OPTIONS /`, means /ready.
    constexpr std::string_view endpoint() const {
        return method == "OPTIONS" && path == "/" ? "/ready" : path;
    }
};

/// Returns the path of a request target in origin form, `/ready?a`, or in absolute form,
/// `http://host/ready?a`; "" for any other target. Source: RFC 9112, section 3.2.
constexpr std::string_view path_of(std::string_view target) {
    target = target.substr(0, target.find('?'));
    if (target.starts_with('/'))
        return target;
    const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    for (const std::string_view scheme : {"http://", "https://"}) {
        if (!std::ranges::equal(target.substr(0, scheme.size()), scheme, {}, lower))
            continue;
        const std::size_t slash = target.find('/', scheme.size());
        return slash == std::string_view::npos ? "/" : target.substr(slash);
    }
    return {};
}

/// Reads the request line of RFC 9112, section 3. It skips empty lines before that line, and the
/// header fields after it. `OPTIONS *` has the path `/`. Returns nothing while the head is
/// incomplete.
constexpr std::optional<request> parse_request(std::string_view bytes) {
    constexpr auto none = std::string_view::npos;
    std::string_view head = bytes.substr(0, head_size_max);
    head.remove_prefix(std::min(head.find_first_not_of("\r\n"), head.size()));
    if (head.find("\n\r\n") == none && head.find("\n\n") == none)
        return bytes.size() < head_size_max ? std::nullopt : std::optional(request{431});
    const std::string_view line = head.substr(0, head.find('\n'));
    const std::size_t first = line.find(' ');
    const std::size_t last = line.rfind(' ');
    if (first == last || !line.substr(last).starts_with(" HTTP/1."))
        return request{400};
    const std::string_view method = line.substr(0, first);
    const std::string_view target = line.substr(first + 1, last - first - 1);
    const std::string_view path = method == "OPTIONS" && target == "*" ? "/" : path_of(target);
    if (path.empty())
        return request{400};
    if (method != "GET" && method != "HEAD" && method != "OPTIONS")
        return request{405};
    return request{0, method, path};
}

} // namespace taskwire::tools::health
