#pragma once

#include <concepts>
#include <format>
#include <ostream>
#include <string>

#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

class message_properties;

namespace detail {

template <class Fields>
concept printable_fields =
    std::same_as<Fields, table> || std::derived_from<Fields, table_view> ||
    std::derived_from<Fields, field_value> || std::same_as<Fields, spec::basic::properties> ||
    std::same_as<Fields, message_properties>;

/// Tables and properties convert to this class for printing. Because of that conversion, a
/// program's own overloads are always the better match; see `enum_name`.
class printed_fields {
  public:
    template <printable_fields Fields>
    printed_fields(const Fields& fields) : text_(format(fields)) {}

    const std::string& text() const { return text_; }

  private:
    static std::string format(const field_value& value);
    static std::string format(table_view fields);
    static std::string format(const spec::basic::properties& properties);

    std::string text_;
};

} // namespace detail

/// Formats a table, one of its values, or the properties that are set, as one line: `{type:
/// "order", headers: {hops: 2}}`. The line is for people, and safe for a log: control characters
/// and invalid UTF-8 become `?`. This function is a template, so that a program's own overload for
/// `table_view` is preferred even if the argument is a `table`.
template <class = void>
std::string to_string(const detail::printed_fields& fields) {
    return fields.text();
}

/// Prints the same line.
template <class = void>
std::ostream& operator<<(std::ostream& stream, const detail::printed_fields& fields) {
    return stream << fields.text();
}

namespace spec::basic {
using taskwire::to_string;
using taskwire::operator<<;
} // namespace spec::basic

} // namespace taskwire

template <taskwire::detail::printable_fields Fields>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): only for the library's own types
struct std::formatter<Fields> : taskwire::detail::text_formatter<taskwire::detail::printed_fields> {
};
