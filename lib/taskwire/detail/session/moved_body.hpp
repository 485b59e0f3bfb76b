#pragma once

#include <string>

#include <taskwire/detail/session/outgoing.hpp>

namespace taskwire::detail {

/// The string to move away, or null if the body is to be copied. The limits on bytes count sizes,
/// so a string that is mostly spare capacity is copied.
inline std::string* string_to_keep(const offered_body& body) {
    auto* const text = body.given_string();
    return text != nullptr && text->capacity() / 2 <= text->size() ? text : nullptr;
}

} // namespace taskwire::detail
