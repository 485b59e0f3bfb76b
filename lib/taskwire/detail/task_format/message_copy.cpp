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
    : scalars_(original) {
    texts_.content_type = original.content_type.value_or("");
    texts_.content_encoding = original.content_encoding.value_or("");
    texts_.correlation_id = original.correlation_id.value_or("");
    texts_.reply_to = original.reply_to.value_or("");
    texts_.expiration = original.expiration.value_or("");
    texts_.message_id = message_id_of(original).value_or(id);
    texts_.type = original.type.value_or("");
    texts_.user_id = original.user_id.value_or("");
    texts_.app_id = original.app_id.value_or("");
    scalars_.message_id = id;
    if (texts_.message_id.empty())
        scalars_.message_id.reset();
    scalars_.delivery_mode = delivery_mode::persistent;
    if (original.user_id != login)
        scalars_.user_id.reset();
    for (const auto& [name, value] : original.headers.value_or(table_view{}))
        if (!is_dropped_from_copies(name))
            headers_.append(name, value);
}

void message_copy::expire_after(std::optional<std::chrono::milliseconds> time) {
    scalars_.expiration.reset();
    if (time) {
        scalars_.expiration.emplace();
        texts_.expiration = std::to_string(time->count());
    }
}

spec::basic::properties message_copy::properties() const {
    spec::basic::properties result = scalars_;
    const auto look = [](std::optional<text_view>& field, const std::string& text) {
        if (field)
            field = text;
    };
    look(result.content_type, texts_.content_type);
    look(result.content_encoding, texts_.content_encoding);
    look(result.correlation_id, texts_.correlation_id);
    look(result.reply_to, texts_.reply_to);
    look(result.expiration, texts_.expiration);
    look(result.message_id, texts_.message_id);
    look(result.type, texts_.type);
    look(result.user_id, texts_.user_id);
    look(result.app_id, texts_.app_id);
    result.headers = headers_.view();
    return result;
}

void append_if_absent(table& to, std::string_view name, const table_value& value) {
    if (!to.find(name))
        to.append(name, value);
}

} // namespace taskwire::detail::task_format
