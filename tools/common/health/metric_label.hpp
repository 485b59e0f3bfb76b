#pragma once

#include <string>

namespace taskwire::tools::health {

/// Returns the Prometheus label `name="value"`. The value must not contain control characters.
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
