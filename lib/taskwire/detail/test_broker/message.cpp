#include <taskwire/detail/test_broker/message.hpp>

#include <algorithm>
#include <charconv>

#include <taskwire/detail/test_broker/refusal.hpp>

namespace taskwire::detail::test_broker {

void message::set_properties(const spec::basic::properties& published) {
    properties = message_properties{published};
    properties_size = property_flags_size + wire::measure(published).size;
}

void message::validate() const {
    for (const std::string_view header : {"CC", "BCC"})
        if (properties.headers.find(header))
            throw missing_feature{label("the header", header)};
    if (properties.expiration && !time_to_live())
        throw refusal{reply_code::precondition_failed,
                      label("invalid expiration", *properties.expiration)};
}

std::optional<milliseconds> message::time_to_live() const {
    const auto text = properties.expiration.value_or("");
    const char* const end = text.data() + text.size();
    std::int64_t count = -1;
    const bool is_number = std::from_chars(text.data(), end, count).ptr == end;
    if (!is_number || count < 0 || count > time_to_live_max.count())
        return std::nullopt;
    return milliseconds{count};
}

void message::record_death(const std::string& queue, std::string_view reason, broker_time now) {
    const auto set_summary = [&](const std::string& prefix) {
        set_header(properties, prefix + "queue", queue);
        set_header(properties, prefix + "reason", reason);
        set_header(properties, prefix + "exchange", exchange);
    };
    if (deaths_.empty())
        set_summary("x-first-death-");
    set_summary("x-last-death-");

    auto latest = std::ranges::find_if(
        deaths_, [&](const death& past) { return past.queue == queue && past.reason == reason; });
    if (latest == deaths_.end()) {
        const auto seconds = now.time_since_epoch() / std::chrono::seconds{1};
        table details{{"queue", queue},
                      {"reason", reason},
                      {"time", timestamp{static_cast<std::uint64_t>(seconds)}},
                      {"exchange", exchange},
                      {"routing-keys", array{routing_key}}};
        if (properties.expiration)
            details.append("original-expiration", *properties.expiration);
        latest = deaths_.insert(latest, death{queue, std::string{reason}, details});
    }
    ++latest->count;
    std::rotate(deaths_.begin(), latest, latest + 1);

    array history;
    for (const auto& past : deaths_)
        history.append(table{past.details}.append("count", past.count));
    set_header(properties, "x-death", history);
    properties.expiration.reset();
}

bool message::would_cycle(std::string_view queue) const {
    for (const auto& past : deaths_) {
        if (past.reason == "rejected")
            return false;
        if (past.queue == queue)
            return true;
    }
    return false;
}

} // namespace taskwire::detail::test_broker
