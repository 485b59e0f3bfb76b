#include <taskwire/printed_fields.hpp>

#include <cstdint>
#include <limits>
#include <locale>
#include <optional>
#include <sstream>
#include <string_view>

#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

std::string format_value(const field_value& value);

std::string format_text(std::string_view text) {
    std::string result = "\"";
    for (const char character : printable(text)) {
        if (character == '"' || character == '\\')
            result += '\\';
        result += character;
    }
    return result + '"';
}

std::string format_bytes(std::string_view bytes) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string result = "0x";
    for (const char byte : bytes) {
        const unsigned octet = static_cast<unsigned char>(byte);
        result += digits[octet >> 4U];
        result += digits[octet & 0xfU];
    }
    return result;
}

/// Uses the type's full precision only if fewer digits would read as another number.
template <class Number>
std::string format_real(Number number) {
    std::stringstream stream;
    stream.imbue(std::locale::classic());
    stream.precision(std::numeric_limits<Number>::digits10);
    stream << number;
    if (Number parsed{}; stream >> parsed && parsed == number)
        return stream.str();
    stream.clear();
    stream.str({});
    stream.precision(std::numeric_limits<Number>::max_digits10);
    stream << number;
    return stream.str();
}

std::string format_decimal(decimal number) {
    const std::int64_t unscaled = number.unscaled;
    std::string digits = std::to_string(unscaled < 0 ? -unscaled : unscaled);
    if (digits.size() <= number.scale)
        digits.insert(0, number.scale + 1U - digits.size(), '0');
    if (number.scale != 0)
        digits.insert(digits.size() - number.scale, ".");
    return unscaled < 0 ? '-' + digits : digits;
}

void append_item(std::string& list, const std::string& item) {
    list.append(list.empty() ? "" : ", ").append(item);
}

std::string format_table(table_view fields) {
    std::string list;
    for (const auto& [name, value] : fields)
        append_item(list, printable(name) + ": " + format_value(value));
    return '{' + list + '}';
}

std::string format_array(array_view values) {
    std::string list;
    for (const field_value& value : values)
        append_item(list, format_value(value));
    return '[' + list + ']';
}

std::string format_value(const field_value& value) {
    if (const auto flag = value.as_bool())
        return *flag ? "true" : "false";
    if (const auto number = value.as_integer())
        return std::to_string(*number);
    if (const auto number = value.as_double())
        return value.kind() == field_kind::float32 ? format_real(static_cast<float>(*number))
                                                   : format_real(*number);
    if (const auto number = value.as_decimal())
        return format_decimal(*number);
    if (const auto time = value.as_timestamp())
        return std::to_string(time->seconds);
    if (const auto text = value.as_string())
        return value.kind() == field_kind::byte_array ? format_bytes(*text) : format_text(*text);
    if (const auto fields = value.as_table())
        return format_table(*fields);
    if (const auto values = value.as_array())
        return format_array(*values);
    return "null";
}

/// A visitor for `spec::basic::properties::fields` that lists the properties that are set.
struct property_collector {
    template <class Rules>
    void shortstr_property(int /*bit*/, std::string_view name,
                           const std::optional<shared_string>& text, Rules /*rules*/) {
        if (text)
            append_item(list, std::string{name} + ": " + format_text(*text));
    }
    void table_property(int /*bit*/, std::string_view name,
                        const std::optional<shared_table>& fields) {
        if (fields)
            append_item(list, std::string{name} + ": " + format_table(*fields));
    }
    void timestamp_property(int /*bit*/, std::string_view name,
                            const std::optional<std::uint64_t>& number) {
        if (number)
            append_item(list, std::string{name} + ": " + std::to_string(*number));
    }
    template <class Octet>
    void octet_property(int bit, std::string_view name, const std::optional<Octet>& octet) {
        if (octet)
            timestamp_property(bit, name, std::uint64_t{static_cast<std::uint8_t>(*octet)});
    }
    static void reserved_shortstr_property(int /*bit*/) {}

    std::string list;
};

} // namespace

std::string printed_fields::format(const field_value& value) {
    return format_value(value);
}

std::string printed_fields::format(table_view fields) {
    return format_table(fields);
}

std::string printed_fields::format(const spec::basic::properties& properties) {
    property_collector collector;
    spec::basic::properties::fields(properties, collector);
    return '{' + collector.list + '}';
}

} // namespace taskwire::detail
