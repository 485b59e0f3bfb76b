#include <queues/stats/vhost_listing.hpp>

#include <common/task_format/limit_queues.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::stats {

namespace {

/// Like owner_of(), but a retry or lease queue such as `mails.retry.3` belongs to `mails` only if
/// it dead-letters to `mails`. Another application may use such a name, too.
std::string listed_owner_of(const management::queue_info& queue) {
    const std::string owner = owner_of(queue.name);
    const auto target = queue.arguments.find("x-dead-letter-routing-key");
    const bool returns_tasks = target != queue.arguments.end() && *target == owner;
    return returns_tasks || !is_timer_queue(queue.name) ? owner : "";
}

bool is_limit_queue(const std::string& name) {
    for (const bool is_rate : {false, true})
        for (const planned_queue& suffix : plan_limit_queues("", is_rate).all())
            if (name.ends_with(suffix.name()))
                return true;
    return false;
}

} // namespace

asio::awaitable<vhost_listing> vhost_listing::read(management::api& api,
                                                   std::vector<std::string> prefixes) {
    vhost_listing result;
    for (const std::string& prefix : prefixes) {
        const std::vector<std::string> exchanges = co_await api.exchanges(prefix);
        result.exchanges_.insert(exchanges.begin(), exchanges.end());
        const std::vector<management::queue_info> queues = co_await api.queues(prefix);
        for (const management::queue_info& each : queues)
            result.queues_.emplace(each.name, each);
    }
    result.prefixes_ = std::move(prefixes);
    co_return result;
}

bool vhost_listing::covers(const std::string& name) const {
    return std::ranges::any_of(prefixes_,
                               [&name](const std::string& each) { return name.starts_with(each); });
}

std::vector<management::queue_info>
vhost_listing::find(const std::vector<std::string>& names) const {
    std::vector<management::queue_info> result;
    for (const std::string& name : names)
        if (const auto found = queues_.find(name); found != queues_.end())
            result.push_back(found->second);
    return result;
}

std::set<std::string> vhost_listing::timer_queues_of(const std::string& queue) const {
    std::set<std::string> result;
    for (auto each = queues_.lower_bound(queue);
         each != queues_.end() && each->first.starts_with(queue); ++each)
        if (is_timer_queue(each->first) && listed_owner_of(each->second) == queue)
            result.insert(each->first);
    return result;
}

std::vector<std::string> vhost_listing::work_queues() const {
    std::vector<std::string> result;
    for (const auto& [name, queue] : queues_)
        if (!queue.is_exclusive && !queues_.contains(listed_owner_of(queue)) &&
            !is_reply_queue(name) && !is_limit_queue(name))
            result.push_back(name);
    return result;
}

} // namespace taskwire::tools::stats
