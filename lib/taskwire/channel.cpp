#include <taskwire/channel.hpp>

namespace taskwire {

asio::awaitable<void> channel::publish_owned(detail::observed_outgoing outbound) const {
    return publish_owned(std::move(outbound), asio::use_awaitable);
}

asio::awaitable<void> channel::close() const {
    return close(asio::use_awaitable);
}

} // namespace taskwire

namespace taskwire::detail {

owned<spec::queue::declare_ok>
reply_of<spec::queue::declare>::read(const proto::event::reply& reply, records& shared) {
    auto method = proto::decoded<spec::queue::declare_ok>(reply.arguments);
    auto name = shared.names.keep(method.queue);
    method.queue = *name;
    return {method, std::move(name)};
}

got reply_of<spec::basic::get>::read(const proto::event::reply& reply, records& shared) {
    spec::basic::get_ok method;
    wire::reader in{reply.arguments};
    if (reply.message == nullptr || !wire::decode(in, method))
        return {};
    return {delivery{reply.channel, method, *reply.message, shared.bodies}, method.message_count};
}

} // namespace taskwire::detail
