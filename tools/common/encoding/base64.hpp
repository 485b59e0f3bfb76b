#pragma once

#include <string>
#include <string_view>

/// Bytes as text. *Source*: RFC 4648, sections 4 and 5.
namespace taskwire::tools {

void append_base64(std::string& out, std::string_view bytes);

/// Also takes the alphabet for URLs, line breaks, and a text without its padding.
/// *Errors*: returns false if it is not base64.
bool decode_base64(std::string text, std::string& out);

} // namespace taskwire::tools
