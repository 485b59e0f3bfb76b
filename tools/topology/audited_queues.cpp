#include <topology/audited_queues.hpp>

#include <broker/related_queues.hpp>
#include <encoding/table_json.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace taskwire::tools::topology {

namespace {

/// The role and the label of a queue, if it belongs to that work queue.
std::optional<std::pair<queue_role, std::string>> classify(const management::queue_info& queue,
                                                           const work_queue_names& owner,
                                                           const std::string& limit_name) {
    const std::string& name = queue.name;
    if (name == owner.work)
        return {{queue_role::work, name}};
    if (name == owner.failed)
        return {{queue_role::failed, name}};
    if (is_lease_of(owner.work, name))
        return {{queue_role::lease, owner.work + ".lease.*"}};
    if (is_timer_queue(name) && owner_of(name) == owner.work)
        return {{queue_role::retry, owner.work + ".retry.*"}};
    if (name.starts_with(owner.work + ".reply.") && is_reply_queue(name))
        return {{queue_role::reply, owner.work + ".reply.*"}};
    if (name == schedule_queue_of(owner.work) &&
        queue.arguments.contains("x-single-active-consumer"))
        return {{queue_role::schedule, name}};
    if (name == (limit_name.empty() ? owner.work : limit_name) + ".shared-rate.starts")
        return {{queue_role::starts, name}};
    return std::nullopt;
}

} // namespace

management::queue_info as_listed(const planned_queue& queue) {
    const nlohmann::json arguments = to_json(queue.arguments().view());
    return {queue.name(), arguments.value("x-queue-type", "classic"), arguments};
}

std::vector<audited_queue> audited_queues(const topology_options& options,
                                          std::vector<management::queue_info> listed,
                                          std::vector<planned_queue> planned) {
    const std::string example_id = "0a1b2c3d-4e5f-4a6b-8c7d-8e9f0a1b2c3d";
    constexpr std::chrono::minutes example_lease_time{10};
    for (const work_queue_names& each : options.queues) {
        if (each.work.size() <= work_queue_name_size_max())
            planned.push_back(plan_lease(each.work, example_id, example_lease_time));
        planned.push_back(plan_reply_queue(each.work, example_id));
    }
    for (const planned_queue& each : planned)
        if (std::ranges::count(listed, each.name(), &management::queue_info::name) == 0)
            listed.push_back(as_listed(each));
    std::vector<audited_queue> result;
    for (const work_queue_names& owner : options.queues)
        for (const management::queue_info& each : listed)
            if (const auto kind = classify(each, owner, options.limit_name))
                result.push_back({each, kind->first, kind->second, owner.failed});
    std::ranges::sort(result, {},
                      [](const audited_queue& each) { return std::tie(each.role, each.label); });
    return result;
}

} // namespace taskwire::tools::topology
