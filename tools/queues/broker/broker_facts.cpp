#include <queues/broker/broker_facts.hpp>

namespace taskwire::tools {

asio::awaitable<broker_facts> broker_facts_of(const client& source) {
    return detail::initiate<broker_facts>(source.shared().core(), asio::use_awaitable,
                                          [](detail::client_core& core, detail::operation_id,
                                             auto done) { core.facts(std::move(done)); });
}

std::string_view dead_letter_warning(const broker_facts& facts) {
    if (!facts.drops_refused_dead_letters)
        return {};
    return "the broker is LavinMQ, which drops a retried or delayed task if its queue is missing "
           "or full when the task is due; do not delete the queue or limit its length";
}

} // namespace taskwire::tools
