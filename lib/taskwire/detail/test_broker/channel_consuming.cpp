#include <taskwire/detail/test_broker/channel.hpp>

#include <utility>

#include <taskwire/detail/test_broker/arguments.hpp>

namespace taskwire::detail::test_broker {

channel::~channel() {
    for (const auto& [tag, consumer] : consumers_)
        consumer.source->consumers.erase(consumer.position);
    for (auto& [tag, delivered] : unsettled_)
        settle(delivered, {.action = disposition::requeue, .is_failure = true});
}

void channel::handle(const spec::basic::qos& method) {
    if (method.global || method.prefetch_size != 0)
        throw missing_feature{"'global' and 'prefetch_size' of basic.qos"};
    prefetch_count_ = method.prefetch_count;
    client_.send(number_, spec::basic::qos_ok{});
}

void channel::handle(const spec::basic::consume& method) {
    if (method.arguments.find(
            "x-stream-offset")) // a recovering client probes for a stream this way
        throw refusal{
            reply_code::precondition_failed,
            label("invalid arg 'x-stream-offset' for queue", find_queue(method.queue).name)};
    require_all_taken(host_.without_ignored(method.arguments), "consumer");
    const auto tag = method.consumer_tag.empty() ? host_.unique_name("amq.ctag-")
                                                 : std::string{method.consumer_tag};
    if (consumers_.contains(tag))
        throw refusal{reply_code::not_allowed, label("attempt to reuse consumer tag", tag)};
    queue& source =
        method.queue == direct_reply_to ? add_reply_queue(method) : find_queue(method.queue);
    const auto position = source.subscribe(make_subscriber(source, tag, method));
    consumers_.emplace(tag, subscription{&source, position});
    client_.send(number_, spec::basic::consume_ok{tag});
}

queue& channel::add_reply_queue(const spec::basic::consume& method) {
    if (!method.no_ack)
        throw refusal{reply_code::precondition_failed, "reply consumer cannot acknowledge"};
    if (host_.queues().contains(reply_queue_))
        throw refusal{reply_code::precondition_failed, "reply consumer already set"};
    reply_queue_ = host_.unique_name(std::string{direct_reply_to} + '.');
    return host_.add(reply_queue_, {.auto_delete = true}, &client_);
}

subscriber channel::make_subscriber(queue& source, const std::string& tag,
                                    const spec::basic::consume& method) {
    const auto in_flight = std::make_shared<std::size_t>(0);
    subscriber consumer;
    consumer.is_exclusive = method.exclusive;
    consumer.has_room = [this, in_flight, limit = prefetch_count_] {
        return client_.is_up() && (limit == 0 || *in_flight < limit);
    };
    consumer.deliver = [this, &source, tag, in_flight, no_ack = method.no_ack](queue_entry entry) {
        client_.send(number_, entry.deliver_method(tag, ++last_delivery_tag_),
                     source.delivered_properties(entry), entry.item.body);
        if (!no_ack)
            await_settlement(source, std::move(entry), in_flight);
    };
    consumer.on_cancelled = [this, tag] {
        consumers_.erase(tag);
        auto notice = proto::encode_method(spec::basic::cancel{tag});
        notice.arguments.back() = 1; // no-wait, which the codec leaves reserved
        client_.send_encoded(number_, notice);
    };
    return consumer;
}

void channel::handle(const spec::basic::cancel& method) {
    cancel(method.consumer_tag);
    client_.send(number_, spec::basic::cancel_ok{method.consumer_tag});
}

void channel::cancel(std::string_view consumer_tag) {
    const auto found = consumers_.find(consumer_tag);
    if (found == consumers_.end())
        return;
    found->second.source->consumers.erase(found->second.position);
    consumers_.erase(found);
}

void channel::handle(const spec::basic::get& method) {
    queue& source = find_queue(method.queue);
    source.last_used = host_.now();
    if (source.ready.empty())
        return client_.send(number_, spec::basic::get_empty{});
    auto entry = source.pop();
    const spec::basic::get_ok reply{++last_delivery_tag_, entry.is_redelivered, entry.item.exchange,
                                    entry.item.routing_key,
                                    static_cast<std::uint32_t>(source.ready.size())};
    client_.send(number_, reply, source.delivered_properties(entry), entry.item.body);
    if (!method.no_ack)
        await_settlement(source, std::move(entry), nullptr);
}

void channel::await_settlement(queue& source, queue_entry entry, const shared_count& in_flight) {
    ++source.unacknowledged;
    if (in_flight)
        ++*in_flight;
    unsettled_.emplace(last_delivery_tag_,
                       unsettled_delivery{std::move(entry), source.weak_from_this(), in_flight});
}

void channel::handle(const spec::basic::ack& method) {
    settle(method.delivery_tag, method.multiple, {disposition::acknowledge});
}

void channel::handle(const spec::basic::nack& method) {
    settle(method.delivery_tag, method.multiple,
           {method.requeue ? disposition::requeue : disposition::discard});
}

void channel::handle(const spec::basic::reject& method) {
    settle(method.delivery_tag, false,
           {.action = method.requeue ? disposition::requeue : disposition::discard,
            .is_failure = true});
}

void channel::settle(std::uint64_t tag, bool is_multiple, settlement kind) {
    const bool is_all = is_multiple && tag == 0;
    if (!is_all && !unsettled_.contains(tag))
        throw refusal{reply_code::precondition_failed,
                      "unknown delivery tag " + std::to_string(tag)};
    auto next = is_multiple ? unsettled_.begin() : unsettled_.find(tag);
    const auto end = is_all ? unsettled_.end() : unsettled_.upper_bound(tag);
    for (; next != end; next = unsettled_.erase(next))
        settle(next->second, kind);
}

void channel::settle(unsettled_delivery& delivered, settlement kind) {
    if (delivered.in_flight)
        --*delivered.in_flight;
    const auto source = delivered.source.lock();
    if (!source)
        return;
    --source->unacknowledged;
    if (kind.is_failure)
        ++delivered.entry.item.failure_count;
    if (kind.action == disposition::acknowledge)
        ++source->acknowledged;
    else if (kind.action == disposition::discard)
        source->dead_letters.push_back({std::move(delivered.entry.item), "rejected"});
    else
        source->requeue(std::move(delivered.entry));
}

} // namespace taskwire::detail::test_broker
