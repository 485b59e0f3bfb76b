#include <taskwire/detail/test_broker/queue_settings.hpp>

#include <taskwire/detail/test_broker/arguments.hpp>
#include <taskwire/detail/test_broker/message.hpp>

namespace taskwire::detail::test_broker {
namespace {

template <class Visitor>
void for_each_argument(Visitor visit) {
    visit("x-queue-type", &queue_settings::type);
    visit("x-overflow", &queue_settings::overflow);
    visit("x-dead-letter-exchange", &queue_settings::dead_letter_exchange);
    visit("x-dead-letter-routing-key", &queue_settings::dead_letter_routing_key);
    visit("x-message-ttl", &queue_settings::message_ttl);
    visit("x-expires", &queue_settings::expires);
    visit("x-max-length", &queue_settings::max_length);
    visit("x-max-length-bytes", &queue_settings::max_length_bytes);
    visit("x-max-priority", &queue_settings::max_priority);
    visit("x-delivery-limit", &queue_settings::delivery_limit);
    visit("x-single-active-consumer", &queue_settings::single_active_consumer);
    visit("x-consumer-timeout", &queue_settings::consumer_timeout_ms);
    visit("x-consumer-disconnected-timeout", &queue_settings::disconnected_timeout);
    visit("x-dead-letter-strategy", &queue_settings::dead_letter_strategy);
    visit("x-queue-leader-locator", &queue_settings::leader_locator);
    visit("x-queue-mode", &queue_settings::mode);
    visit("x-queue-version", &queue_settings::version);
    visit("x-quorum-initial-group-size", &queue_settings::group_size);
}

bool is_valid_time(std::optional<milliseconds> time, milliseconds minimum) {
    return !time || (*time >= minimum && *time <= time_to_live_max);
}

} // namespace

queue_settings::queue_settings(const spec::queue::declare& method)
    : is_durable(method.durable && !method.exclusive), is_auto_delete(method.auto_delete) {
    const auto entity = label("queue", method.queue);
    table arguments{method.arguments};
    for_each_argument(
        [&]<class Value>(std::string_view name, std::optional<Value> queue_settings::* member) {
            this->*member = take_argument<Value>(arguments, name, entity);
        });
    type = type.value_or("classic");
    if (type != "classic" && !is_quorum())
        throw missing_feature{label("the queue type", type.value_or(""))};
    if (overflow && *overflow != "drop-head" && *overflow != "reject-publish")
        throw missing_feature{label("x-overflow", *overflow)};
    require_all_taken(arguments, "queue");

    const auto require_valid = [&](bool is_valid, std::string_view name) {
        require_valid_argument(is_valid, name, entity);
    };
    require_valid(is_valid_time(message_ttl, milliseconds{0}), "x-message-ttl");
    require_valid(is_valid_time(expires, milliseconds{1}), "x-expires");
    require_valid(!dead_letter_routing_key || dead_letter_exchange, "x-dead-letter-routing-key");
    require_valid(!delivery_limit || is_quorum(), "x-delivery-limit");
    require_valid(!max_priority || !is_quorum(), "x-max-priority");
    require_valid(
        !dead_letter_strategy ||
            (is_quorum() && is_among(*dead_letter_strategy, {"at-most-once", "at-least-once"})),
        "x-dead-letter-strategy");
    require_valid(!leader_locator ||
                      is_among(*leader_locator, {"client-local", "balanced", "random",
                                                 "least-leaders", "min-masters"}),
                  "x-queue-leader-locator");
    require_valid(!mode || (!is_quorum() && is_among(*mode, {"default", "lazy"})), "x-queue-mode");
    require_valid(!version || (!is_quorum() && version == 2), "x-queue-version");
    require_valid(!group_size || is_quorum(), "x-quorum-initial-group-size");
    require_valid(!consumer_timeout_ms || is_quorum(), "x-consumer-timeout");
    require_valid(!disconnected_timeout || is_quorum(), "x-consumer-disconnected-timeout");
    if (is_quorum() && (!is_durable || is_auto_delete || method.queue.empty()))
        throw refusal{reply_code::precondition_failed,
                      "a quorum queue must be named and durable, and not exclusive or auto-delete"};
}

void queue_settings::require_same(const spec::queue::declare& method) const {
    const queue_settings other{method};
    const auto entity = label("queue", method.queue);
    require_equivalent(is_durable, other.is_durable, "durable", entity);
    require_equivalent(is_auto_delete, other.is_auto_delete, "auto_delete", entity);
    for_each_argument([&](std::string_view name, auto member) {
        require_equivalent(this->*member, other.*member, name, entity);
    });
}

} // namespace taskwire::detail::test_broker
