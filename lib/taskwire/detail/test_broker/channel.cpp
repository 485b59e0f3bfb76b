#include <taskwire/detail/test_broker/channel.hpp>

#include <utility>
#include <variant>

namespace taskwire::detail::test_broker {
namespace {

constexpr std::uint64_t body_size_max = std::uint64_t{16} << 20U; // the default of RabbitMQ 4

} // namespace

void channel::on_method(const spec::any_method& method) {
    std::visit([this](const auto& decoded) { this->handle(decoded); }, method);
}

void channel::handle(const spec::exchange::declare& method) {
    host_.declare(method);
    client_.send(number_, spec::exchange::declare_ok{});
}

void channel::handle(const spec::exchange::delete_& method) {
    host_.exchanges.remove(method);
    client_.send(number_, spec::exchange::delete_ok{});
}

void channel::handle(const spec::exchange::bind& method) {
    const auto target = destination::of_exchange(method.destination);
    host_.exchanges.bind(method.source, {target, method.routing_key, method.arguments});
    client_.send(number_, spec::exchange::bind_ok{});
}

void channel::handle(const spec::exchange::unbind& method) {
    const auto target = destination::of_exchange(method.destination);
    host_.exchanges.unbind(method.source, {target, method.routing_key, method.arguments});
    client_.send(number_, spec::exchange::unbind_ok{});
}

const queue& channel::declare(spec::queue::declare method) {
    if (method.passive)
        method.queue = resolve(method.queue);
    const queue& declared = host_.declare(method, &client_);
    last_queue_ = declared.name;
    return declared;
}

void channel::handle(const spec::queue::declare& method) {
    const queue& declared = declare(method);
    const auto message_count = static_cast<std::uint32_t>(declared.ready().size());
    const auto consumer_count = static_cast<std::uint32_t>(declared.consumers.size());
    client_.send(number_, spec::queue::declare_ok{declared.name, message_count, consumer_count});
}

void channel::handle(const spec::queue::bind& method) {
    const auto key =
        method.queue.empty() ? resolve(method.routing_key) : std::string_view{method.routing_key};
    const auto target = destination::of_queue(find_queue(method.queue).name);
    host_.exchanges.bind(method.exchange, {target, key, method.arguments});
    client_.send(number_, spec::queue::bind_ok{});
}

void channel::handle(const spec::queue::unbind& method) {
    const auto key =
        method.queue.empty() ? resolve(method.routing_key) : std::string_view{method.routing_key};
    const auto target = destination::of_queue(resolve(method.queue));
    host_.exchanges.unbind(method.exchange, {target, key, method.arguments});
    client_.send(number_, spec::queue::unbind_ok{});
}

void channel::handle(const spec::queue::purge& method) {
    const auto count = find_queue(method.queue).purge();
    client_.send(number_, spec::queue::purge_ok{static_cast<std::uint32_t>(count)});
}

void channel::handle(spec::queue::delete_ method) {
    method.queue = resolve(method.queue);
    const auto count = host_.remove(method, &client_);
    client_.send(number_, spec::queue::delete_ok{static_cast<std::uint32_t>(count)});
}

void channel::handle(const spec::confirm::select& /*method*/) {
    has_confirms_ = true;
    client_.send(number_, spec::confirm::select_ok{});
}

void channel::handle(const spec::basic::publish& method) {
    if (method.immediate)
        throw missing_feature{"the flag 'immediate' of basic.publish"};
    incoming_ = incoming_message{message{method}, method.mandatory};
}

void channel::on_content(const frame& part) {
    if (!incoming_)
        throw refusal{reply_code::unexpected_frame, "content without basic.publish"};
    auto& [item, is_mandatory, body_size] = *incoming_;
    if (part.type == frame_type::body) {
        item.body += part.payload;
    } else if (content_header header; parse_content_header(part.payload, header)) {
        wire::reader input{header.property_list};
        spec::basic::properties properties;
        if (!wire::decode_properties(input, properties))
            throw missing_feature{"headers that nest deeper than the default table_depth_max"};
        item.set_properties(properties);
        body_size = header.body_size;
    }
    if (body_size > body_size_max)
        throw refusal{reply_code::precondition_failed, "message size " + std::to_string(body_size) +
                                                           " is larger than configured max size " +
                                                           std::to_string(body_size_max)};
    if (item.body.size() < body_size)
        return;
    publish(std::move(item), is_mandatory);
    incoming_.reset();
}

void channel::publish(message item, bool is_mandatory) {
    if (item.properties.reply_to == direct_reply_to) {
        if (!host_.queues().contains(reply_queue_))
            throw refusal{reply_code::precondition_failed, "fast reply consumer does not exist"};
        item.properties.reply_to = reply_queue_;
    }
    const bool is_nacked = has_confirms_ && faults_.nacks_publish();
    const auto result = is_nacked ? publish_result::rejected : host_.publish(item);

    if (result == publish_result::unroutable && is_mandatory) {
        const spec::basic::return_ method{static_cast<std::uint16_t>(reply_code::no_route),
                                          "NO_ROUTE", item.exchange, item.routing_key};
        client_.send(number_, method, item.properties, item.body);
    }
    if (!has_confirms_)
        return;
    if (result == publish_result::rejected)
        client_.send(number_, spec::basic::nack{.delivery_tag = ++last_publish_tag_,
                                                .multiple = true,
                                                .requeue = true});
    else
        client_.send(number_, spec::basic::ack{++last_publish_tag_});
}

} // namespace taskwire::detail::test_broker
