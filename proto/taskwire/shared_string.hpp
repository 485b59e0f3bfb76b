#pragma once

#include <concepts>
#include <cstddef>
#include <format>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/shared_bytes.hpp>

namespace taskwire {
namespace detail {

/// The text of a `char` array ends at its first NUL, or else with the array.
template <class Text>
constexpr std::string_view text_of(Text&& text) {
    if constexpr (std::is_bounded_array_v<std::remove_reference_t<Text>>) {
        const std::string_view whole{std::data(text), std::size(text)};
        return whole.substr(0, whole.find('\0'));
    } else {
        return std::string_view(std::forward<Text>(text));
    }
}

/// A string literal. C++ cannot tell it from any other array of `const char`, so those match too.
template <class Text>
concept literal = std::is_bounded_array_v<std::remove_reference_t<Text>> &&
                  std::is_const_v<std::remove_reference_t<Text>>;

} // namespace detail

/// A string in a method, in properties or in options. It borrows a `std::string_view` or a literal,
/// and keeps a copy of any other text. Read it like a `std::string_view`.
///
/// *Lifetimes*: its copies share the bytes, so a view of it is valid while any of them lives.
class shared_string : public std::string_view {
  public:
    /// The type that it borrows.
    using view_type = std::string_view;

    /// An empty string.
    constexpr shared_string() = default;
    /// From anything that converts to `std::string_view`.
    template <std::convertible_to<std::string_view> Text>
        requires(!std::same_as<std::remove_cvref_t<Text>, shared_string>)
    constexpr shared_string(Text&& text)
        : std::string_view(detail::text_of(std::forward<Text>(text))) {
        if constexpr (!detail::literal<Text> && !std::same_as<std::remove_cvref_t<Text>, view_type>)
            keep_copy();
    }
    /// Copies the text at a pointer.
    constexpr shared_string(const char* text, std::size_t size) : std::string_view(text, size) {
        keep_copy();
    }
    /// Copies the text between two iterators.
    template <class First, class Last>
        requires(!std::convertible_to<Last, std::size_t> &&
                 std::constructible_from<std::string_view, First, Last>)
    constexpr shared_string(First first, Last last) : std::string_view(first, last) {
        keep_copy();
    }

    /// Converts by copying. This operator also keeps `condition ? shared : text` from turning a
    /// `std::string` into a temporary `shared_string`.
    operator std::string() const { return {data(), size()}; }

    /// A part of it, which shares its bytes.
    constexpr shared_string substr(std::size_t start = 0, std::size_t count = npos) const {
        shared_string part = *this;
        static_cast<view_type&>(part) = view_type::substr(start, count);
        return part;
    }

  private:
    /// During constant evaluation the text has static storage, so it needs no copy.
    constexpr void keep_copy() {
        if !consteval {
            static_cast<view_type&>(*this) = owner_.keep(*this);
        }
    }

    detail::shared_bytes owner_;
};

} // namespace taskwire

template <>
struct std::hash<taskwire::shared_string> : std::hash<std::string_view> {};

template <>
struct std::formatter<taskwire::shared_string> : std::formatter<std::string_view> {};
