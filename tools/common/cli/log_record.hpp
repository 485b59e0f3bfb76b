#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools {

/// A line of --log-format json.
class log_record {
  public:
    log_record(std::string_view level, std::string_view event);

    /// Adds a field, unless `value` is empty.
    log_record& text(const char* name, std::string_view value) {
        if (!value.empty())
            fields_[name] = value;
        return *this;
    }
    log_record& number(const char* name, auto value, bool is_known) {
        if (is_known)
            fields_[name] = value;
        return *this;
    }
    /// The line is pure ASCII, so it cannot contain control sequences for a terminal.
    std::string line() const {
        return fields_.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace) + "\n";
    }

  private:
    nlohmann::ordered_json fields_;
};

/// Formats a message that concerns no task as a JSON line. Usable as a reporter::formatter.
std::string message_json(std::string_view level, std::string_view text, std::string_view remedy);

} // namespace taskwire::tools
