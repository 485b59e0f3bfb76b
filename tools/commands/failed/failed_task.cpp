#include <commands/failed/failed_task.hpp>

#include <common/encoding/table_json.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_line.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/task_format/task_selection.hpp>
#include <common/units/time_point.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <ctime>
#include <string_view>
#include <utility>

namespace taskwire::tools::failed {

namespace {

using json = nlohmann::ordered_json;

std::string utc(std::uint64_t since_1970_s) {
    return format_utc_time(static_cast<std::time_t>(since_1970_s));
}

void add_properties(json& to, const spec::basic::properties& properties) {
    const auto add = [&to](const char* name, const auto& value) {
        if (value)
            to[name] = *value;
    };
    visit_shown_properties(properties, add);
    add("timestamp", properties.timestamp);
    if (properties.timestamp && *properties.timestamp <= date_max_s)
        to["sent_at"] = utc(*properties.timestamp);
}

std::string start_of(std::string_view body) {
    std::string text(shortened(body, body_start_size_max));
    std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
    text.erase(text.find_last_not_of(' ') + 1);
    return printable(text);
}

} // namespace

failed_task describe(const delivery& task) {
    failed_task result;
    result.id = task_id_of(task);
    result.is_named_by_hash = !message_id_of(task.properties());
    result.body_size = task.body().size();
    result.body_start = start_of(task.body());
    failure_record failure = failure_of(task);
    result.error = std::move(failure.error);
    result.failed_at_s = failure.failed_at_s;
    result.attempts = failure.attempts;
    result.exit_status = failure.exit_status;
    return result;
}

json to_json(const failed_task& task) {
    json object = json::object();
    object["id"] = task.id;
    object["failed_at"] = task.failed_at_s != 0 ? json(utc(task.failed_at_s)) : json(nullptr);
    object["attempts"] = task.attempts ? json(*task.attempts) : json(nullptr);
    object["exit"] = task.exit_status ? json(*task.exit_status) : json(nullptr);
    object["error"] = task.error;
    object["body_size"] = task.body_size;
    return object;
}

json details_of(const delivery& task) {
    const auto properties = task.properties();
    json object = to_json(describe(task));
    add_properties(object, properties);
    json headers = tools::to_json(properties.headers.value_or(table_view{}));
    for (const std::string_view ours : {sequence_header, seen_by_header})
        headers.erase(std::string(ours));
    object["headers"] = std::move(headers);
    return object;
}

} // namespace taskwire::tools::failed
