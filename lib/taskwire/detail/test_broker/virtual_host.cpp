#include <taskwire/detail/test_broker/virtual_host.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/test_broker/refusal.hpp>

namespace taskwire::detail::test_broker {
namespace {

refusal locked(std::string_view name) {
    return {reply_code::resource_locked,
            label("cannot obtain exclusive access to locked queue", name)};
}

} // namespace

void virtual_host::open(std::string_view name) {
    if (name_ && name != *name_)
        throw missing_feature{label("a second virtual host:", name) + label(" after", *name_)};
    name_ = name;
    exchanges.location = label(" in vhost", name);
}

table virtual_host::without_ignored(table_view arguments) const {
    table rest{arguments};
    for (const auto& name : ignored_arguments_)
        rest.erase(name);
    return rest;
}

void virtual_host::declare(spec::exchange::declare method) {
    const auto arguments = without_ignored(method.arguments);
    method.arguments = arguments;
    exchanges.declare(method);
}

queue& virtual_host::declare(spec::queue::declare method, const link* client) {
    const auto arguments = without_ignored(method.arguments);
    method.arguments = arguments;
    if (!method.passive) {
        require_unreserved("queue name", method.queue);
        if (!queues_.contains(method.queue))
            return create(method, client);
    }
    queue& existing = access(method.queue, client);
    if (!method.passive) {
        if (method.exclusive != (existing.owner != nullptr))
            throw locked(method.queue);
        existing.settings.require_same(method);
    }
    existing.last_used = now_;
    return existing;
}

queue& virtual_host::create(const spec::queue::declare& method, const link* client) {
    const auto name = method.queue.empty() ? unique_name("amq.gen-") : std::string{method.queue};
    if (!method.durable && !method.exclusive && !permits_transient_queues_)
        throw refusal{reply_code::internal_error,
                      "Feature `transient_nonexcl_queues` is deprecated, and RabbitMQ 4.3 refuses "
                      "it. Make " +
                          label("queue", name) +
                          " durable or exclusive, or call broker.permit_transient_queues()"};
    return add(name, method, client);
}

queue& virtual_host::add(const std::string& name, const spec::queue::declare& method,
                         const link* client) {
    auto created = std::make_shared<queue>(name, method, client);
    created->last_used = now_;
    return *queues_.emplace(name, std::move(created)).first->second;
}

queue& virtual_host::find(std::string_view name) const {
    const auto found = queues_.find(name);
    if (found == queues_.end())
        throw refusal{reply_code::not_found, label("no queue", name) + location()};
    return *found->second;
}

queue& virtual_host::access(std::string_view name, const link* client) const {
    queue& found = find(name);
    if (found.owner != nullptr && found.owner != client)
        throw locked(name);
    return found;
}

std::size_t virtual_host::remove(const spec::queue::delete_& method, const link* client) {
    if (!queues_.contains(method.queue))
        return 0;
    const queue& target = access(method.queue, client);
    const auto count = target.ready().size();
    if (target.settings.is_quorum() && (method.if_unused || method.if_empty))
        throw missing_feature{"if_unused and if_empty for quorum queues"};
    if (method.if_unused && !target.consumers.empty())
        throw refusal{reply_code::precondition_failed, label("queue", target.name) + " in use"};
    if (method.if_empty && count != 0)
        throw refusal{reply_code::precondition_failed, label("queue", target.name) + " not empty"};
    remove_queues([&](const queue& candidate) { return candidate.name == method.queue; });
    return count;
}

void virtual_host::remove_queues(const std::function<bool(const queue&)>& condition) {
    std::erase_if(queues_, [&](const auto& entry) {
        if (!condition(*entry.second))
            return false;
        entry.second->consumers.cancel_all();
        exchanges.remove_bindings_to(destination::of_queue(entry.first));
        return true;
    });
}

void virtual_host::remove_transient() {
    remove_queues([](const queue& candidate) { return !candidate.settings.is_durable; });
    exchanges.remove_transient();
    for (const auto& [name, survivor] : queues_)
        survivor->remove_transient_messages();
}

publish_result virtual_host::publish(const message& item) {
    exchanges.require_publishable(item.exchange);
    item.validate();
    return route(item);
}

void virtual_host::dispatch() {
    remove_queues([&](const queue& candidate) { return candidate.is_abandoned(now_); });
    // A queue delivers each dead letter, if it can, before it gets the next one.
    for (;;) {
        for (const auto& [name, source] : queues_)
            source->dispatch(now_);
        const auto next = std::ranges::find_if(
            queues_, [](const auto& entry) { return !entry.second->dead_letters.empty(); });
        if (next == queues_.end())
            return;
        queue& source = *next->second;
        route_dead_letter(source, std::move(source.dead_letters.front()));
        source.dead_letters.pop_front();
    }
}

/// Stops at each deadline, because an expired message can expire again in its next queue.
void virtual_host::advance_time(milliseconds time) {
    const auto end = now_ + time;
    while (now_ < end) {
        now_ = end;
        for (const auto& [name, source] : queues_)
            now_ = std::min(now_, source->next_deadline());
        dispatch();
    }
}

std::string virtual_host::unique_name(std::string_view prefix) {
    return std::string{prefix} + std::to_string(++name_count_);
}

publish_result virtual_host::route(const message& item) {
    auto result = publish_result::unroutable;
    for (const auto& name : exchanges.route(item)) {
        if (!queues_.contains(name) || item.would_cycle(name))
            continue;
        if (!find(name).push(item, now_))
            result = publish_result::rejected;
        else if (result == publish_result::unroutable)
            result = publish_result::accepted;
    }
    return result;
}

void virtual_host::route_dead_letter(const queue& source, dead_letter letter) {
    const auto& exchange = source.settings.dead_letter_exchange;
    if (!exchange)
        return;
    message& item = letter.item;
    item.record_death(source.name, letter.reason, now_);
    item.exchange = *exchange;
    item.routing_key = source.settings.dead_letter_routing_key.value_or(item.routing_key);
    route(item);
}

} // namespace taskwire::detail::test_broker
