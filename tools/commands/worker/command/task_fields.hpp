#pragma once

#include <commands/worker/command/field_use.hpp>

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// --fields: the members of a task's JSON body, for a command's arguments and environment.
namespace taskwire::tools::worker {

struct task_fields {
    /// Each placeholder in the command, such as "{.a.b}", with its text.
    std::vector<std::pair<std::string, std::string>> placeholders;
    std::vector<std::string> variables; // NAME=value
};

/// Reads the fields of `body` for the placeholders in `command` and for its variables. Each
/// top-level field gets a variable; a nested field gets one only if `command` mentions that
/// variable. A field is required if `command` uses it as a placeholder, or as a variable without a
/// default. A string gives its text, null counts as missing, and all other values stay JSON, as
/// they are written. `warn` is called for each field that cannot get a variable.
/// *Errors*: returns an error message.
std::expected<task_fields, std::string>
read_fields(std::string_view body, const std::vector<std::string>& command, const field_use& use,
            const std::function<void(const std::string&)>& warn);

/// Adds the fields' variables to `environment`. First removes any inherited field variables, which
/// are present if the worker was started by another task's command.
void set_field_variables(const task_fields& fields, std::vector<std::string>& environment);

/// The variables in `$TASK_FIELD_A` and `${TASK_FIELD_A}`, but not in `${TASK_FIELD_A:-default}`.
std::vector<std::string_view> find_required_variables(std::string_view text);

/// `first name` gives TASK_FIELD_FIRST_NAME, and `tags[0].id` gives TASK_FIELD_TAGS_0_ID.
std::string field_variable(std::string_view path);

} // namespace taskwire::tools::worker
