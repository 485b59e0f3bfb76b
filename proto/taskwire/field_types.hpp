#pragma once

#include <algorithm>
#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <format>
#include <initializer_list>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <taskwire/shared_string.hpp>
#include <taskwire/table.hpp>

// The types of a message's properties.
namespace taskwire {
namespace detail {

struct no_conversion {};

/// Converts a duration to milliseconds in digits, rounded up. A negative duration becomes 0,
/// because RabbitMQ refuses a negative number.
struct expiration_conversion {
    template <class Rep, class Period>
    static std::string convert(std::chrono::duration<Rep, Period> time) {
        return std::to_string(to_milliseconds(std::max(time, time.zero())));
    }
};

struct timestamp_conversion {
    template <class Duration>
    static std::uint64_t convert(std::chrono::sys_time<Duration> time) {
        return to_timestamp(time).seconds;
    }
};

} // namespace detail

/// A `std::optional` for a property of a message. It also takes the fields of `headers` in braces,
/// a duration as `expiration`, and a time point as `timestamp`.
template <class Value, class Conversion = detail::no_conversion>
class optional_property : public std::optional<Value> {
    using base = std::optional<Value>;

  public:
    using base::base;
    /// An absent property. With `= default`, initializing with `{}` would needlessly zero the
    /// storage of the value.
    constexpr optional_property() {} // NOLINT(modernize-use-equals-default)
    /// From a plain `std::optional`.
    constexpr optional_property(base value) : base(std::move(value)) {}
    /// From fields, as in `.headers = {{"tenant", "a"}}`.
    optional_property(std::initializer_list<table::item> fields)
        requires std::same_as<Value, shared_table>
        : base(std::in_place, fields) {}
    /// From a duration or a time point.
    template <class Time>
        requires requires(Time time) { Conversion::convert(time); }
    optional_property(Time time) : base(Conversion::convert(time)) {}

    /// Assigns whatever `std::optional` accepts.
    template <class Source>
        requires(!std::same_as<std::remove_cvref_t<Source>, optional_property> &&
                 std::is_assignable_v<base&, Source>)
    constexpr optional_property& operator=(Source&& source) {
        base::operator=(std::forward<Source>(source));
        return *this;
    }

    /// The value, or else the fallback. A fallback that is a variable or a pointer is borrowed, so
    /// that a view of the result stays valid after the statement.
    template <class Fallback = Value>
    constexpr Value value_or(Fallback&& fallback) const {
        if constexpr (is_borrowed<Fallback>)
            return base::value_or(typename Value::view_type(fallback));
        else
            return base::value_or(std::forward<Fallback>(fallback));
    }

    /// Returns this property if it has a value, and otherwise the result of the function. The
    /// function may return a property too.
    template <std::invocable Function>
    constexpr optional_property or_else(Function&& function) const {
        return *this ? *this : optional_property(std::forward<Function>(function)());
    }

  private:
    template <class Fallback>
    static constexpr bool is_borrowed =
        requires { typename Value::view_type; } &&
        !std::same_as<std::remove_cvref_t<Fallback>, Value> &&
        (std::is_lvalue_reference_v<Fallback> || std::is_pointer_v<Fallback>);
};

/// Compares like `std::optional`. The operators of `std::optional` would treat this derived class
/// as a plain value, and so find two absent properties different.
template <class Value, class Conversion, class Other>
constexpr bool operator==(const optional_property<Value, Conversion>& left,
                          const std::optional<Other>& right) {
    return static_cast<const std::optional<Value>&>(left) == right;
}
/// The same for two properties.
template <class Value, class Conversion, class Other, class OtherConversion>
constexpr bool operator==(const optional_property<Value, Conversion>& left,
                          const optional_property<Other, OtherConversion>& right) {
    return left == static_cast<const std::optional<Other>&>(right);
}
/// Orders like `std::optional`.
template <class Value, class Conversion, class Other>
constexpr auto operator<=>(const optional_property<Value, Conversion>& left,
                           const std::optional<Other>& right) {
    return static_cast<const std::optional<Value>&>(left) <=> right;
}
/// The same for two properties.
template <class Value, class Conversion, class Other, class OtherConversion>
constexpr auto operator<=>(const optional_property<Value, Conversion>& left,
                           const optional_property<Other, OtherConversion>& right) {
    return left <=> static_cast<const std::optional<Other>&>(right);
}

/// @cond
// If the `std::optional` is on the left, GCC prefers the standard operators to the reversed forms
// of the operators above. So that order needs overloads of its own.
template <class Other, class Value, class Conversion>
constexpr bool operator==(const std::optional<Other>& left,
                          const optional_property<Value, Conversion>& right) {
    return left == static_cast<const std::optional<Value>&>(right);
}
template <class Other, class Value, class Conversion>
constexpr bool operator!=(const std::optional<Other>& left,
                          const optional_property<Value, Conversion>& right) {
    return left != static_cast<const std::optional<Value>&>(right);
}
template <class Other, class Value, class Conversion>
constexpr bool operator<(const std::optional<Other>& left,
                         const optional_property<Value, Conversion>& right) {
    return left < static_cast<const std::optional<Value>&>(right);
}
template <class Other, class Value, class Conversion>
constexpr bool operator<=(const std::optional<Other>& left,
                          const optional_property<Value, Conversion>& right) {
    return left <= static_cast<const std::optional<Value>&>(right);
}
template <class Other, class Value, class Conversion>
constexpr bool operator>(const std::optional<Other>& left,
                         const optional_property<Value, Conversion>& right) {
    return left > static_cast<const std::optional<Value>&>(right);
}
template <class Other, class Value, class Conversion>
constexpr bool operator>=(const std::optional<Other>& left,
                          const optional_property<Value, Conversion>& right) {
    return left >= static_cast<const std::optional<Value>&>(right);
}
/// @endcond

/// The property `expiration`: a duration, or milliseconds in digits.
template <class String>
using optional_expiration = optional_property<String, detail::expiration_conversion>;
/// The property `timestamp`: a time point of the system clock, or seconds since 1970.
using optional_timestamp = optional_property<std::uint64_t, detail::timestamp_conversion>;

/// The number in the property `delivery_mode`. It cannot be made from `true`, which as 1 would
/// mean transient.
class delivery_mode_value {
  public:
    constexpr delivery_mode_value() = default;
    template <class Number>
        requires std::is_integral_v<Number> || std::is_enum_v<Number>
    constexpr delivery_mode_value(Number mode) : mode_(static_cast<std::uint8_t>(mode)) {
        // This is a static_assert and not a deleted overload, because `std::optional` would find
        // another way to assign a `bool`.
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
struct std::formatter<taskwire::delivery_mode_value> : std::formatter<std::uint8_t> {};
