#pragma once

#include <cstddef>
#include <format>
#include <initializer_list>
#include <ostream>
#include <string_view>
#include <type_traits>

#include <taskwire/toolchain.hpp>

namespace taskwire {
namespace detail {

/// An enumeration becomes printable by a function `name_of(detail::name_tag, Enum)` beside it.
struct name_tag {};

/// For an enumeration that counts from 0: the name at the value's position.
template <class Enum>
constexpr std::string_view name_at(Enum value, std::initializer_list<std::string_view> names) {
    const auto position = static_cast<std::size_t>(value);
    return position < names.size() ? names.begin()[position] : "invalid";
}

template <class Enum>
concept named_enum = std::is_enum_v<Enum> && requires(Enum value) { name_of(name_tag{}, value); };

/// Any printable enumeration converts to this. Because that is a conversion, a program's own
/// `to_string` or `operator<<` is always the better match, even if it is a template.
class enum_name {
  public:
    template <named_enum Enum>
    enum_name(Enum value) : text_(name_of(name_tag{}, value)) {}

    std::string_view text() const { return text_; }

  private:
    std::string_view text_;
};

/// Formats the `text()` of a class like `enum_name` as a string. The formatters that derive from it
/// are partial specialisations, so a program can still write its own formatter for one of these
/// types.
template <class Printed>
struct text_formatter : std::formatter<std::string_view> {
    template <class Context>
    auto format(const Printed& value, Context& context) const {
        return std::formatter<std::string_view>::format(value.text(), context);
    }
};

} // namespace detail

/// The name of an enumerator of any of taskwire's enumerations, such as "stale". This function is a
/// template, so that a program's own `to_string(std::error_code)` is preferred for an `errc`.
template <class = void>
std::string_view to_string(detail::enum_name value) {
    return value.text();
}

/// Prints the name of an enumerator of any of taskwire's enumerations.
/// It is inline so that the archive of taskwire::proto needs no streams.
inline std::ostream& operator<<(std::ostream& stream, detail::enum_name value) {
    return stream << value.text();
}

namespace proto {
using taskwire::to_string;
using taskwire::operator<<;
} // namespace proto

namespace spec {
using taskwire::operator<<;
} // namespace spec

} // namespace taskwire

template <taskwire::detail::named_enum Enum>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): only for the library's own types
struct std::formatter<Enum> : taskwire::detail::text_formatter<taskwire::detail::enum_name> {};
