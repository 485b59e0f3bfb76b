#include <commands/worker/runners/task_environment.hpp>

#include <commands/worker/command/variables.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/file_name.hpp>

#include <taskwire/trace_context.hpp>

#include <algorithm>
#include <format>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// Exec fails if one variable exceeds 128 KiB, or if all arguments and variables together exceed a
/// quarter of the stack limit.
constexpr std::size_t header_value_size_max = 32 * std::size_t{1024};

constexpr std::string_view header_prefix = "TASK_H_";

/// A variable name that is unique to this header. It cannot collide with an ordinary header
/// variable either, because variable_name() never produces a lower-case x.
std::string hex_variable(std::string_view header) {
    std::string name = std::format("{}0x", header_prefix);
    for (const char c : header)
        name += std::format("{:02x}", static_cast<unsigned char>(c));
    return name;
}

bool is_ascii(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

/// The text of a scalar; nothing for null, arrays and objects.
std::optional<std::string> scalar_text(const nlohmann::ordered_json& value) {
    if (value.is_string())
        return value.get<std::string>();
    if (value.is_boolean() || value.is_number())
        return value.dump();
    return std::nullopt;
}

std::string seconds_text(std::chrono::milliseconds duration) {
    const auto ms = duration.count();
    return ms % 1000 == 0 ? std::to_string(ms / 1000)
                          : std::format("{}", static_cast<double>(ms) / 1000.0);
}

class variable_list {
  public:
    void add(std::string_view name, std::string_view value) {
        if (!value.contains('\0'))
            variables_.push_back(std::format("{}={}", name, value));
    }
    void add(std::string_view name, std::uint64_t value) { add(name, std::to_string(value)); }
    template <typename Value>
    void add_if(std::string_view name, const std::optional<Value>& value) {
        if (value)
            add(name, *value);
    }
    std::vector<std::string> take() { return std::move(variables_); }

  private:
    std::vector<std::string> variables_;
};

/// A header whose value can be passed in a variable.
struct scalar_header {
    std::string_view name;
    std::string variable;
    std::string value;
};

std::vector<scalar_header> scalar_headers_of(const task_info& task) {
    std::vector<scalar_header> result;
    std::unordered_set<std::string_view> names;
    for (const auto& [name, value] : task.headers) {
        auto text = scalar_text(value);
        if (!name.empty() && text && text->size() <= header_value_size_max &&
            !text->contains('\0') && names.insert(name).second) {
            result.push_back({name, variable_name(header_prefix, name), std::move(*text)});
        }
    }
    return result;
}

void add_trace_variables(variable_list& list, const std::vector<scalar_header>& headers) {
    const auto parent = std::ranges::find(headers, trace_parent_header, &scalar_header::name);
    if (parent == headers.end() || !trace_context::parse(parent->value))
        return;
    list.add("TRACEPARENT", parent->value);
    const auto state = std::ranges::find(headers, trace_state_header, &scalar_header::name);
    if (state != headers.end())
        list.add("TRACESTATE", state->value);
}

void add_headers(variable_list& list, const task_info& task,
                 const std::function<void(std::string_view)>& warn) {
    struct claim {
        const scalar_header* first;
        bool is_shared = false;
    };
    const std::vector<scalar_header> headers = scalar_headers_of(task);
    std::unordered_map<std::string_view, claim> claims; // by variable
    bool has_warned = false;
    for (const scalar_header& each : headers) {
        const auto [found, is_first] = claims.try_emplace(each.variable, claim{&each});
        if (is_first) {
            list.add(each.variable, each.value);
            continue;
        }
        found->second.is_shared = true;
        if (warn && !std::exchange(has_warned, true)) {
            const std::string_view first = found->second.first->name;
            warn(std::format("headers '{}' and '{}' both map to ${}, which holds the first; use "
                             "${} and ${}, or $TASK_METADATA",
                             first, each.name, each.variable, hex_variable(first),
                             hex_variable(each.name)));
        }
    }
    for (const scalar_header& each : headers)
        if (!is_ascii(each.name) || claims.at(each.variable).is_shared)
            list.add(hex_variable(each.name), each.value);
    add_trace_variables(list, headers);
    const auto scheduled = std::ranges::find(headers, scheduled_at_header, &scalar_header::name);
    if (scheduled != headers.end())
        list.add("TASK_SCHEDULED_AT", scheduled->value);
}

} // namespace

std::vector<std::string> task_environment(const task_info& task,
                                          const std::function<void(std::string_view)>& warn) {
    variable_list list;
    list.add("TASK_ID", file_name_of(task.id));
    list.add("TASK_ATTEMPT", task.attempt);
    list.add_if("TASK_MAX_ATTEMPTS", task.max_attempts);
    list.add("TASK_LAST_ATTEMPT", task.is_last_attempt() ? 1 : 0);
    list.add_if("TASK_PREV_ERROR", task.previous_error);
    list.add("TASK_REDELIVERED", task.redelivered ? 1 : 0);
    list.add("TASK_QUEUE", task.queue);
    list.add("TASK_EXCHANGE", task.exchange);
    list.add("TASK_ROUTING_KEY", task.routing_key);
    list.add_if("TASK_TYPE", task.type);
    list.add_if("TASK_CONTENT_TYPE", task.content_type);
    list.add_if("TASK_CORRELATION_ID", task.correlation_id);
    list.add_if("TASK_REPLY_TO", task.reply_to);
    list.add_if("TASK_PRIORITY", task.priority);
    list.add_if("TASK_TIMESTAMP", task.timestamp_s);
    list.add("TASK_BODY_SIZE", task.body_size);
    list.add("TASK_SLOT", task.slot);
    if (task.timeout)
        list.add("TASK_TIMEOUT", seconds_text(*task.timeout));
    add_headers(list, task, warn);
    return list.take();
}

std::vector<std::string> slot_environment(std::uint64_t slot, std::string_view queue,
                                          std::chrono::milliseconds timeout) {
    variable_list list;
    list.add("TASK_SLOT", slot);
    if (!queue.empty())
        list.add("TASK_QUEUE", queue);
    if (timeout.count() > 0)
        list.add("TASK_TIMEOUT", seconds_text(timeout));
    return list.take();
}

} // namespace taskwire::tools::worker
