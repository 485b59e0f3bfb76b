#pragma once

#include <string>
#include <string_view>
#include <vector>

/// The names of the environment variables that come from a task.
namespace taskwire::tools::worker {

inline constexpr std::string_view task_prefix = "TASK_";
inline constexpr std::string_view field_prefix = "TASK_FIELD_";
inline constexpr std::string_view name_characters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

/// `prefix`, then `text` in upper case, with _ for all but letters and digits.
std::string variable_name(std::string_view prefix, std::string_view text);

/// Each name in `text` that starts with `prefix`, as a view into `text`.
std::vector<std::string_view> find_variables(std::string_view text, std::string_view prefix);

/// The entries of `environment` that `text` names and that come from the task, in the order of the
/// text and without immediate repetitions.
std::vector<std::string_view> find_named_variables(std::string_view text,
                                                   const std::vector<std::string>& environment);

} // namespace taskwire::tools::worker
