#pragma once

#include <string>
#include <system_error>

namespace taskwire::detail {

/// Why there is no stream to the server: a code and further details.
struct [[nodiscard]] diagnosis {
    std::error_code code;
    std::string text;
    bool is_final = false; ///< no other address or host is tried

    explicit operator bool() const { return static_cast<bool>(code); }
};

} // namespace taskwire::detail
