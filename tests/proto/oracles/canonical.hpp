#pragma once

#include <string>
#include <string_view>

#include <taskwire/spec.gen.hpp>

/// Values as complete text: a judge that reads our bytes must print the same.
///
/// Every field is there with its name, zeros included; numbers are numbers, not bytes. The text of
/// support/print.hpp is for readers of tests, and leaves out zeros.
namespace taskwire::test {

/// "5:hello"; unprintable bytes as \xhh.
std::string canonical(std::string_view text);

/// "{4:name=I:5;4:list=A:[t:1;V;];}". Floats are the bits of a double. The unscaled part of a
/// decimal is printed without its sign: both judges read it so; see quirks.
std::string canonical(table_view fields);
std::string canonical(const field_value& value);

/// " content_type=4:text delivery_mode=2": only present ones.
std::string canonical(const spec::basic::properties& properties);

/// "basic.ack delivery_tag=1 multiple=0"
std::string canonical(const spec::any_method& method);

} // namespace taskwire::test
