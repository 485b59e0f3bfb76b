#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// What the placeholders in a command's arguments stand for.
struct placeholder_values {
    std::string_view body = {}; // {}, or what -I names
    std::string_view file = {}; // {file}: the path of a file with the body
    std::string_view id = {};   // {id}: see file_name_of
    std::uint64_t attempt = 1;  // {attempt}
    std::uint64_t slot = 1;     // {slot}
    /// Further placeholders with their texts; see task_fields.
    std::span<const std::pair<std::string, std::string>> fields = {};
};

/// True if `placeholder` starts at that position of `text`. `${id}` is a shell's variable instead.
bool is_placeholder_at(std::string_view text, std::size_t position, std::string_view placeholder);

/// True if it starts anywhere in `text`.
bool has_placeholder(std::string_view text, std::string_view placeholder);

/// True if an argument gets the body, or a file with it.
bool passes_body(const std::vector<std::string>& argv, std::string_view body_placeholder);

/// True if substitute() will need the path of a file.
bool wants_file(const std::vector<std::string>& argv, std::string_view body_placeholder);

/// Replaces placeholders in every argument but the first, which is the command: a task must not
/// choose what is executed. `body_placeholder` stands for the body; if it is "", nothing is
/// replaced. Other braces stay, and inserted text is not searched again. An argument must not get a
/// leading dash, unless it is a number, or follows `--` or the LINE of `sh -c`.
/// *Errors*: returns what is wrong.
std::expected<std::vector<std::string>, std::string>
substitute(const std::vector<std::string>& argv, std::string_view body_placeholder,
           const placeholder_values& values);

/// One of the placeholders in `argv` that differ from task to task, if there is any.
std::optional<std::string_view> find_task_placeholder(const std::vector<std::string>& argv,
                                                      std::string_view body_placeholder);

/// True for a program, such as `env` or `sudo`, that runs the command after its options.
bool names_wrapper(std::string_view word);

} // namespace taskwire::tools::worker
