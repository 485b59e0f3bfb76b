#include <simulation/subscriber.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation {

subscriber::connection::connection(broker& host, unsigned number)
    : wire(host.options, host.roll), server(host, wire, number, beginning) {}

subscriber::subscriber(broker& host, const std::vector<spec::exchange::declare>& exchanges,
                       const spec::queue::declare& queue, const std::string& routing_key)
    : host_(host), first_exchange_(exchanges.front().exchange), routing_key_(routing_key) {
    using proto::encode_method;
    record_.set_exchange_guards(host.roll.chance(50));
    connect();
    for (const auto& declaration : exchanges)
        declare(encode_method(declaration));
    declare(encode_method(queue));
    queue_ = record_.last_declared_queue({});
    std::vector bindings{
        encode_method(spec::queue::bind{queue_, exchanges.back().exchange, routing_key, {}})};
    for (std::size_t i = 1; i < exchanges.size(); ++i) {
        bindings.push_back(encode_method(spec::exchange::bind{
            exchanges[i].exchange, exchanges[i - 1].exchange, routing_key, {}}));
        std::swap(bindings.back(), bindings[host.roll.below(bindings.size())]); // in any order
    }
    for (const auto& method : bindings)
        declare(method);
    check(!consume(), "a new subscriber can consume");
    record_.consumer_began(queue_);
}

void subscriber::connect() {
    connections_.emplace_back(host_, connection_count_++);
    exchange_frames();
}

void subscriber::reconnect() {
    connect();
    is_consuming_ = false;
    record_.begin_replay();
}

void subscriber::end_old_connection() {
    if (host_.log.printing())
        host_.log.print(beginning, routing_key_, "the broker notices the end of a connection");
    connections_.front().server.reset(beginning);
    connections_.pop_front();
}

/// Runs both ends of the newest connection until neither has anything to send.
subscriber::answer subscriber::exchange_frames() {
    auto& [wire, server, machine, channel] = connections_.back();
    answer result;
    while (true) {
        while (!machine.output().empty()) {
            const std::string_view bytes = machine.output().front();
            wire.to_broker.write(bytes, beginning);
            machine.sent(bytes.size(), beginning);
            server.step(beginning);
        }
        if (wire.to_client.due() == never)
            return result;
        const auto bytes = wire.to_client.take();
        const auto room = machine.input();
        check(bytes.size() <= room.size(), "a subscriber's input has room for one answer");
        std::ranges::copy(bytes, room.data());
        machine.received(bytes.size(), beginning);
        while (const auto* next = machine.poll()) {
            result.has_delivery |= std::holds_alternative<proto::event::delivery>(*next);
            if (const auto* reply = std::get_if<proto::event::reply>(next))
                result.arguments = reply->arguments;
            if (const auto* closed = std::get_if<proto::event::channel_closed>(next)) {
                result.refusal = *closed->reason;
                channel.reset();
            }
        }
    }
}

subscriber::answer subscriber::request(proto::encoded_method method) {
    auto& newest = connections_.back();
    if (!newest.channel) {
        newest.channel = newest.machine.open_channel(beginning).channel;
        exchange_frames();
    }
    newest.machine.request(newest.channel.value(), std::move(method), beginning);
    return exchange_frames();
}

void subscriber::declare(const proto::encoded_method& method) {
    const auto result = request(method);
    check(!result.refusal, "a new subscriber can declare its topology");
    record_.note({}, method, result.arguments);
}

std::optional<proto::close_reason> subscriber::consume() {
    auto result = request(proto::encode_method(spec::basic::consume{.queue = queue_}));
    is_consuming_ = !result.refusal;
    connections_.back().channel.reset(); // the consumer keeps this channel
    return std::move(result.refusal);
}

void subscriber::replay(proto::encoded_method step) {
    const auto result = request(std::move(step));
    if (result.refusal)
        record_.step_failed(*result.refusal);
    else if (const auto renaming = record_.step_succeeded(result.arguments))
        queue_ = renaming->new_name;
}

bool subscriber::restore() {
    if (auto step = record_.next_step())
        replay(std::move(*step));
    else if (!record_.is_complete())
        record_.begin_retry(/*is_last=*/false);
    else if (is_consuming_)
        return false;
    else if (const auto reason = consume())
        return record_.consumer_refused(queue_, *reason);
    else
        record_.consumer_restored(queue_);
    return true;
}

/// Consumers of a shared queue take turns, so each gets one of the messages.
bool subscriber::gets_messages() {
    const auto* source = host_.find_queue(queue_);
    if (source == nullptr)
        return false;
    exchange_frames(); // drops earlier deliveries
    const message probe{
        .properties = std::string(2, '\0'), .body = {}, .routing_key = routing_key_};
    for (std::size_t i = 0; i < source->consumers.size(); ++i)
        host_.route(probe, first_exchange_);
    host_.deliver(beginning);
    return exchange_frames().has_delivery;
}

namespace {

std::deque<subscriber> draw_subscribers(broker& host) {
    dice& roll = host.roll;
    std::vector<spec::exchange::declare> exchanges;
    for (const std::string_view name : {"first", "second", "third"})
        exchanges.push_back({.exchange = name, .type = "direct", .auto_delete = roll.chance(85)});
    exchanges.resize(roll.between(1, exchanges.size()));
    std::deque<subscriber> subscribers;
    for (auto number = roll.between(1, 3); number > 0; --number) {
        const auto name = "reader." + std::to_string(number);
        const std::array<spec::queue::declare, 5> queues{{
            {.exclusive = true},
            {.auto_delete = true},
            {.queue = name, .exclusive = true},
            {.queue = name, .auto_delete = true},
            {.queue = "shared", .auto_delete = true},
        }};
        subscribers.emplace_back(host, exchanges, queues[roll.below(queues.size())], name);
    }
    return subscribers;
}

} // namespace

void run_subscribers(dice roll, transcript& log) {
    constexpr int step_count_max = 100;
    scenario options;
    options.socket_capacity = 100'000;
    broker host{options, roll, log};
    auto subscribers = draw_subscribers(host);
    for (auto& reader : subscribers)
        reader.reconnect();
    for (auto turns = roll.below(12 * subscribers.size()); turns > 0; --turns) {
        auto& reader = subscribers[roll.below(subscribers.size())];
        if (reader.has_old_connection() && roll.chance(20))
            reader.end_old_connection();
        else if (roll.chance(3))
            reader.reconnect();
        else
            reader.restore();
    }
    for (auto& reader : subscribers)
        while (reader.has_old_connection())
            reader.end_old_connection();
    for (auto& reader : subscribers)
        for (int step_count = 0; reader.restore(); ++step_count)
            check(step_count < step_count_max, "a replay ends");
    for (auto& reader : subscribers)
        check(reader.gets_messages(), "a subscriber gets messages again");
    check(!host.has_self_binding(), "a replay leaves no guard behind");
}

} // namespace taskwire::simulation
