#include <worker/task_environment.hpp>

#include <broker/file_name.hpp>

#include <fmt/format.h>

#include <string_view>
#include <type_traits>
#include <unordered_set>

namespace taskwire::tools::worker {

namespace {

/// The kernel refuses a string over 128 KiB, and all of them together over a quarter of the stack.
constexpr std::size_t header_value_size_max = 32 * std::size_t{1024};

constexpr std::string_view header_prefix = "TASK_H_";

/// Not toupper: the locale must not decide what a variable is called.
std::string header_variable(std::string_view header) {
    std::string name(header_prefix);
    for (const char c : header) {
        if (c >= 'a' && c <= 'z') {
            name += static_cast<char>(c - 'a' + 'A');
        } else {
            const bool kept = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
            name += kept ? c : '_';
        }
    }
    return name;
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
                          : fmt::format("{}", static_cast<double>(ms) / 1000.0);
}

class variable_list {
  public:
    void add(std::string_view name, std::string_view value) {
        if (value.find('\0') == std::string_view::npos)
            variables_.push_back(fmt::format("{}={}", name, value));
    }
    template <typename Number>
        requires std::is_integral_v<Number>
    void add(std::string_view name, Number value) {
        add(name, std::string_view(std::to_string(value)));
    }
    template <typename Value>
    void add_if(std::string_view name, const std::optional<Value>& value) {
        if (value)
            add(name, *value);
    }
    std::vector<std::string> take() { return std::move(variables_); }

  private:
    std::vector<std::string> variables_;
};

} // namespace

std::vector<std::string> task_environment(const task_info& task) {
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
    // Two headers may map to one name: "a-b" and "a_b". The first wins, as in the metadata.
    std::unordered_set<std::string> seen;
    for (const auto& [header, value] : task.headers) {
        const std::string name = header_variable(header);
        const auto text = scalar_text(value);
        if (!header.empty() && text && text->size() <= header_value_size_max &&
            seen.insert(name).second) {
            list.add(name, *text);
        }
    }
    return list.take();
}

} // namespace taskwire::tools::worker
