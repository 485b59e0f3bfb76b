#include <taskwire/detail/task_format/property_builder.hpp>

#include <taskwire/detail/task_format/headers.hpp>

#include <algorithm>

namespace taskwire::detail::task_format {

namespace {

constexpr std::uint8_t delivery_mode_transient = 1;
constexpr std::uint8_t delivery_mode_persistent = 2;

/// RabbitMQ reads additional routing keys from these headers, which must be arrays.
void append_list(table& headers, std::string_view name, const std::vector<std::string>& keys) {
    array list;
    for (const std::string& key : keys)
        list.append(key);
    if (!keys.empty())
        headers.append(name, list);
}

std::optional<std::string_view> unless_empty(const std::string& text) {
    return text.empty() ? std::nullopt : std::optional<std::string_view>{text};
}

} // namespace

property_builder::property_builder(const task_properties& common) : common_(common) {
    for (const auto& [name, value] : common_.headers)
        headers_.append(name, value);
    append_list(headers_, cc_header, common_.cc);
    append_list(headers_, bcc_header, common_.bcc);
    if (common_.call_timeout)
        headers_.append(call_timeout_header, std::int64_t{common_.call_timeout->count()});
    if (common_.is_line)
        headers_.append(line_header, true);
    if (common_.ttl)
        result_.expiration = *common_.ttl;
    result_.delivery_mode = common_.transient ? delivery_mode_transient : delivery_mode_persistent;
    result_.type = unless_empty(common_.type);
    result_.content_type = unless_empty(common_.content_type);
    result_.correlation_id = unless_empty(common_.correlation_id);
    result_.reply_to = unless_empty(common_.reply_to);
    result_.app_id = unless_empty(common_.app_id);
    result_.priority = common_.priority;
}

const spec::basic::properties& property_builder::make(std::string_view id, std::uint64_t now_s,
                                                      std::string_view file,
                                                      const postponement& until) {
    result_.message_id = id;
    result_.timestamp = now_s;
    result_.headers.reset();
    if (file.empty() && !until.not_before_ms) {
        if (!headers_.empty())
            result_.headers = headers_.view();
        return result_;
    }
    own_headers_ = headers_;
    if (!file.empty())
        own_headers_.append(filename_header, file);
    if (until.not_before_ms)
        own_headers_.append(not_before_header, *until.not_before_ms);
    if (until.due_in)
        own_headers_.append(due_in_header, std::int64_t{until.due_in->count()});
    result_.headers = own_headers_.view();
    return result_;
}

const spec::basic::properties& property_builder::overlay(const spec::basic::properties& own) {
    using all = spec::basic::properties;
    overlaid_ = result_;
    for (const auto text : {&all::type, &all::content_type, &all::content_encoding,
                            &all::correlation_id, &all::reply_to, &all::app_id})
        if (own.*text)
            overlaid_.*text = own.*text;
    if (own.expiration)
        overlaid_.expiration = own.expiration;
    if (own.priority)
        overlaid_.priority = own.priority;
    if (own.timestamp)
        overlaid_.timestamp = own.timestamp;
    if (own.headers)
        overlaid_.headers = own.headers;
    if (own.headers && result_.headers) {
        overlaid_headers_ = table(*own.headers);
        own_names_.clear();
        for (const field& each : *own.headers)
            own_names_.push_back(each.name);
        std::ranges::sort(own_names_);
        for (const auto& [name, value] : *result_.headers)
            if (!std::ranges::binary_search(own_names_, name))
                overlaid_headers_.append(name, value);
        overlaid_.headers = overlaid_headers_.view();
    }
    return overlaid_;
}

std::string property_builder::describe_largest_header() const {
    const auto largest = std::max_element(
        common_.headers.begin(), common_.headers.end(),
        [](const auto& one, const auto& other) { return one.second.size() < other.second.size(); });
    if (largest == common_.headers.end())
        return {};
    return "its header '" + largest->first + "' has " + std::to_string(largest->second.size()) +
           " bytes; all headers of a task must fit into one frame, which is usually 131072 bytes";
}

} // namespace taskwire::detail::task_format
