#include <taskwire/detail/test_broker/channel.hpp>

#include <utility>

#include <taskwire/detail/test_broker/arguments.hpp>

namespace taskwire::detail::test_broker {
namespace {

/// Checks all arguments of basic.consume, and returns x-priority.
std::int64_t read_consumer_priority(table arguments, const queue& source) {
    const auto entity = label("queue", source.name);
    // A consumer learns the queue's type from this refusal.
    require_valid_argument(!arguments.find("x-stream-offset"), "x-stream-offset",
                           entity + " of queue type rabbit_" + source.settings.type.value_or("") +
                               "_queue");
    const auto timeout = take_argument<std::uint64_t>(arguments, "x-consumer-timeout", entity);
    require_valid_argument(!timeout || source.settings.is_quorum(), "x-consumer-timeout", entity);
    const auto priority = take_argument<std::int64_t>(arguments, "x-priority", entity);
    require_all_taken(arguments, "consumer");
    return priority.value_or(0);
}

} // namespace

channel::~channel() {
    for (const auto& [tag, entry] : consumers_)
        entry.source->consumers.remove(*entry.consumer);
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
    const auto tag = method.consumer_tag.empty() ? host_.unique_name("amq.ctag-")
                                                 : std::string{method.consumer_tag};
    if (consumers_.contains(tag))
        throw refusal{reply_code::not_allowed, label("attempt to reuse consumer tag", tag)};
    queue& source =
        method.queue == direct_reply_to ? add_reply_queue(method) : find_queue(method.queue);
    const auto consumer = std::make_shared<subscriber>(make_subscriber(source, tag, method));
    if (method.exclusive && source.settings.is_quorum())
        throw missing_feature{"exclusive consumers of quorum queues"};
    if (!source.consumers.admits(*consumer))
        throw refusal{reply_code::access_refused,
                      label("queue", source.name) + host_.location() + " in exclusive use"};
    source.subscribe(consumer);
    consumers_.emplace(tag, subscription{&source, consumer});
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
    subscriber consumer;
    consumer.is_exclusive = method.exclusive;
    consumer.client = &client_;
    if (method.queue != direct_reply_to)
        consumer.priority = read_consumer_priority(host_.without_ignored(method.arguments), source);
    if (prefetch_count_ != 0)
        consumer.prefetch = prefetch_count_;
    consumer.deliver = [this, &source, tag, no_ack = method.no_ack](queue_entry entry) {
        client_.send(number_, entry.deliver_method(tag, ++last_delivery_tag_),
                     source.delivered_properties(entry), entry.item.body);
        if (!no_ack)
            await_settlement(source, std::move(entry), consumers_.at(tag).consumer);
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
    found->second.source->consumers.remove(*found->second.consumer);
    consumers_.erase(found);
}

void channel::handle(const spec::basic::get& method) {
    queue& source = find_queue(method.queue);
    if (source.settings.is_quorum() && source.settings.is_single_active())
        throw refusal{reply_code::resource_locked, "basic.get cannot read " +
                                                       label("quorum queue", source.name) +
                                                       ", which has a single active consumer"};
    source.last_used = host_.now();
    if (source.ready().empty())
        return client_.send(number_, spec::basic::get_empty{});
    auto entry = source.pop();
    const spec::basic::get_ok reply{++last_delivery_tag_, entry.is_redelivered, entry.item.exchange,
                                    entry.item.routing_key,
                                    static_cast<std::uint32_t>(source.ready().size())};
    client_.send(number_, reply, source.delivered_properties(entry), entry.item.body);
    if (!method.no_ack)
        await_settlement(source, std::move(entry), nullptr);
}

void channel::await_settlement(queue& source, queue_entry entry,
                               std::shared_ptr<subscriber> consumer) {
    ++source.unacknowledged;
    if (consumer)
        ++consumer->unacknowledged;
    unsettled_.emplace(
        last_delivery_tag_,
        unsettled_delivery{std::move(entry), source.weak_from_this(), std::move(consumer)});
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
    if (delivered.consumer)
        --delivered.consumer->unacknowledged;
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
