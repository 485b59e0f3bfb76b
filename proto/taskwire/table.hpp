#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include <taskwire/lifetime.hpp>
#include <taskwire/shared_string.hpp>
#include <taskwire/table_view.hpp>

namespace taskwire {
namespace detail {

template <class Rep, class Period>
std::int64_t to_milliseconds(std::chrono::duration<Rep, Period> time) {
    const double count = std::chrono::duration<double, std::milli>{time}.count();
    if (-0x1p63 < count && count < 0x1p63)
        return std::chrono::ceil<std::chrono::milliseconds>(time).count();
    throw std::system_error{std::make_error_code(std::errc::value_too_large),
                            "AMQP cannot carry so long a duration"};
}

/// Rounds down to a second.
template <class Duration>
timestamp to_timestamp(std::chrono::sys_time<Duration> time) {
    const double count = std::chrono::duration<double>{time.time_since_epoch()}.count();
    if (0 <= count && count < 0x1p63)
        return {static_cast<std::uint64_t>(
            std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count())};
    throw std::system_error{std::make_error_code(std::errc::value_too_large),
                            "a timestamp must be from 1970 on, and below 2^63 seconds"};
}

template <class Element>
concept name_and_value = std::same_as<Element, field> || std::tuple_size<Element>::value == 2;

/// A map, a vector of pairs, or some fields of another table.
template <class Range>
concept field_range = !std::convertible_to<Range, table_view> && requires(Range& fields) {
    requires name_and_value<std::remove_cvref_t<decltype(*std::begin(fields))>>;
};

} // namespace detail

class array;

/// A value to put into a table, already in wire form.
///
/// *Errors*: throws std::system_error with errc::number_not_finite for NaN and infinity, which
/// RabbitMQ refuses, and with std::errc::value_too_large for a number or milliseconds from 2^63 on,
/// and for a time before 1970.
class table_value {
  public:
    table_value(bool value);
    table_value(std::int8_t value);
    table_value(std::uint8_t value);
    table_value(std::int16_t value);
    table_value(std::uint16_t value);
    table_value(std::int32_t value);
    table_value(std::uint32_t value);
    table_value(std::int64_t value);
    /// Whichever of `long` and `long long` is not std::int64_t.
    table_value(std::conditional_t<std::is_same_v<long, std::int64_t>, long long, long> value)
        : table_value(std::int64_t{value}) {}
    /// Sent as signed: 64-bit unsigned integers have no kind that every broker reads alike.
    table_value(std::uint64_t value);
    /// Whichever of `unsigned long` and `unsigned long long` is not std::uint64_t.
    table_value(std::conditional_t<std::is_same_v<unsigned long, std::uint64_t>, unsigned long long,
                                   unsigned long>
                    value)
        : table_value(std::uint64_t{value}) {}
    /// In milliseconds, rounded up: the unit of x-message-ttl, x-expires and x-consumer-timeout.
    /// Under the names x-stream-offset and x-max-age, a table writes it as an age, such as "3600s".
    template <class Rep, class Period>
    table_value(std::chrono::duration<Rep, Period> time)
        : table_value(detail::to_milliseconds(time)) {
        is_duration_ = true;
    }
    /// As a timestamp, rounded down to a second.
    template <class Duration>
    table_value(std::chrono::sys_time<Duration> time) : table_value(detail::to_timestamp(time)) {}
    table_value(float value);
    table_value(double value);
    table_value(decimal value);
    table_value(timestamp value);
    table_value(std::nullptr_t);
    table_value(std::string_view text);
    table_value(const char* text) : table_value(std::string_view{text}) {}
    table_value(const std::string& text) : table_value(std::string_view{text}) {}
#if defined(__cpp_lib_char8_t)
    table_value(std::u8string_view text)
        : table_value(std::string_view{reinterpret_cast<const char*>(text.data()), text.size()}) {}
    table_value(const char8_t* text) : table_value(std::u8string_view{text}) {}
    table_value(const std::u8string& text) : table_value(std::u8string_view{text}) {}
#endif
    /// Does not compile: a wide string, like any other pointer, would become `true`.
    template <class Pointee>
    table_value(const Pointee* /*pointer*/) {
        static_assert(!std::is_same_v<Pointee, Pointee>,
                      "a table takes neither a wide string nor another pointer; convert text to "
                      "UTF-8, and pass bytes to table_value::bytes");
    }
    table_value(const table& fields);
    table_value(table_view fields);
    table_value(const array& values);
    /// A value read from another table; its kind survives.
    table_value(const field_value& value);

