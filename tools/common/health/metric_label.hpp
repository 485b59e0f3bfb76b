#pragma once

#include <string>

namespace taskwire::tools::health {

/// `name="value"`, for a value without control characters.
inline std::string format_label(const std::string& name, const std::string& value) {
    std::string label = name + "=\"";
    for (const char each : value) {
        if (each == '"' || each == '\\')
            label += '\\';
        label += each;
    }
    return label + '"';
}

} // namespace taskwire::tools::health
