#pragma once

#include <concepts>
#include <ostream>
#include <string>

#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

class message_properties;

namespace detail {

/// Tables and properties convert to this, so that a program's own overloads win: see `enum_name`.
class printed_fields {
  public:
    template <class Fields>
        requires std::same_as<Fields, table> || std::same_as<Fields, table_view> ||
                 std::same_as<Fields, spec::basic::properties> ||
                 std::same_as<Fields, message_properties>
    printed_fields(const Fields& fields) : text_(format(fields)) {}

    const std::string& text() const { return text_; }

  private:
    static std::string format(table_view fields);
    static std::string format(const spec::basic::properties& properties);

    std::string text_;
};

} // namespace detail

/// A table, or the properties that are set, in one line: `{type: "order", headers: {hops: 2}}`.
/// The line is for people, and safe for a log: control characters and invalid UTF-8 become `?`.
/// It is a template so that a program's overload for a view still wins for a `table`.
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
