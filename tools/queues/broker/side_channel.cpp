#include <queues/broker/side_channel.hpp>

#include <algorithm>
#include <functional>

namespace taskwire::tools {

bool refusal_may_overflow(std::string_view name, const connect_options& broker,
                          std::size_t other_size) {
    const std::string names = std::string(name) + broker.protocol.virtual_host;
    return names.size() + other_size > refusal_text_size_max &&
           std::ranges::any_of(names, [](unsigned char each) { return each >= 0x80; });
}

/// Throws `fault`. But if the broker has failed to encode its refusal of a passive declare (see
/// refusal_may_overflow), throws the "not found" that the broker meant. `passive_name` is the queue
/// or exchange of the passive declare, or "" for any other request.
void side_channel::rethrow(const error& fault, std::string_view passive_name) const {
    constexpr std::string_view not_found_text = "NOT_FOUND - no exchange '' in vhost ''";
    if (fault.code() == reply_code::internal_error && !passive_name.empty() &&
        refusal_may_overflow(passive_name, broker(), not_found_text.size()))
        throw error(failure{make_error_code(reply_code::not_found)});
    throw fault;
}

template <class Method>
asio::awaitable<reply<Method>> side_channel::send(Method method,
                                                  std::string_view passive_name) const {
    reply<Method> answer;
    try {
        if (own_channel_.handle)
            answer = co_await own_channel_.handle.request(method);
        else
            answer = co_await control_->request(method);
    } catch (const error& fault) {
        rethrow(fault, passive_name);
    }
    co_return answer;
}

asio::awaitable<reply<spec::queue::declare>>
side_channel::request(timed_declare declaration) const {
    reply<spec::queue::declare> answer;
    try {
        if (own_channel_.handle)
            answer = co_await declare_in_time(own_channel_.handle, declaration);
        else
            answer = co_await control_->declare(declaration);
    } catch (const error& fault) {
        rethrow(fault, declaration.method.passive ? declaration.method.queue : std::string_view{});
    }
    co_return answer;
}

asio::awaitable<reply<spec::queue::declare>>
side_channel::request(spec::queue::declare method) const {
    return send(method, method.passive ? method.queue : std::string_view{});
}

asio::awaitable<reply<spec::exchange::declare>>
side_channel::request(spec::exchange::declare method) const {
    return send(method, method.passive ? method.exchange : std::string_view{});
}

asio::awaitable<reply<spec::queue::delete_>>
side_channel::request(spec::queue::delete_ method) const {
    return send(method, {});
}

asio::awaitable<std::uint32_t> side_channel::count_by_leader(std::string queue) const {
    got first;
    if (own_channel_.handle) {
        const spec::basic::get question{.queue = queue};
        first = co_await own_channel_.handle.request(question);
        if (!first.empty) {
            const spec::basic::nack requeue{delivery_id(first.message).delivery_tag, false, true};
            co_await own_channel_.handle.send(requeue);
        }
    } else {
        const std::function<bool(const delivery&)> none = [](const delivery&) { return false; };
        first = co_await control_->get(queue, none);
    }
    co_return first.empty ? 0 : first.message_count + 1;
}

asio::awaitable<void> side_channel::publish(std::string_view queue,
                                            spec::basic::properties properties,
                                            std::string_view body) const {
    const spec::basic::publish method{.routing_key = queue, .mandatory = false};
    if (own_channel_.handle)
        co_await own_channel_.handle.publish(method, properties, body);
    else
        co_await control_->publish(queue, properties, body);
}

} // namespace taskwire::tools
