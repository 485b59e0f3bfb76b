#include <taskwire/detail/broker/broker_facts.hpp>

#include <charconv>
#include <string_view>
#include <system_error>

#include <taskwire/detail/broker/broker_version.hpp>

namespace taskwire::detail {

namespace {

std::string_view server_text(table_view properties, std::string_view name) {
    const auto field = properties.find(name);
    return field ? field->as_string().value_or("") : "";
}

/// An operator can change RabbitMQ's product name (rabbit_reader.erl, server_properties), so any
/// broker on the Erlang platform counts as RabbitMQ.
bool is_other_product(table_view properties) {
    const std::string_view product = server_text(properties, "product");
    return !product.empty() && product.find("RabbitMQ") == std::string_view::npos &&
           !server_text(properties, "platform").starts_with("Erlang");
}

} // namespace

broker_version version_of(table_view server_properties) {
    if (is_other_product(server_properties))
        return {};
    const std::string_view text = server_text(server_properties, "version");
    const char* cursor = text.data();
    const char* const end = cursor + text.size();
    broker_version result;
    for (unsigned* part : {&result.major, &result.minor, &result.patch}) {
        const auto [after, fault] = std::from_chars(cursor, end, *part);
        if (fault != std::errc{} || after == end || *after != '.')
            break;
        cursor = after + 1;
    }
    return result;
}

broker_facts facts_for(broker_version version) {
    if (!version.is_known())
        return {};
    const auto since = [version](broker_version first) { return version >= first; };
    broker_facts facts;
    facts.has_default_delivery_limit = since({4, 0});
    facts.dead_letters_keep_count = since({4, 3});
    facts.has_free_requeue = since({4, 3});
    facts.has_acquired_limit = since({4, 5});
    facts.honours_delivery_time = since({4, 4});
    facts.can_disable_delivery_limit = since({4, 0});
    facts.discards_at_negative_limit = !since({4, 0});
    facts.priorities_delay_expiry = since({4, 0}) && !since({4, 3});
    facts.default_priority = since({4, 3}) ? 4 : 0;
    facts.honours_consumer_timeout = since({4, 3});
    facts.keeps_dead_node_deliveries = since({4, 3});
    facts.leaks_own_dead_letters = !since({3, 11, 20}) || (since({3, 12}) && !since({3, 12, 2}));
    facts.classic_has_consumer_timeout = !since({4, 3});
    facts.cancel_stalls_standby = !since({4, 0});
    facts.policy_overrides_expires = !since({4, 0});
    facts.classic_skips_locator_policy = !since({4, 0});
    facts.classic_skips_quorum_tuning_policy = since({3, 12, 7});
    facts.ignores_published_deaths = since({4, 0});
    facts.has_auto_delete_race = since({4, 2});
    facts.counts_direct_replies_as_unroutable = since({3, 0}) && !since({4, 2});
    facts.has_update_secret = since({3, 8});
    return facts;
}

broker_facts describe_broker(table_view server_properties) {
    broker_facts facts = facts_for(version_of(server_properties));
    facts.drops_refused_dead_letters = server_text(server_properties, "product") == "LavinMQ";
    return facts;
}

} // namespace taskwire::detail
