#include <taskwire/detail/consuming/declared_queue.hpp>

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
    may_be_stream = !topology.is_declared_as_non_stream(name);
    has_single_active_consumer = arguments.get<bool>("x-single-active-consumer").value_or(false);
    handles_delivery_limit =
        arguments.find("x-delivery-limit") || arguments.find("x-dead-letter-exchange");
    has_no_delivery_limit = arguments.get<std::int64_t>("x-delivery-limit").value_or(0) < 0;
    consumer_timeout = arguments.get<std::chrono::milliseconds>("x-consumer-timeout");
}

} // namespace taskwire::detail
