#include <queues/browse/dead_letters.hpp>

#include <common/task_format/task_parser.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::browse {

namespace {

std::vector<death_record> deaths_in_sources(const delivery& message) {
    std::vector<death_record> deaths = deaths_of(message);
    std::erase_if(deaths, [](const death_record& each) { return is_timer_queue(each.queue); });
    return deaths;
}

std::string last_death_reason(const delivery& message) {
    const std::vector<death_record> deaths = deaths_of(message);
    return deaths.empty() ? "" : deaths.front().reason;
}

bool is_death_header(std::string_view name) {
    return name == broker_headers::death || name.starts_with(broker_headers::first_death_prefix) ||
           name.starts_with(broker_headers::last_death_prefix);
}

} // namespace

std::vector<std::string> source_queues_of(const delivery& message) {
    std::vector<std::string> queues;
    const auto add = [&queues](const std::string& queue) {
        if (std::ranges::count(queues, queue) == 0)
            queues.push_back(queue);
    };
    std::ranges::for_each(deaths_in_sources(message), add, &death_record::queue);
    std::ranges::for_each(noted_source_queues_of(message), add);
    return queues;
}

/// Uses the earliest death, but skips an expiry that was followed by another death, because that
/// expiry only delayed the message.
task_origin origin_before_death(const delivery& message) {
    std::vector<death_record> deaths = deaths_in_sources(message);
    while (deaths.size() > 1 && deaths.back().reason == "expired")
        deaths.pop_back();
    if (deaths.empty())
        return origin_of(message);
    return noted_origin_of(message).value_or(deaths.back().origin.value_or(origin_of(message)));
}

bool may_be_delayed_task(const delivery& message) {
    return last_death_reason(message) == "expired";
}

task_origin origin_when_moved(const delivery& message, const std::string& target) {
    const bool is_replayed = std::ranges::count(source_queues_of(message), target) > 0;
    return may_be_delayed_task(message) && !is_replayed ? origin_of(message)
                                                        : origin_before_death(message);
}

void save_origin(table& headers, const delivery& message) {
    if (!message.exchange().empty() || !deaths_in_sources(message).empty()) {
        const task_origin origin = origin_before_death(message);
        append_if_absent(headers, exchange_header, origin.exchange);
        append_if_absent(headers, routing_key_header, origin.routing_key);
    }
    array names;
    for (const std::string& queue : source_queues_of(message))
        names.append(queue);
    if (!names.view().empty())
        headers.erase(source_queues_header).append(source_queues_header, names);
}

bool is_foreign_dead_letter(const delivery& message) {
    return !deaths_in_sources(message).empty() && !has_task_header(message) &&
           !message.headers().find(sequence_header);
}

/// A delayed task does not keep its x-death, because a worker would apply the time in that old
/// header to the task's new delay note.
void keep_deaths(table& headers, const delivery& message, const broker_facts& facts) {
    const std::vector<death_record> deaths = deaths_of(message);
    if (!facts.ignores_published_deaths || deaths.empty() || is_timer_queue(deaths.front().queue) ||
        headers.find(due_in_header))
        return;
    for (const auto& [name, value] : message.headers())
        if (is_death_header(name))
            headers.append(name, value);
}

void drop_deaths(table& headers) {
    const table before = headers;
    for (const auto& [name, value] : before.view())
        if (is_death_header(name))
            headers.erase(name);
}

} // namespace taskwire::tools::browse
