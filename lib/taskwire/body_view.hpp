#pragma once

#include <concepts>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/lifetime.hpp>
#include <taskwire/shared_string.hpp>

namespace taskwire {
namespace detail {

template <class T>
concept byte_like = std::same_as<T, char> || std::same_as<T, signed char> ||
                    std::same_as<T, unsigned char> || std::same_as<T, std::byte>;

/// A vector, an array or a span of bytes. A string literal is text: its NUL is not sent.
template <class Bytes>
concept byte_range = !std::convertible_to<Bytes, std::string_view> && requires(Bytes& bytes) {
    std::size(bytes);
    requires byte_like<std::remove_cvref_t<decltype(*std::data(bytes))>>;
};

} // namespace detail

/// The body of a message to send: text, or a vector, array or span of bytes.
///
/// *Lifetimes*: it does not own the bytes.
class TASKWIRE_VIEW body_view {
  public:
    /// An empty body.
    body_view() = default;
    /// From a string, or anything else that converts to `std::string_view`. A `char` array ends at
    /// its first NUL, if it has one.
    template <std::convertible_to<std::string_view> Text>
        requires(!std::same_as<std::remove_cvref_t<Text>, body_view>)
    body_view(Text&& text) : bytes_(detail::text_of(std::forward<Text>(text))) {}
    /// From a pointer and a size.
    body_view(const char* text, std::size_t size) : bytes_(text, size) {}
    /// From a pointer to bytes and a size.
    template <detail::byte_like Byte>
    body_view(const Byte* bytes, std::size_t size)
        : bytes_(reinterpret_cast<const char*>(bytes), size) {}
    /// From two iterators of a string.
    template <class First, class Last>
        requires(!std::convertible_to<Last, std::size_t> &&
                 std::constructible_from<std::string_view, First, Last>)
    body_view(First first, Last last) : bytes_(first, last) {}
    /// From contiguous `std::uint8_t`, `std::byte` or `char`.
    template <detail::byte_range Bytes>
    body_view(Bytes&& bytes)
        : bytes_(reinterpret_cast<const char*>(std::data(bytes)),
                 static_cast<std::size_t>(std::size(bytes))) {}

    /// The bytes as a string view.
    operator std::string_view() const { return bytes_; }

  private:
    std::string_view bytes_;
};

} // namespace taskwire
