#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <iterator>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

#include <taskwire/enum_name.hpp>
#include <taskwire/error.hpp>
#include <taskwire/lifetime.hpp>
#include <taskwire/types.hpp>

namespace taskwire {

/// The letter before a field value.
/// Source: AMQP 0-9-1 errata by RabbitMQ, section 3; its parser and generator.
enum class field_kind : char {
    boolean = 't',
    int8 = 'b',
    uint8 = 'B',
    int16 = 's',
    uint16 = 'u',
    int32 = 'I',
    uint32 = 'i',
    int64 = 'l',
    int64_alternative = 'L', ///< accepted, never sent
    float32 = 'f',
    float64 = 'd',
    decimal = 'D',
    long_string = 'S',
    byte_array = 'x',
    array = 'A',
    table = 'F',
    timestamp = 'T',
    none = 'V',
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, field_kind value);

/// How deep tables and arrays may nest unless an option says otherwise.
inline constexpr std::size_t table_depth_max_default = 32;

/// A decimal: `unscaled` / 10^`scale`.
struct decimal {
    std::uint8_t scale = 0;
    std::int32_t unscaled = 0;
    friend constexpr bool operator==(decimal, decimal) = default;
};

/// Seconds since 1970-01-01 UTC; passed through as the sender wrote it.
struct timestamp {
    std::uint64_t seconds = 0;
    friend constexpr bool operator==(timestamp, timestamp) = default;
};

class table;
class table_view;
class array_view;

/// One value inside validated table bytes.
///
/// *Lifetimes*: a view into the bytes of its table.
/// *Errors*: an accessor of the wrong kind returns nullopt.
class TASKWIRE_VIEW field_value {
  public:
    field_value(field_kind kind, std::string_view payload) : kind_(kind), payload_(payload) {}

    field_kind kind() const { return kind_; }
    /// The value's bytes without its letter and, for sized kinds, without its length.
    std::string_view payload() const { return payload_; }

    std::optional<bool> as_bool() const;
    /// Any of the integer kinds.
    std::optional<std::int64_t> as_integer() const;
    /// float or double.
    std::optional<double> as_double() const;
    /// Long string or byte array. Strings are bytes, not UTF-8.
    std::optional<std::string_view> as_string() const;
    std::optional<decimal> as_decimal() const;
    std::optional<timestamp> as_timestamp() const;
    std::optional<table_view> as_table() const;
    std::optional<array_view> as_array() const;
    /// The value as a `T`; nullopt if it is of another kind, or does not fit. `T` is `bool`, an
    /// integer or floating-point type, a duration (from milliseconds), a time point of the system
    /// clock, `std::string`, `std::string_view`, `decimal`, `timestamp`, `table_view` or
    /// `array_view`.
    template <class T>
    std::optional<T> as() const;

  private:
    field_kind kind_;
    std::string_view payload_;
};

/// A name and its value. Names are at most 255 bytes.
struct field {
    std::string_view name;
    field_value value;
};

namespace detail {

/// An iterator over the values of validated bytes; `Named` ones carry a name before each value.
template <bool Named>
class field_iterator {
  public:
    using value_type = std::conditional_t<Named, field, field_value>;
    using difference_type = std::ptrdiff_t;
    using iterator_category = std::input_iterator_tag;
    using iterator_concept = std::forward_iterator_tag;

    field_iterator() = default;
    explicit field_iterator(const char* at) : at_(at) {}

    value_type operator*() const;
    field_iterator& operator++();
    field_iterator operator++(int) {
        auto before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(field_iterator, field_iterator) = default;

  private:
    const char* at_ = nullptr;
};

template <>
field field_iterator<true>::operator*() const;
template <>
field_iterator<true>& field_iterator<true>::operator++();
template <>
field_value field_iterator<false>::operator*() const;
template <>
field_iterator<false>& field_iterator<false>::operator++();

} // namespace detail

/// A view of a field table in wire form.
///
/// *Lifetimes*: it does not own the bytes.
/// *Errors*: only `parse` can fail; a table_view that exists has been validated.
/// *Source*: AMQP 0-9-1, 4.2.5.5 and the errata.
class TASKWIRE_VIEW table_view {
  public:
    using iterator = detail::field_iterator<true>;