    static table_value bytes(std::string_view value);

    std::string_view encoded() const { return encoded_; }

  private:
    friend table;

    std::string encoded_;
    bool is_duration_ = false;
};

/// A `field_value` that keeps the bytes of its table alive, unless these are borrowed.
class shared_field_value : public field_value {
  public:
    /// Borrows the value.
    shared_field_value(const field_value& value, detail::shared_bytes owner = {})
        : field_value(value), owner_(std::move(owner)) {}

  private:
    detail::shared_bytes owner_;
};

/// A field table that owns its bytes, and a range of `field`.
///
/// Fields are appended and never reordered, so what a peer sent can be sent on unchanged.
/// *Errors*: throws std::system_error with errc::string_too_long for a name above 255 bytes.
class TASKWIRE_OWNER table {
  public:
    struct item {
        /// As an aggregate, it would cause false warnings of GCC in a conditional expression.
        item(shared_string field_name, table_value field_value)
            : name(std::move(field_name)), value(std::move(field_value)) {}

        shared_string name;
        table_value value;
    };
    using iterator = table_view::iterator;

    table() = default;
    table(std::initializer_list<item> items);
    explicit table(table_view fields) : bytes_(fields.bytes()) {}
    /// From a range of names and values, such as a `std::map`.
    template <detail::field_range Range>
    explicit table(Range&& fields) {
        for (const auto& [name, value] : fields)
            append(name, value);
    }
    /// Copies the fields. It is a template so that `= {}` means the empty table.
    template <std::derived_from<table_view> View>
    table& operator=(const View& fields) {
        bytes_ = fields.bytes();
        return *this;
    }
    /// What can be read of a table that `table_view::parse` refuses. A value that nests too deep,
    /// or is broken inside, becomes a byte array with the same bytes; a field that has no end is
    /// left out, with all behind it.
    static table readable_part(std::string_view bytes, std::size_t depth_max);

    /// Appends a field, also when one of that name is already there.
    table& append(std::string_view name, const table_value& value);
    /// Removes every field of that name.
    table& erase(std::string_view name);

    bool empty() const { return bytes_.empty(); }
    table_view view() const TASKWIRE_LIFETIMEBOUND { return table_view::of_validated(bytes_); }
    operator table_view() const TASKWIRE_LIFETIMEBOUND { return view(); }
    iterator begin() const TASKWIRE_LIFETIMEBOUND { return view().begin(); }
    iterator end() const TASKWIRE_LIFETIMEBOUND { return view().end(); }
    /// The first field of that name.
    std::optional<field_value> find(std::string_view name) const& TASKWIRE_LIFETIMEBOUND {
        return view().find(name);
    }
    /// Of a temporary table, the value keeps its bytes alive.
    std::optional<shared_field_value> find(std::string_view name) const&&;
    /// True if it has a field of that name.
    bool contains(std::string_view name) const { return view().contains(name); }
    /// See `table_view::get`.
    template <class T>
    std::optional<T> get(std::string_view name) const {
        return view().get<T>(name);
    }

    friend bool operator==(const table&, const table&) = default;

  private:
    std::string bytes_;
};

/// A table in a method, in properties or in options. It borrows a `table_view`, and keeps a copy of
/// a `table`. Read it like a `table_view`.
///
/// *Lifetimes*: its copies share the bytes, so a view of it is valid while any of them lives.
class shared_table : public table_view {
  public:
    /// The type that it borrows.
    using view_type = table_view;

    /// An empty table.
    constexpr shared_table() = default;
    /// Borrows the fields.
    constexpr shared_table(table_view fields) : table_view(fields) {}
    /// Copies the fields.
    shared_table(const table& fields);
    /// From fields, as in `.arguments = {{"x-queue-type", "quorum"}}`.
    shared_table(std::initializer_list<table::item> fields) : shared_table(table{fields}) {}

    /// The first field of that name. It shares the bytes.
    std::optional<shared_field_value> find(std::string_view name) const {
        if (const auto value = table_view::find(name))
            return shared_field_value{*value, owner_};
        return std::nullopt;
    }

  private:
    detail::shared_bytes owner_;
};

/// A field array that owns its bytes.
class TASKWIRE_OWNER array {
  public:
    array() = default;
    array(std::initializer_list<table_value> values);

    array& append(const table_value& value);
    array_view view() const TASKWIRE_LIFETIMEBOUND { return array_view{bytes_}; }

  private:
    std::string bytes_;
};

} // namespace taskwire
