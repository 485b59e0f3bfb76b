#include <taskwire/detail/broker/declared_queue.hpp>

#include <utility>

#include <taskwire/proto/topology.hpp>

namespace taskwire::detail {

declared_queue::declared_queue(const proto::topology& topology, std::string_view name) {
    const auto method = topology.declaration_of(name);
    if (!method)
        return;
    const table_view arguments = method->arguments;
    is_known = true;
    may_be_quorum = method->durable && !method->exclusive && !method->auto_delete &&
                    arguments.get<std::string_view>("x-queue-type").value_or("quorum") == "quorum";
    is_quorum = arguments.get<std::string_view>("x-queue-type") == "quorum";
    may_be_stream = !topology.is_declared_as_non_stream(name);
    is_auto_delete = method->auto_delete;
    is_exclusive = method->exclusive;
    has_single_active_consumer = arguments.get<bool>("x-single-active-consumer").value_or(false);
    has_dead_letter_exchange = arguments.find("x-dead-letter-exchange").has_value();
    delivery_limit = arguments.get<std::int64_t>("x-delivery-limit");
    consumer_timeout = arguments.get<std::chrono::milliseconds>("x-consumer-timeout");
}

bool declared_queue::is_last_attempt(std::uint64_t delivery_count) const {
    return may_be_quorum && !has_dead_letter_exchange &&
           std::cmp_equal(delivery_count, delivery_limit.value_or(default_delivery_limit));
}

} // namespace taskwire::detail
