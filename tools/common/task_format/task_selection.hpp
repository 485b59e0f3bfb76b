#pragma once

#include <taskwire/message.hpp>

#include <nlohmann/json.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// The message id. A task without one is named by the SHA-256 of its body.
std::string task_id_of(const delivery& task);

/// True if `text` contains `pattern`. `*` stands for any bytes, a leading `^` for the start of the
/// text, and a trailing `$` for its end or its final newline. A backslash makes these three
/// characters literal. Matching never backtracks, so it is safe for patterns from other clients.
bool contains_pattern(std::string_view text, std::string_view pattern);

/// Selects the tasks that a command acts on. A task must meet every condition that is set.
struct task_selection {
    using name_set = std::set<std::string, std::less<>>;

    static constexpr std::size_t pattern_size_max = 1'000;
    static constexpr std::size_t header_count_max = 100;

    /// A task must have one of these ids. An empty set selects nothing.
    std::optional<name_set> ids = {};
    /// A task must have all of these headers. Values that are not strings are compared as JSON.
    std::map<std::string, std::string> headers = {};
    /// A task's reply_to must be one of these queues.
    name_set reply_queues = {};
    std::string body_pattern = {};

    bool has_filters() const {
        return !headers.empty() || !reply_queues.empty() || !body_pattern.empty();
    }
    bool is_everything() const { return !ids && !has_filters(); }

    bool matches(const delivery& task) const;
    /// Returns the member of `ids` that names this id, or null. The member can be the id itself or
    /// its printable form. For a UUID of version 7 it can also be the last eight digits, with which
    /// a worker tags the task's output.
    const std::string* find_id(std::string_view id) const;

    bool operator==(const task_selection&) const = default;
};

/// The form in which a selection is sent to workers. All texts must be UTF-8.
nlohmann::ordered_json to_json(const task_selection& selection);

/// Returns nothing if the selection is malformed, too large, or has an unknown condition. Ignoring
/// a condition would select too many tasks.
std::optional<task_selection> parse_selection(const nlohmann::ordered_json& object);

} // namespace taskwire::tools
