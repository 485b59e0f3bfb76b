#include <taskwire/detail/test_broker/router.hpp>

#include <span>
#include <vector>

#include <taskwire/detail/test_broker/refusal.hpp>

namespace taskwire::detail::test_broker {
namespace {

std::vector<std::string_view> split_topic(std::string_view key) {
    std::vector<std::string_view> words;
    for (std::size_t start = 0; !key.empty() && start <= key.size();
         start += words.back().size() + 1)
        words.push_back(key.substr(start, key.find('.', start) - start));
    return words;
}

/// "*" stands for one word, and "#" for any number of words.
bool matches_topic(std::span<const std::string_view> pattern,
                   std::span<const std::string_view> words) {
    if (pattern.empty())
        return words.empty();
    if (pattern.front() == "#")
        return matches_topic(pattern.subspan(1), words) ||
               (!words.empty() && matches_topic(pattern, words.subspan(1)));
    return !words.empty() && (pattern.front() == "*" || pattern.front() == words.front()) &&
           matches_topic(pattern.subspan(1), words.subspan(1));
}

bool matches(std::string_view type, std::string_view binding_key, std::string_view routing_key) {
    if (type == "topic")
        return matches_topic(split_topic(binding_key), split_topic(routing_key));
    return type == "fanout" || binding_key == routing_key;
}

} // namespace

router::router() {
    for (const std::string type : {"direct", "fanout", "topic"})
        exchanges_.emplace("amq." + type, exchange{type});
}

void router::declare(const spec::exchange::declare& method) {
    if (method.passive) {
        find(method.exchange);
        return;
    }
    if (method.type != "direct" && method.type != "fanout" && method.type != "topic")
        throw missing_feature{label("the exchange type", method.type)};
    if (!method.arguments.empty())
        throw missing_feature{label("the exchange argument", (*method.arguments.begin()).name)};
    if (!method.exchange.empty() && !exchanges_.contains(method.exchange)) {
        require_unreserved("exchange name", method.exchange);
        exchanges_.emplace(method.exchange, exchange{std::string{method.type}, method.durable,
                                                     method.auto_delete, method.internal});
    }
    const auto& existing = find(method.exchange);
    const auto entity = label("exchange", method.exchange);
    require_equivalent(existing.type, method.type, "type", entity);
    require_equivalent(existing.is_durable, method.durable, "durable", entity);
    require_equivalent(existing.is_auto_delete, method.auto_delete, "auto_delete", entity);
    require_equivalent(existing.is_internal, method.internal, "internal", entity);
}

void router::remove(const spec::exchange::delete_& method) {
    require_unreserved("exchange name", method.exchange);
    const auto found = exchanges_.find(method.exchange);
    if (found == exchanges_.end())
        return;
    if (method.if_unused && !found->second.bindings.empty())
        throw refusal{reply_code::precondition_failed,
                      label("exchange", method.exchange) + " in use"};
    exchanges_.erase(found);
}

void router::bind(std::string_view name, std::string_view queue, std::string_view key) {
    auto& source = find(name);
    source.bindings.emplace(queue, key);
    source.was_bound = true;
}

void router::unbind(std::string_view name, std::string_view queue, std::string_view key) {
    if (name.empty() || exchanges_.contains(name))
        find(name).bindings.erase({std::string{queue}, std::string{key}});
    remove_unused();
}

void router::unbind_queue(std::string_view queue) {
    for (auto& [name, source] : exchanges_)
        std::erase_if(source.bindings, [&](const auto& binding) { return binding.first == queue; });
    remove_unused();
}

void router::remove_transient() {
    std::erase_if(exchanges_, [](const auto& entry) { return !entry.second.is_durable; });
}

void router::require_publishable(std::string_view name) {
    if (!name.empty() && find(name).is_internal)
        throw refusal{reply_code::access_refused,
                      label("cannot publish to internal exchange", name)};
}

std::set<std::string> router::route(std::string_view name, std::string_view routing_key) const {
    std::set<std::string> queues;
    if (name.empty())
        queues.emplace(routing_key);
    if (const auto found = exchanges_.find(name); found != exchanges_.end())
        for (const auto& [queue, binding_key] : found->second.bindings)
            if (matches(found->second.type, binding_key, routing_key))
                queues.insert(queue);
    return queues;
}

router::exchange& router::find(std::string_view name) {
    if (const auto found = exchanges_.find(name); found != exchanges_.end())
        return found->second;
    if (name.empty())
        throw refusal{reply_code::access_refused,
                      "operation not permitted on the default exchange"};
    if (name == "amq.headers" || name == "amq.match" || name.starts_with("amq.rabbitmq."))
        throw missing_feature{label("the exchange", name)};
    throw refusal{reply_code::not_found, label("no exchange", name) + location};
}

void router::remove_unused() {
    std::erase_if(exchanges_, [](const auto& entry) {
        const exchange& source = entry.second;
        return source.is_auto_delete && source.was_bound && source.bindings.empty();
    });
}

} // namespace taskwire::detail::test_broker
