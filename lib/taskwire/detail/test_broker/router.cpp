#include <taskwire/detail/test_broker/router.hpp>

#include <algorithm>

#include <taskwire/detail/test_broker/arguments.hpp>

namespace taskwire::detail::test_broker {
namespace {

void require_not_default(std::string_view exchange) {
    if (exchange.empty())
        throw refusal{reply_code::access_refused,
                      "operation not permitted on the default exchange"};
}

} // namespace

router::router() {
    for (const std::string type : {"direct", "fanout", "topic", "headers"})
        exchanges_.emplace("amq." + type, exchange{type});
    exchanges_.emplace("amq.match", exchange{"headers"});
}

void router::declare(const spec::exchange::declare& method) {
    if (method.passive) {
        find(method.exchange);
        return;
    }
    if (!is_among(method.type, {"direct", "fanout", "topic", "headers"}))
        throw missing_feature{label("the exchange type", method.type)};
    require_not_default(method.exchange);
    const auto entity = label("exchange", method.exchange);
    table arguments{method.arguments};
    const auto alternate = take_argument<std::string>(arguments, "alternate-exchange", entity);
    require_all_taken(arguments, "exchange");
    if (!exchanges_.contains(method.exchange)) {
        require_unreserved("exchange name", method.exchange);
        exchanges_.emplace(method.exchange,
                           exchange{std::string{method.type}, method.durable, method.auto_delete,
                                    method.internal, alternate});
    }
    const auto& existing = find(method.exchange);
    require_equivalent(existing.type, method.type, "type", entity);
    require_equivalent(existing.is_durable, method.durable, "durable", entity);
    require_equivalent(existing.is_auto_delete, method.auto_delete, "auto_delete", entity);
    require_equivalent(existing.is_internal, method.internal, "internal", entity);
    require_equivalent(existing.alternate, alternate, "alternate-exchange", entity);
}

void router::remove(const spec::exchange::delete_& method) {
    require_not_default(method.exchange);
    require_unreserved("exchange name", method.exchange);
    const auto found = exchanges_.find(method.exchange);
    if (found == exchanges_.end())
        return;
    if (method.if_unused && !found->second.bindings.empty())
        throw refusal{reply_code::precondition_failed,
                      label("exchange", method.exchange) + " in use"};
    remove_exchange(method.exchange);
}

void router::bind(std::string_view source, const binding& added) {
    auto& owner = find(source);
    if (added.target().is_exchange)
        find(added.target().name);
    added.validate(owner.type);
    if (std::ranges::count(owner.bindings, added) == 0)
        owner.bindings.push_back(added);
    owner.was_bound = true;
}

void router::unbind(std::string_view source, const binding& removed) {
    require_not_default(source);
    if (removed.target().is_exchange)
        require_not_default(removed.target().name);
    if (exchanges_.contains(source))
        std::erase(find(source).bindings, removed);
    remove_unused();
}

void router::remove_bindings_to(const destination& target) {
    for (auto& [name, source] : exchanges_)
        std::erase_if(source.bindings,
                      [&](const binding& entry) { return entry.target() == target; });
    remove_unused();
}

void router::remove_transient() {
    remove_exchanges([](const exchange& candidate) { return !candidate.is_durable; });
}

void router::require_publishable(std::string_view name) {
    if (!name.empty() && find(name).is_internal)
        throw refusal{reply_code::access_refused,
                      label("cannot publish to internal exchange", name)};
}

std::set<std::string> router::route(const message& item) const {
    if (item.exchange.empty())
        return {item.routing_key};
    std::set<std::string> queues;
    std::vector<std::string> path{item.exchange}; // has each exchange once, so a cycle ends
    for (std::size_t step = 0; step < path.size(); ++step) {
        const auto found = exchanges_.find(path[step]);
        if (found == exchanges_.end())
            continue;
        for (const auto& target : found->second.destinations(item))
            if (!target.is_exchange)
                queues.insert(target.name);
            else if (std::ranges::count(path, target.name) == 0)
                path.push_back(target.name);
    }
    return queues;
}

std::vector<destination> router::exchange::destinations(const message& item) const {
    std::vector<destination> targets;
    for (const auto& candidate : bindings)
        if (candidate.matches(type, item))
            targets.push_back(candidate.target());
    if (targets.empty() && alternate)
        targets.push_back(destination::of_exchange(*alternate));
    return targets;
}

router::exchange& router::find(std::string_view name) {
    if (const auto found = exchanges_.find(name); found != exchanges_.end())
        return found->second;
    require_not_default(name);
    if (name.starts_with("amq.rabbitmq."))
        throw missing_feature{label("the exchange", name)};
    throw refusal{reply_code::not_found, label("no exchange", name) + location};
}

void router::remove_exchange(std::string_view name) {
    const auto target = destination::of_exchange(name);
    exchanges_.erase(target.name);
    remove_bindings_to(target);
}

/// Searches again after each removal, because that can remove auto-delete exchanges too.
void router::remove_exchanges(bool (*condition)(const exchange&)) {
    for (;;) {
        const auto next = std::ranges::find_if(
            exchanges_, [&](const auto& entry) { return condition(entry.second); });
        if (next == exchanges_.end())
            return;
        remove_exchange(next->first);
    }
}

void router::remove_unused() {
    remove_exchanges([](const exchange& source) {
        return source.is_auto_delete && source.was_bound && source.bindings.empty();
    });
}

} // namespace taskwire::detail::test_broker
