#pragma once

#include <concepts>
#include <format>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/body_view.hpp>
#include <taskwire/table.hpp>

namespace taskwire {
namespace detail {

/// A string, a literal or a range of bytes. Other types that convert to a string are excluded: a
/// JSON value has such a conversion, but it throws unless the value is a string.
template <class Body>
concept text_or_bytes = std::derived_from<std::remove_cvref_t<Body>, std::string> ||
                        std::derived_from<std::remove_cvref_t<Body>, std::string_view> ||
                        std::same_as<std::decay_t<Body>, const char*> ||
                        std::same_as<std::decay_t<Body>, char*> || byte_range<Body>;

} // namespace detail

/// The body of a `response`: a `std::string` that can also be made from a range of bytes.
class response_body : public std::string {
  public:
    /// An empty body.
    response_body() = default;
    /// Takes a string.
    response_body(std::string text) : std::string(std::move(text)) {}
    /// Copies other text, or a vector, an array or a span of bytes. A `char` array ends at its
    /// first NUL, if it has one.
    template <detail::text_or_bytes Body>
        requires(!std::derived_from<std::remove_cvref_t<Body>, std::string>)
    response_body(Body&& bytes) : std::string(std::string_view{body_view{bytes}}) {}
    /// Copies the text at a pointer.
    response_body(const char* text, std::size_t size) : std::string(text, size) {}
};

/// What a handler returns to answer a request. If the reply needs only a body, the handler can
/// return a string instead.
struct response {
    response_body body{};       ///< text or bytes
    std::string content_type{}; ///< empty: none
    table headers{};            ///< an empty table is not sent
};

/// The header of a reply that says why there is no result.
inline constexpr std::string_view call_error_header = "taskwire-error";

namespace detail {

template <class Result>
response to_response(Result&& result) {
    if constexpr (std::derived_from<std::remove_cvref_t<Result>, response>) {
        return std::forward<Result>(result);
    } else if constexpr (text_or_bytes<Result>) {
        return {.body = std::forward<Result>(result)};
    } else {
        static_assert(false, "a handler returns nothing, a string, a range of bytes or a "
                             "taskwire::response; convert any other result, as with json.dump()");
        return {};
    }
}

} // namespace detail
} // namespace taskwire

template <>
struct std::formatter<taskwire::response_body> : std::formatter<std::string_view> {};
