#pragma once

#include <commands/failed/failed_task.hpp>

#include <nlohmann/json.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <string>

/// The output of `ls` and `show`, as pure functions from tasks to text.
namespace taskwire::tools::failed {

/// Takes some lines; returns false if no more are wanted.
using line_sink = std::function<bool(const std::string& lines)>;

/// A line for each task, below a line of headings. Ids are cut to the size at which they differ,
/// and lines to `width_max` columns; 0: not at all. The body is left out where it would crowd out
/// the error. Returns false if `to` has done so.
bool render_table(const std::deque<failed_task>& tasks, std::size_t width_max, const line_sink& to,
                  std::size_t id_size_min = 0);

/// An object in one line.
std::string render_line(const nlohmann::ordered_json& object);

/// What details_of() gives, for people: one field a line, longer texts below their names.
std::string render_details(const nlohmann::ordered_json& details);

/// A line with details_of() and the body, which `taskwire producer --jsonl` reads.
void append_whole_task(std::string& out, const delivery& task);

} // namespace taskwire::tools::failed
