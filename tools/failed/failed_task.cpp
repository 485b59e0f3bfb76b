#include <failed/failed_task.hpp>

#include <broker/message_copy.hpp>
#include <broker/message_id.hpp>
#include <broker/table_json.hpp>
#include <broker/task_line.hpp>
#include <failed/run_marks.hpp>

#include <taskwire/printable.hpp>

#include <fmt/chrono.h>

#include <algorithm>
#include <ctime>
#include <string_view>

namespace taskwire::tools::failed {

namespace {

using json = nlohmann::ordered_json;

/// The end of the year 9999. Some senders count nanoseconds, which gives no date.
constexpr std::uint64_t date_max_s = 253'402'300'799;

std::string text_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return std::string(found ? found->as_string().value_or("") : "");
}

std::optional<std::int64_t> integer_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return found ? found->as_integer() : std::nullopt;
}

std::uint64_t time_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    const auto time = found ? found->as_timestamp() : std::nullopt;
    return time && time->seconds <= date_max_s ? time->seconds : 0;
}

/// The last time that a broker gave the message up: it lists that first.
std::optional<table_view> last_death(table_view headers) {
    const auto found = headers.find("x-death");
    const auto deaths = found ? found->as_array() : std::nullopt;
    if (!deaths || deaths->empty())
        return std::nullopt;
    return (*deaths->begin()).as_table();
}

std::string utc(std::uint64_t since_1970_s) {
    return fmt::format("{:%FT%TZ}", fmt::gmtime(static_cast<std::time_t>(since_1970_s)));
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
    constexpr std::size_t continuation_size_max = 3; // of a UTF-8 character
    std::size_t size = std::min(body.size(), body_start_size_max);
    const auto is_inside_character = [&] {
        return size < body.size() && (static_cast<unsigned char>(body[size]) & 0xC0U) == 0x80U;
    };
    for (std::size_t i = 0; i < continuation_size_max && is_inside_character(); ++i)
        --size;
    std::string text(body.substr(0, size));
    std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
    text.erase(text.find_last_not_of(' ') + 1);
    return printable(text);
}

} // namespace

failed_task describe(const delivery& task) {
    const auto properties = task.properties();
    const table_view headers = properties.headers.value_or(table_view{});
    failed_task result;
    result.id = message_id_of(properties).value_or("");
    if (result.id.empty())
        result.id = sha256_hex(task.body());
    result.body_size = task.body().size();
    result.body_start = start_of(task.body());
    if (const auto attempts = integer_in(headers, "task-attempt"))
        result.attempts = static_cast<std::uint64_t>(*attempts);
    if (const auto status = integer_in(headers, "task-exit"))
        result.exit_status = static_cast<int>(*status);
    result.error = text_in(headers, "task-error");
    result.failed_at_s = time_in(headers, "task-failed-at");
    if (result.failed_at_s == 0)
        result.failed_at_s = time_in(headers, "task-first-failed-at");
    const auto death = result.error.empty() ? last_death(headers) : std::nullopt;
    if (death) {
        result.error = fmt::format("the broker gave it up in '{}': {}", text_in(*death, "queue"),
                                   text_in(*death, "reason"));
        result.failed_at_s = time_in(*death, "time");
    }
    return result;
}

std::string source_queue_of(const delivery& task) {
    return text_in(task.headers(), "task-queue");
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
    for (const std::string_view ours : {sequence_header, marks_header})
        headers.erase(std::string(ours));
    object["headers"] = std::move(headers);
    return object;
}

} // namespace taskwire::tools::failed
