#include <commands/failed/listing.hpp>

#include <commands/failed/selection.hpp>
#include <common/console/text_table.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_line.hpp>
#include <common/units/size.hpp>
#include <common/units/time_point.hpp>
#include <queues/broker/file_name.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <format>
#include <numeric>
#include <string_view>
#include <vector>

namespace taskwire::tools::failed {

namespace {

using json = nlohmann::ordered_json;

constexpr std::size_t column_count = 7;
constexpr std::size_t body_column = 5;
constexpr std::size_t error_column = 6;
constexpr std::size_t body_width_min = 8;
constexpr std::size_t error_width_min = 40;
constexpr std::size_t gap = 2;            // between columns
constexpr std::size_t hash_size_max = 16; // enough to tell any two hashes apart
using row = std::array<std::string, column_count>;

/// Shortens a task's id for the table. The UUIDs that taskwire generates start with a timestamp, so
/// such an id is shown by its random end (see output_tag_of), which all commands accept. A hash is
/// always cut to `size`. An id that the user has chosen is cut only if it exceeds `room`.
std::string short_id_of(const failed_task& task, std::size_t size, std::size_t room) {
    const std::string_view id = task.id;
    if (task.is_named_by_hash)
        return task.id.substr(0, std::min(size, hash_size_max));
    if (time_of_uuid_v7(id))
        return output_tag_of(id);
    while (shortened(id, size).size() < std::min(size, id.size()))
        ++size; // do not cut inside a UTF-8 character, or the id could not be pasted
    if (id.size() <= std::max(room, size + 1))
        return printable(id);
    return printable(id.substr(0, size)).append(cut_mark);
}

/// The cells of a task's row. The id's cell is left empty, because the id is later shortened to the
/// width that the other columns leave.
row cells_of(const failed_task& task) {
    const auto local = [](std::uint64_t since_1970_s) {
        return format_local_time(static_cast<std::time_t>(since_1970_s), "%F %T");
    };
    return {"",
            task.failed_at_s != 0 ? local(task.failed_at_s) : "-",
            task.attempts ? std::to_string(*task.attempts) : "-",
            task.exit_status ? std::to_string(*task.exit_status) : "-",
            format_size(task.body_size),
            task.body_start,
            printable(task.error)};
}

/// Divides `room` between the error and the body, and returns the body's width. The error has
/// priority: it gets the width that it needs, up to two thirds of the room or error_width_min,
/// whichever is more. Returns 0 if the rest is too narrow for a body.
std::size_t body_width_in(std::size_t room, std::size_t body_width, std::size_t error_width) {
    const std::size_t taken = gap + std::min(error_width, std::max(room * 2 / 3, error_width_min));
    const std::size_t rest = room - std::min(taken, room);
    return rest < std::min(body_width, body_width_min) ? 0 : std::min(body_width, rest);
}

std::string dump(const json& value) {
    return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

/// Appends one line, or an indented block, for a field. A string is printed as text that is safe
/// for a terminal, and any other value as JSON.
void append_field(std::string& out, const std::string& name, const json& value,
                  std::string_view indent) {
    const std::string text = value.is_string() ? value.get<std::string>() : dump(value);
    if (!text.contains('\n')) {
        out += std::format("{}{}: {}\n", indent, printable(name), printable(text));
        return;
    }
    out += std::format("{}{}:\n", indent, printable(name));
    std::string_view rest = text;
    while (!rest.empty()) {
        const std::size_t end = std::min(rest.find('\n'), rest.size());
        out += std::format("{}  {}\n", indent, printable(rest.substr(0, end)));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
}

} // namespace

bool render_table(const std::deque<failed_task>& tasks, std::size_t width_max, const line_sink& to,
                  std::size_t id_size_min) {
    std::vector<std::string_view> ids;
    ids.reserve(tasks.size());
    for (const failed_task& each : tasks)
        ids.emplace_back(each.id);
    const std::size_t id_size = std::max(distinct_size(std::move(ids)), id_size_min);
    const row headings{"ID", "FAILED", "TRIES", "EXIT", "SIZE", "BODY", "ERROR"};
    std::array<std::size_t, column_count> widths{};
    const auto widen = [&widths](const row& cells) {
        for (std::size_t i = 0; i < column_count; ++i)
            widths[i] = std::max(widths[i], cells[i].size());
    };
    widen(headings);
    for (const failed_task& each : tasks)
        widen(cells_of(each));
    // An id gets what the other columns leave, but at least a quarter of the line.
    const std::size_t others =
        std::accumulate(widths.begin() + 1, widths.end(), gap * error_column);
    const std::size_t id_room =
        width_max == 0 ? std::string::npos
                       : std::max(width_max / 4, width_max - std::min(others, width_max));
    for (const failed_task& each : tasks) {
        const std::string id = short_id_of(each, id_size, id_room);
        widths[0] =
            std::max(widths[0], id.size() - (id.ends_with(cut_mark) ? cut_mark.size() - 1 : 0));
    }
    std::size_t room = std::string::npos; // for the body and the error
    if (width_max != 0) {
        const std::size_t used =
            std::accumulate(widths.begin(), widths.begin() + body_column, gap * body_column);
        room = width_max - std::min(used, width_max);
        widths[body_column] = body_width_in(room, widths[body_column], widths[error_column]);
    }
    const auto write = [&](row cells) {
        std::string line =
            std::format("{:<{}}  {:<{}}  {:>{}}  {:>{}}  {:>{}}  ", cells[0], widths[0], cells[1],
                        widths[1], cells[2], widths[2], cells[3], widths[3], cells[4], widths[4]);
        std::string& error = cells[error_column];
        if (widths[body_column] != 0) {
            cut_to_width(cells[body_column], widths[body_column]);
            line += std::format("{:<{}}  ", cells[body_column], widths[body_column]);
        } else if (error.size() > room) {
            // To save space, drop the exit status from the error, because it has its own column.
            const std::string status = std::format("exit status {}: ", cells[3]);
            if (error.starts_with(status))
                error.erase(0, status.size());
        }
        line += error;
        line.erase(line.find_last_not_of(' ') + 1);
        if (width_max != 0)
            cut_to_width(line, width_max);
        return to(line + "\n");
    };
    return write(headings) && std::all_of(tasks.begin(), tasks.end(), [&](const failed_task& each) {
               row cells = cells_of(each);
               cells[0] = short_id_of(each, id_size, id_room);
               return write(std::move(cells));
           });
}

std::string render_line(const json& object) {
    return dump(object) + "\n";
}

void append_whole_task(std::string& out, const delivery& task) {
    out += dump(details_of(task));
    out.back() = ','; // replace the closing brace, so that more members can follow
    append_body_member(out, task.body());
    append_originals_member(out, task.properties());
    out += "}\n";
}

std::string render_details(const json& details) {
    std::string out;
    for (const auto& [name, value] : details.items())
        if (name != "headers" && !value.is_null())
            append_field(out, name, value, "");
    out += "headers:\n";
    for (const auto& [name, value] : details.at("headers").items())
        append_field(out, name, value, "  ");
    return out;
}

} // namespace taskwire::tools::failed
