#include <taskwire/detail/task_format/message_copy.hpp>

#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/message.hpp>

#include <algorithm>
#include <array>

namespace taskwire::detail::task_format {

namespace {

constexpr std::array<std::string_view, 4> dropped_prefixes{
    broker_headers::death, broker_headers::first_death_prefix, broker_headers::last_death_prefix,
    lease_header};
constexpr std::array<std::string_view, 5> dropped_names{broker_headers::delivery_count,
                                                        broker_headers::acquired_count, cc_header,
                                                        bcc_header, sequence_header};

} // namespace

bool is_dropped_from_copies(std::string_view name) {
    return std::find(dropped_names.begin(), dropped_names.end(), name) != dropped_names.end() ||
           std::any_of(dropped_prefixes.begin(), dropped_prefixes.end(),
                       [name](std::string_view prefix) { return name.starts_with(prefix); });
}

void forget_attempts(table& headers) {
    for (const std::string_view old :
         {attempt_header, crashes_header, redelivered_header, stderr_header, queue_header,
          source_queues_header, not_before_header, replied_header}) {
        headers.erase(old);
    }
}

message_copy::message_copy(const spec::basic::properties& original, std::string_view id,
                           std::string_view login)
    : properties_(original) {
    properties_.message_id = message_id_of(original).value_or(id);
    if (properties_.message_id == "")
        properties_.message_id.reset();
    properties_.delivery_mode = delivery_mode::persistent;
    if (original.user_id != login)
        properties_.user_id.reset();
    properties_.headers = {};
    for (const auto& [name, value] : original.headers.value_or(table_view{}))
        if (!is_dropped_from_copies(name))
            properties_.headers.append(name, value);
}

void message_copy::expire_after(std::optional<std::chrono::milliseconds> time) {
    properties_.expiration.reset();
    if (time)
        properties_.expiration = *time;
}

void append_if_absent(table& to, std::string_view name, const table_value& value) {
    if (!to.contains(name))
        to.append(name, value);
}

} // namespace taskwire::detail::task_format