    table_view() = default;
    /// Assigning a temporary `table` does not compile, because the view would dangle.
    template <std::same_as<table> Table>
    table_view& operator=(const Table&& /*temporary*/) {
        static_assert(std::is_void_v<Table>,
                      "this view would outlive the temporary table; keep the table in a variable");
        return *this;
    }

    /// Validates `bytes`, a table's fields without the table's length.
    [[nodiscard]] static std::error_code parse(std::string_view bytes, std::size_t depth_max,
                                               table_view& out);

    /// Wraps bytes that `parse` or `table` has validated before.
    static table_view of_validated(std::string_view bytes) {
        table_view view;
        view.bytes_ = bytes;
        return view;
    }

    std::string_view bytes() const { return bytes_; }
    bool empty() const { return bytes_.empty(); }
    iterator begin() const { return iterator{bytes_.data()}; }
    iterator end() const { return iterator{bytes_.data() + bytes_.size()}; }

    /// The first field of that name: duplicates are kept, in order.
    std::optional<field_value> find(std::string_view name) const;
    /// True if it has a field of that name.
    bool contains(std::string_view name) const { return find(name).has_value(); }
    /// The first field of that name as a `T`; nullopt if there is none, or `field_value::as` cannot
    /// convert it. For example: `headers.get<int>("attempt").value_or(0)`.
    template <class T>
    std::optional<T> get(std::string_view name) const {
        const auto value = find(name);
        return value ? value->as<T>() : std::nullopt;
    }

    /// Equal bytes: the same fields, of the same kinds, in the same order.
    friend bool operator==(table_view, table_view) = default;

  private:
    std::string_view bytes_;
};

/// A view of a field array in wire form. Only tables return one, so it is validated.
class TASKWIRE_VIEW array_view {
  public:
    using iterator = detail::field_iterator<false>;

    explicit array_view(std::string_view bytes) : bytes_(bytes) {}

    std::string_view bytes() const { return bytes_; }
    bool empty() const { return bytes_.empty(); }
    iterator begin() const { return iterator{bytes_.data()}; }
    iterator end() const { return iterator{bytes_.data() + bytes_.size()}; }

  private:
    std::string_view bytes_;
};

template <class T>
std::optional<T> field_value::as() const {
    if constexpr (std::same_as<T, bool>) {
        return as_bool();
    } else if constexpr (std::integral<T>) {
        const auto number = as_integer();
        const bool fits = number && (std::is_signed_v<T> || *number >= 0) &&
                          static_cast<std::int64_t>(static_cast<T>(*number)) == *number;
        return fits ? std::optional{static_cast<T>(*number)} : std::nullopt;
    } else if constexpr (std::floating_point<T>) {
        if (const auto number = as_integer()) // some clients send 2.0 as an integer
            return static_cast<T>(*number);
        const auto number = as_double();
        constexpr double float_max = std::numeric_limits<float>::max();
        const bool fits =
            number && !(std::same_as<T, float> && (*number > float_max || *number < -float_max));
        return fits ? std::optional{static_cast<T>(*number)} : std::nullopt;
    } else if constexpr (requires {
                             requires std::same_as<typename T::clock, std::chrono::system_clock>;
                         }) {
        const auto time = as_timestamp();
        const std::chrono::duration<double> since_1970(time.value_or(timestamp{}).seconds);
        if (!time || since_1970 >= T::duration::max())
            return std::nullopt;
        return std::chrono::floor<typename T::duration>(
            std::chrono::sys_seconds{std::chrono::seconds(time->seconds)});
    } else if constexpr (requires { T::zero(); }) {
        const auto count = as_integer();
        const std::chrono::milliseconds time{count.value_or(0)};
        const std::chrono::duration<double> seconds = time;
        const bool fits = count && T::min() <= seconds && seconds < T::max();
        return fits ? std::optional{std::chrono::duration_cast<T>(time)} : std::nullopt;
    } else if constexpr (std::same_as<T, std::string_view> || std::same_as<T, std::string>) {
        return std::optional<T>{as_string()};
    } else if constexpr (std::same_as<T, decimal>) {
        return as_decimal();
    } else if constexpr (std::same_as<T, timestamp>) {
        return as_timestamp();
    } else if constexpr (std::same_as<T, table_view>) {
        return as_table();
    } else {
        static_assert(
            std::same_as<T, array_view>,
            "a field can be read as bool, a number, a duration, a time point, std::string, "
            "std::string_view, decimal, timestamp, table_view or array_view");
        return as_array();
    }
}

} // namespace taskwire
