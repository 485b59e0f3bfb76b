#pragma once

#include <concepts>
#include <cstdint>
#include <format>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/lifetime.hpp>

// Types of struct members that refuse, at compile time, what would send the wrong bytes. They do so
// with assertions, because `std::optional` would work around a deleted assignment.
namespace taskwire {

/// A `std::string_view` to which no temporary string can be assigned. A temporary may still
/// initialise it, as in the arguments of a call.
class TASKWIRE_VIEW text_view : public std::string_view {
  public:
    using std::string_view::string_view;
    constexpr text_view() = default;
    /// From a string, or anything else that converts to `std::string_view`.
    template <class Text>
        requires(!std::same_as<std::remove_cvref_t<Text>, text_view> &&
                 std::convertible_to<Text, std::string_view>)
    constexpr text_view(Text&& text) : std::string_view(as_view(std::forward<Text>(text))) {}

    /// Does not compile.
    template <class Traits, class Allocator>
    text_view& operator=(const std::basic_string<char, Traits, Allocator>&& /*temporary*/) {
        static_assert(std::is_void_v<Traits>,
                      "this view would outlive the temporary string; keep the string in a "
                      "variable, or use taskwire::message_properties, which owns its strings");
        return *this;
    }

  private:
    static constexpr std::string_view as_view(std::string_view text) { return text; }
};

/// The number in the property `delivery_mode`. It cannot be made from `true`, which as 1 would
/// mean transient.
class delivery_mode_value {
  public:
    constexpr delivery_mode_value() = default;
    template <class Number>
        requires std::is_integral_v<Number> || std::is_enum_v<Number>
    constexpr delivery_mode_value(Number mode) : mode_(static_cast<std::uint8_t>(mode)) {
        static_assert(!std::same_as<Number, bool>,
                      "delivery_mode is not a flag; use taskwire::delivery_mode::persistent or "
                      "taskwire::delivery_mode::transient");
    }

    constexpr operator std::uint8_t() const { return mode_; }

  private:
    std::uint8_t mode_ = 0;
};

} // namespace taskwire

template <>
struct std::hash<taskwire::text_view> : std::hash<std::string_view> {};

template <>
struct std::formatter<taskwire::text_view> : std::formatter<std::string_view> {};
template <>
struct std::formatter<taskwire::delivery_mode_value> : std::formatter<std::uint8_t> {};
