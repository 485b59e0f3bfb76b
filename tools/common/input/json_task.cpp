#include <common/input/json_task.hpp>

#include <common/cli/nearest_name.hpp>
#include <common/cli/option_value.hpp>
#include <common/encoding/base64.hpp>
#include <common/encoding/text.hpp>
#include <common/input/original_values.hpp>
#include <common/input/task_times.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_line.hpp>
#include <common/units/duration.hpp>

#include <algorithm>
#include <charconv>
#include <format>
#include <limits>
#include <utility>

namespace taskwire::tools {

namespace {

enum class field_use { body, text, headers, priority, timestamp, expiration, start, key, none };

struct known_field {
    std::string_view name;
    field_use use = field_use::none;
    optional_property<shared_string> spec::basic::properties::* property = nullptr;
};

constexpr known_field known_fields[] = {
    {"body", field_use::body},
    {"body_base64", field_use::body},
    {"id", field_use::text, &spec::basic::properties::message_id},
    {"type", field_use::text, &spec::basic::properties::type},
    {"content_type", field_use::text, &spec::basic::properties::content_type},
    {"content_encoding", field_use::text, &spec::basic::properties::content_encoding},
    {"correlation_id", field_use::text, &spec::basic::properties::correlation_id},
    {"reply_to", field_use::text, &spec::basic::properties::reply_to},
    {"app_id", field_use::text, &spec::basic::properties::app_id},
    {"headers", field_use::headers},
    {"priority", field_use::priority},
    {"timestamp", field_use::timestamp},
    {"ttl", field_use::expiration},
    {"expiration", field_use::expiration},
    {"delay", field_use::start},
    {"at", field_use::start},
    {"routing_key", field_use::key},
    {"delivery"}, // see restore_originals()
    // Fields about a task's history, which taskwire's own JSON output contains. They are ignored.
    {"user_id"},
    {"sent_at"},
    {"failed_at"},
    {"attempts"},
    {"exit"},
    {"error"},
    {"body_size"}};

constexpr std::size_t shown_name_size_max = 60;

/// The limit if the broker decides. RabbitMQ's default is 128 KiB.
constexpr std::size_t frame_max_assumed = std::size_t{4} << 20U;

std::string describe_unknown(std::string_view name) {
    std::vector<std::string> names;
    for (const known_field& each : known_fields)
        if (each.use != field_use::none)
            names.emplace_back(each.name);
    const std::string meant = nearest_name(name.substr(0, shown_name_size_max), names);
    return meant.empty() ? R"(no such field; a task's data belong into "body")"
                         : std::format(R"(no such field; did you mean "{}"?)", meant);
}

/// Checks that the member is a short string or a number, and stores a number's digits in `text`. A
/// final ".0" is removed, because data frames write 3.0 for 3 in a column that has gaps.
std::expected<void, std::string> make_short_text(json_member& member) {
    if (member.is_number())
        member.text =
            member.source.substr(0, member.source.size() - (member.source.ends_with(".0") ? 2 : 0));
    else if (!member.is_string())
        return std::unexpected("must be a string or a number");
    if (member.text.size() > short_string_size_max)
        return std::unexpected(
            std::format("must not be longer than {} bytes", short_string_size_max));
    return {};
}

template <class Number>
std::expected<Number, std::string> read_whole(std::string_view text,
                                              Number max = std::numeric_limits<Number>::max()) {
    Number value = 0;
    const auto [stop, fault] = std::from_chars(text.begin(), text.end(), value);
    if (fault != std::errc{} || stop != text.end() || value > max)
        return std::unexpected(std::format("must be a whole number from 0 to {}", max));
    return value;
}

template <class Value>
std::expected<void, std::string> set_field(std::optional<Value>& field,
                                           const std::expected<Value, std::string>& result) {
    return result.transform([&field](Value value) { field = value; });
}

} // namespace

json_task_reader::json_task_reader(task_defaults defaults, std::uint32_t frame_max)
    : defaults_(std::move(defaults)), frame_max_(frame_max != 0 ? frame_max : frame_max_assumed) {}

std::optional<line_fault> json_task_reader::read(std::string_view line) {
    std::optional<line_fault> fault = read_line(line);
    if (fault && !fault->is_too_large) {
        fault->is_record =
            trimmed(line).starts_with('[') ||
            (!split_fields(line, object_) && object_.find("body") == nullptr &&
             object_.find("body_base64") == nullptr && object_.find("body_size") == nullptr) ||
            trimmed(line) == "{";
    }
    return fault;
}

std::optional<line_fault> json_task_reader::read_line(std::string_view line) {
    if (own_.has_any)
        own_ = {};
    has_body_ = false;
    if (auto fault = split_object(line, frame_max_, object_))
        return fault;
    if (const json_member* const delivery = object_.find("delivery"))
        if (const auto result = restore_originals(*delivery); !result)
            return line_fault{delivery->at, std::format(R"("delivery": {})", result.error())};
    for (json_member& each : object_.members) {
        const bool is_first = object_.find(each.name) == &each;
        if (const auto result = is_first ? read_member(each) : std::unexpected("is given twice");
            !result)
            return line_fault{each.at,
                              std::format(R"("{}": {})", each.name.substr(0, shown_name_size_max),
                                          result.error())};
    }
    return check_whole();
}

/// Everything else in "delivery" is ignored, whatever its form.
std::expected<void, std::string> json_task_reader::restore_originals(const json_member& delivery) {
    if (!delivery.is_object() || split_object(delivery.source, frame_max_, delivery_))
        return {};
    for (const json_member& original : delivery_.members) {
        if (!original.name.ends_with(original_suffix) || original.source == "null")
            continue;
        const auto name = original.name.substr(0, original.name.size() - original_suffix.size());
        if (json_member* const member = object_.find(name))
            if (const auto result = restore_original(*member, original); !result)
                return std::unexpected(std::format(
                    R"("{}" {})", original.name.substr(0, shown_name_size_max), result.error()));
    }
    return {};
}

std::expected<void, std::string> json_task_reader::restore_original(json_member& member,
                                                                    const json_member& original) {
    std::string bytes;
    if (!original.is_string() || !decode_base64(std::string(original.text), bytes))
        return std::unexpected("must be a string in base64");
    if (bytes.size() > frame_max_)
        return std::unexpected(std::format("must fit into one frame of {} bytes", frame_max_));
    if (member.name != "headers") {
        if (member.is_string() && member.text == printed_text(bytes))
            member.text = object_.keep(bytes);
        return {};
    }
    table_view fields;
    if (table_view::parse(bytes, table_depth_max_default, fields))
        return std::unexpected("must be an AMQP field table");
    member.fields = object_.keep(restore_fields(member.fields, fields).view());
    return {};
}

std::expected<void, std::string> json_task_reader::read_member(json_member& member) {
    const auto* const known = std::ranges::find(known_fields, member.name, &known_field::name);
    if (known == std::end(known_fields))
        return std::unexpected(describe_unknown(member.name));
    if (known->use == field_use::none || member.source == "null")
        return {};
    if (known->use != field_use::body && known->use != field_use::headers)
        if (auto result = make_short_text(member); !result)
            return result;
    own_.has_any = own_.has_any || known->use != field_use::body;
    switch (known->use) {
    case field_use::body:
        return read_body(member);
    case field_use::headers:
        return read_headers(member);
    case field_use::priority:
        return set_field(own_.properties.priority, read_whole<std::uint8_t>(member.text));
    case field_use::timestamp:
        return set_field(own_.properties.timestamp, read_whole<std::uint64_t>(member.text));
    case field_use::expiration:
        return read_expiration(member);
    case field_use::start:
        return read_start(member);
    case field_use::key:
        return read_routing_key(member);
    case field_use::text:
        own_.properties.*known->property = member.text;
        break;
    case field_use::none:
        break;
    }
    return {};
}

std::expected<void, std::string> json_task_reader::read_body(const json_member& member) {
    if (std::exchange(has_body_, true))
        return std::unexpected(R"(give either "body" or "body_base64")");
    if (member.name == "body")
        body_ = member.is_string() ? member.text : member.source;
    else if (member.is_string() && decode_base64(std::string(member.text), decoded_))
        body_ = decoded_;
    else
        return std::unexpected("must be a string in base64");
    return {};
}

/// A task that is published again starts with its first attempt, as after `failed retry`.
std::expected<void, std::string> json_task_reader::read_headers(const json_member& member) {
    if (!member.is_object())
        return std::unexpected(R"(must be an object, such as {"name":"value"})");
    table kept;
    for (const auto& [name, value] : member.fields) {
        if (name == cc_header || name == bcc_header)
            return std::unexpected("CC and BCC route a task to further queues; use --cc or --bcc");
        // The timeout header belongs to an earlier caller, so it is dropped too.
        if (!is_dropped_from_copies(name) && name != call_timeout_header)
            kept.append(name, value);
    }
    forget_attempts(kept);
    own_.properties.headers = object_.keep(kept.view());
    return {};
}

std::expected<void, std::string> json_task_reader::read_expiration(json_member& member) {
    if (own_.properties.expiration)
        return std::unexpected(R"(give either "ttl" or "expiration")");
    timed_at_ = member.at;
    if (member.name == "ttl") {
        const auto time = parse_ttl(member.text);
        if (!time)
            return std::unexpected(time.error());
        member.text = object_.keep(std::to_string(time->count()));
    } else {
        const auto time_ms = read_whole(member.text, std::uint64_t{duration_max.count()});
        if (!time_ms)
            return std::unexpected(time_ms.error());
        member.text = object_.keep(std::to_string(*time_ms));
    }
    own_.properties.expiration = member.text;
    return {};
}

std::expected<void, std::string> json_task_reader::read_start(const json_member& member) {
    if (own_.start.is_given())
        return std::unexpected(R"(give either "delay" or "at")");
    timed_at_ = member.at;
    return member.name == "delay" ? set_field(own_.start.delay, parse_duration(member.text))
                                  : set_field(own_.start.at, parse_begin(std::string(member.text)));
}

std::expected<void, std::string> json_task_reader::read_routing_key(const json_member& member) {
    if (!defaults_.exchange)
        return std::unexpected("needs --exchange; with --exchange '' it names a queue");
    own_.routing_key = member.text;
    if (std::string fault = member.text.empty() ? "" : fault_of_name(member.text); !fault.empty())
        return std::unexpected(std::move(fault));
    return {};
}

std::optional<line_fault> json_task_reader::check_whole() const {
    if (!has_body_) {
        const bool is_listed =
            std::ranges::count(object_.members, "body_size", &json_member::name) > 0;
        return line_fault{0, is_listed ? R"("body" is missing; `ls --json --body` prints it)"
                                       : R"("body" or "body_base64" is missing)"};
    }
    if (!own_.start.is_given() && !defaults_.start.is_given())
        return std::nullopt;
    if (own_.properties.expiration)
        return line_fault{
            timed_at_,
            "a delay and a ttl cannot be combined, because a delayed task loses its ttl"};
    if (std::string fault = fault_of_delay(defaults_, "a delay"); !fault.empty())
        return line_fault{timed_at_, std::move(fault)};
    return std::nullopt;
}

} // namespace taskwire::tools
