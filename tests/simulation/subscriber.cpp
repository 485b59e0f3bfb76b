#include <simulation/subscriber.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation {

namespace action = detail::restoration_action;

namespace {

proto::recovery_options always_stable() {
    proto::recovery_options options;
    options.stable_after = {};
    return options;
}

} // namespace

subscriber::connection::connection(broker& host, unsigned number)
    : wire(host.options, host.roll), server(host, wire, number, beginning) {}

subscriber::subscriber(broker& host, const std::vector<spec::exchange::declare>& exchanges,
                       const spec::queue::declare& queue, const std::string& routing_key)
    : host_(host),
      first_exchange_(exchanges.front().exchange),
      routing_key_(routing_key),
      needs_guards_(host.roll.chance(50)),
      restoration_(always_stable(), proto::connection_options{}.request_timeout, 0) {
    using proto::encode_method;
    restoration_.start(now_);
    while (restore()) {
    }
    const auto channel = open_channel();
    for (const auto& declaration : exchanges)
        declare(channel, encode_method(declaration));
    declare(channel, encode_method(queue));
    queue_ = restoration_.topology().last_declared_queue(channel);
    std::vector bindings{
        encode_method(spec::queue::bind{queue_, exchanges.back().exchange, routing_key, {}})};
    for (std::size_t i = 1; i < exchanges.size(); ++i) {
        bindings.push_back(encode_method(spec::exchange::bind{
            exchanges[i].exchange, exchanges[i - 1].exchange, routing_key, {}}));
        std::swap(bindings.back(), bindings[host.roll.below(bindings.size())]); // in any order
    }
    for (const auto& method : bindings)
        declare(channel, method);
    restoration_.on_begun(restoration_.add_consumer(queue_));
    while (restore()) {
    }
}

/// What is left of the last recovery is dropped with its connection.
void subscriber::reconnect() {
    while (const auto action = restoration_.poll())
        if (std::holds_alternative<action::rename_queue>(*action))
            execute(*action);
    restoration_.on_lost({errc::connection_lost, {}, false, {}}, now_);
    restoration_.retry_now(now_);
    for (const auto count = connection_count_; count == connection_count_;)
        execute(restoration_.poll().value());
}

void subscriber::end_old_connection() {
    if (host_.log.printing())
        host_.log.print(beginning, routing_key_, "the broker notices the end of a connection");
    connections_.front().server.reset(beginning);
    connections_.pop_front();
}

/// Runs both ends of the newest connection until neither has anything to send.
subscriber::answer subscriber::exchange_frames() {
    auto& [wire, server, machine] = connections_.back();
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
            if (const auto* failed = std::get_if<proto::event::failed>(next))
                result.fault = {failed->code,
                                std::make_shared<close_reason>(machine.reason_of(failed->channel))};
        }
    }
}

proto::channel_id subscriber::open_channel() {
    const auto channel = connections_.back().machine.open_channel(beginning).channel;
    exchange_frames();
    return channel;
}

subscriber::answer subscriber::request(proto::channel_id channel, proto::encoded_method method) {
    connections_.back().machine.request(channel, std::move(method), beginning);
    return exchange_frames();
}

void subscriber::declare(proto::channel_id channel, const proto::encoded_method& method) {
    const auto result = request(channel, method);
    check(!result.fault, "a new subscriber can declare its topology");
    restoration_.topology().note(channel, method, result.arguments);
}

bool subscriber::restore() {
    if (const auto action = restoration_.poll()) {
        execute(*action);
        return true;
    }
    if (restoration_.deadline() == never)
        return false;
    now_ = restoration_.deadline();
    restoration_.on_deadline(now_);
    return true;
}

void subscriber::execute(const action::any& next) {
    if (std::holds_alternative<action::connect>(next)) {
        connections_.emplace_back(host_, connection_count_++);
        exchange_frames();
        restoration_.on_opened(connections_.back().machine, needs_guards_, now_);
    } else if (std::holds_alternative<action::open_step_channel>(next)) {
        restoration_.on_step_channel(open_channel(), {}, now_);
    } else if (const auto* step = std::get_if<action::send_step>(&next)) {
        const auto result = request(step->channel, step->method);
        restoration_.on_step_answer(step->channel, result.fault, result.arguments, now_);
    } else if (const auto* closing = std::get_if<action::close_channel>(&next)) {
        connections_.back().machine.close_channel(closing->channel, beginning);
        exchange_frames();
    } else if (const auto* renaming = std::get_if<action::rename_queue>(&next)) {
        queue_ = renaming->name;
    } else if (const auto* opening = std::get_if<action::open_consumer>(&next)) {
        restoration_.on_consumer_channel(opening->id, open_channel(), {}, now_);
    } else if (const auto* start = std::get_if<action::start_consumer>(&next)) {
        const auto result =
            request(start->channel, proto::encode_method(spec::basic::consume{.queue = queue_}));
        restoration_.on_consumer_answer(start->id, start->channel, result.fault, false, now_);
    } else if (const auto* report = std::get_if<action::report>(&next)) {
        count_consumers(report->event);
    }
}

void subscriber::count_consumers(const any_client_event& event) {
    if (const auto* recovered = std::get_if<client_event::recovered>(&event))
        reported_count_ = recovered->consumers;
    else if (const auto* completed = std::get_if<client_event::completed>(&event))
        reported_count_ += completed->consumers;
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
        exchanges.push_back(
            {.exchange = name, .type = "direct", .durable = false, .auto_delete = roll.chance(85)});
    exchanges.resize(roll.between(1, exchanges.size()));
    std::deque<subscriber> subscribers;
    for (auto number = roll.between(1, 3); number > 0; --number) {
        const auto name = "reader." + std::to_string(number);
        const std::array<spec::queue::declare, 5> queues{{
            {.durable = false, .exclusive = true},
            {.durable = false, .auto_delete = true},
            {.queue = name, .durable = false, .exclusive = true},
            {.queue = name, .durable = false, .auto_delete = true},
            {.queue = "shared", .durable = false, .auto_delete = true},
        }};
        subscribers.emplace_back(host, exchanges, queues[roll.below(queues.size())], name);
    }
    return subscribers;
}

} // namespace

void run_subscribers(dice roll, transcript& log) {
    constexpr int step_count_max = 400;
    scenario options;
    options.socket_capacity = 100'000;
    broker host{options, roll, log};
    auto subscribers = draw_subscribers(host);
    for (auto& reader : subscribers)
        reader.reconnect();
    for (auto turns = roll.below(24 * subscribers.size()); turns > 0; --turns) {
        auto& reader = subscribers[roll.below(subscribers.size())];
        if (reader.has_old_connection() && roll.chance(10))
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
    for (auto& reader : subscribers) {
        check(reader.gets_messages(), "a subscriber gets messages again");
        check(reader.reported_count() == 1, "a recovery reports a subscriber once");
    }
    check(!host.has_self_binding(), "a replay leaves no guard behind");
}

} // namespace taskwire::simulation
