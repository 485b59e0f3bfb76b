#include <queues/broker/broker_version.hpp>

namespace taskwire::tools {

/// Source: LavinMQ 2.9, src/lavinmq/amqp/argument/dead_lettering.cr.
std::string_view dead_letter_warning(table_view server_properties) {
    const auto product = server_properties.find("product");
    if (!product || product->as_string() != "LavinMQ")
        return {};
    return "the broker is LavinMQ, which drops a retried or delayed task if its queue is missing "
           "or full when the task is due; do not delete the queue or limit its length";
}

} // namespace taskwire::tools
