#include <doctest/doctest.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <random>

#include <support/long_run.hpp>
#include <taskwire/blocking.hpp>

#include "lib/seen_events.hpp"
#include "relay.hpp"

/// Recovery on the RabbitMQ of $AMQP_URL. Queues that are not exclusive are durable, because
/// RabbitMQ 4.3 refuses transient ones.
namespace taskwire::test {
namespace {

namespace x = spec::exchange;
namespace q = spec::queue;

client_options broker_options() {
    const char* url = std::getenv("AMQP_URL");
    REQUIRE_MESSAGE(url != nullptr, "AMQP_URL names no broker; on_broker.sh sets it");
    return client_options::from_uri(url);
}

std::string unique_name() {
    std::random_device source;
    return "recovery." + std::to_string(source()) + "." + std::to_string(source());
}

/// Runs an action just before the broker gets the first method of that kind.
relay::observer before_method(method_id method, std::function<void()> action) {
    std::string pattern(4, '\0');
    wire::store(pattern.data(), method.packed());
    return [pattern, action = std::move(action)](std::string_view bytes) mutable {
        if (action && bytes.find(pattern) != std::string_view::npos)
            std::exchange(action, {})();
    };
}

/// A client whose connection can be cut, and a witness that stays connected.
struct with_relay {
    client_options relayed_options() {
        auto options = broker_options();
        options.connect.endpoints = {{"127.0.0.1", proxy.port(), false}};
        options.recovery.stable_after = std::chrono::milliseconds{0};
        options.recovery.pause_first = std::chrono::milliseconds{10};
        options.on_event = [this](const any_client_event& event) { record(event); };
        return options;
    }
    /// Records the event, and adds a `completed` to a recovery that needs no retry, so that each
    /// one ends with that event. A recovery can take several connections, because RabbitMQ 4.3
    /// closes a connection whose bind coincides with the deletion of the destination.
    void record(const any_client_event& event) {
        events.add(event);
        const auto* report = std::get_if<client_event::recovered>(&event);
        if (report != nullptr && report->refused_for_now.empty())
            events.add(client_event::completed{.failures = report->failures, .renamed = {}});
    }

    /// Cuts the connection, and waits until everything is restored. The broker notices the loss
    /// when the observer calls `end_old_connections`, or else after the replay.
    client_event::recovered reconnect(relay::observer observer) {
        const auto old_marker = client.queue_name(marker);
        proxy.cut(std::move(observer));
        events.lost();
        auto report = events.recovered();
        proxy.end_old_connections();
        require_none(report.failures);
        require_none(events.next<client_event::completed>().failures);
        await_deletion(q::declare{.queue = old_marker, .durable = false});
        return report;
    }
    client_event::recovered reconnect() {
        return reconnect([this](std::string_view) { proxy.end_old_connections(); });
    }
    static void require_none(const std::vector<client_event::recovered::failure>& failures) {
        for (const auto& refusal : failures)
            FAIL(refusal.what << ": " << refusal.why.text);
    }

    template <class Declaration>
    bool exists(Declaration declaration) const {
        declaration.passive = true;
        try {
            witness.request(declaration);
            return true;
        } catch (const error& refusal) {
            return refusal.code() != reply_code::not_found;
        }
    }
    /// AMQP has no event for a deletion, so this polls.
    template <class Declaration>
    void await_deletion(const Declaration& declaration) const {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (exists(declaration))
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }

    std::string add_exchange() const {
        auto name = unique_name();
        client.request(
            x::declare{.exchange = name, .type = "direct", .durable = false, .auto_delete = true});
        return name;
    }
    std::string add_queue(const q::declare& declaration) const {
        return std::string{client.request(declaration)->queue};
    }
    std::string add_auto_delete_queue() const {
        return add_queue({.queue = unique_name(), .durable = true, .auto_delete = true});
    }
    blocking::consumer subscribe(std::string_view queue, std::string_view exchange,
                                 const consumer_options& options = {}) const {
        client.request(q::bind{.queue = queue, .exchange = exchange});
        return client.open_consumer(queue, options);
    }

    publish_outcome publish(std::string_view exchange, std::string_view body = {}) const {
        return sender.publish({.exchange = exchange, .mandatory = true}, {}, body);
    }
    /// Skips earlier messages, whose acknowledgement may have been lost with the connection.
    void require_delivery(std::string_view exchange,
                          const std::vector<blocking::consumer>& consumers) const {
        const auto body = unique_name();
        const auto outcome = publish(exchange, body);
        REQUIRE_MESSAGE(outcome.confirmed(), to_string(outcome));
        for (const auto& consumer : consumers)
            for (bool has_arrived = false; !has_arrived;) {
                const auto message = consumer.next_within(patience).value();
                consumer.ack(message);
                has_arrived = message.body() == body;
            }
    }

    blocking::client witness{broker_options()};
    blocking::publisher sender = witness.open_publisher();
    seen_events events;
    relay proxy{broker_options().connect.endpoints.front().port};
    blocking::client client{relayed_options()};
    std::string marker = add_queue({.exclusive = true}); ///< is deleted with its connection
};

} // namespace

TEST_CASE_FIXTURE(with_relay, "subscribers get messages again, whenever the broker notices a cut") {
    struct subscription {
        std::string exchange;
        blocking::consumer consumer;
    };
    std::vector<subscription> subscriptions;
    for (const int exchange_count : {1, 3}) {
        const std::array names{unique_name(), unique_name(), unique_name()};
        const std::array<std::pair<q::declare, consumer_options>, 5> variants{{
            {{.exclusive = true}, {}},
            {{.durable = true, .auto_delete = true}, {}},
            {{.queue = names[0], .exclusive = true}, {}},
            {{.queue = names[1], .durable = true, .auto_delete = true}, {}},
            {{.queue = names[2], .durable = true, .auto_delete = true}, {.exclusive = true}},
        }};
        for (const auto& [queue, options] : variants) {
            const auto first = add_exchange();
            auto last = first;
            for (int count = 1; count < exchange_count; ++count) {
                const auto source = std::exchange(last, add_exchange());
                client.request(x::bind{.destination = last, .source = source});
            }
            subscriptions.push_back({first, subscribe(add_queue(queue), last, options)});
        }
    }
    constexpr int write_count_max = 127; // a little more than a replay takes
    const int cut_count = is_long_run() ? 500 : 20;
    for (int cut = 0; cut < cut_count; ++cut) {
        CAPTURE(cut);
        reconnect([this, writes_left = cut * 6 % write_count_max](std::string_view) mutable {
            if (writes_left-- == 0)
                proxy.end_old_connections();
        });
        for (const auto& [exchange, consumer] : subscriptions)
            require_delivery(exchange, {consumer});
    }
}

TEST_CASE_FIXTURE(with_relay, "a queue and its exchanges vanish just before a step of the replay") {
    const auto outer = add_exchange();
    const auto inner = add_exchange();
    client.request(x::bind{.destination = inner, .source = outer});
    const auto queue = add_auto_delete_queue();
    const auto consumer = subscribe(queue, inner);
    bool is_redeclared = false;
    SUBCASE("and stay missing") {}
    SUBCASE("and another client declares them without our bindings") {
        is_redeclared = true;
    }
    const auto vanish = [&] {
        proxy.end_old_connections();
        await_deletion(q::declare{.queue = queue, .durable = false});
        if (!is_redeclared)
            return;
        witness.request(
            x::declare{.exchange = inner, .type = "direct", .durable = false, .auto_delete = true});
        witness.request(q::declare{.queue = queue, .durable = true, .auto_delete = true});
    };
    for (const auto method : {x::bind::id, q::declare::id, q::bind::id, spec::basic::consume::id}) {
        INFO(std::string{spec::method_name(method)});
        const auto report = reconnect(before_method(method, vanish));
        CHECK(report.restored == 6);
        require_delivery(outer, {consumer});
    }
    consumer.close();
    await_deletion(x::declare{.exchange = outer, .durable = false}); // no guard is left
}

TEST_CASE_FIXTURE(with_relay, "a client reconnects past a dead host, under the same name") {
    auto options = relayed_options();
    options.connect.protocol.connection_name = unique_name();
    const auto closed_port = relay{0}.port();
    options.connect.endpoints = {{"127.0.0.1", closed_port, false},
                                 {"127.0.0.1", proxy.port(), false}};
    client.close();
    client = blocking::client{options};
    marker = add_queue({.exclusive = true});
    const auto has_name = std::make_shared<std::atomic<bool>>();
    reconnect([has_name, name = options.connect.protocol.connection_name](std::string_view bytes) {
        if (bytes.find(name) != std::string_view::npos)
            *has_name = true;
    });
    CHECK(has_name->load());
}

TEST_CASE_FIXTURE(with_relay, "a restored publisher gets confirms and returns") {
    const auto publisher = client.open_publisher();
    CHECK(publisher.publish({.routing_key = marker}, {}, "before").confirmed());
    CHECK(reconnect().publishers == 1);
    const auto queue = client.queue_name(marker);
    CHECK(publisher.publish({.routing_key = queue, .mandatory = true}, {}, "after").confirmed());
    CHECK(publisher.publish({.routing_key = marker, .mandatory = true}, {}, "after").code() ==
          reply_code::no_route);
}

TEST_CASE_FIXTURE(with_relay, "each new name of a server-named queue is reported") {
    for (int cut = 0; cut < 3; ++cut) {
        const auto old_name = client.queue_name(marker);
        const auto report = reconnect();
        REQUIRE(report.renamed.size() == 1);
        CHECK(report.renamed.front().from == old_name);
        CHECK(exists(q::declare{.queue = report.renamed.front().to, .durable = false}));
    }
}

TEST_CASE_FIXTURE(with_relay, "what another client has deleted is restored with its arguments") {
    const auto exchange = unique_name();
    const table limit{{"x-max-length", 1}, {"x-overflow", "reject-publish"}};
    client.request(x::declare{.exchange = exchange, .type = "fanout", .durable = false});
    const auto queue = add_queue({.queue = unique_name(), .durable = true, .arguments = limit});
    client.request(q::bind{.queue = queue, .exchange = exchange});
    const auto delete_both = [&] {
        witness.request(q::delete_{.queue = queue});
        witness.request(x::delete_{.exchange = exchange});
    };
    delete_both();
    reconnect();
    CHECK(publish(exchange).confirmed());
    CHECK(publish(exchange).status() == publish_outcome::kind::nacked);
    delete_both();
}

TEST_CASE_FIXTURE(with_relay, "what the client has removed stays away, with auto-delete sources") {
    const auto outer = add_exchange();
    const auto inner = add_exchange();
    const auto queue = add_auto_delete_queue();
    client.request(x::bind{.destination = inner, .source = outer});
    const auto consumer = subscribe(queue, inner);
    bool keeps_inner = false;
    bool keeps_queue = false;
    SUBCASE("exchange.unbind") {
        client.request(x::unbind{.destination = inner, .source = outer});
        keeps_inner = keeps_queue = true;
    }
    SUBCASE("exchange.delete") {
        client.request(x::delete_{.exchange = inner});
        keeps_queue = true;
    }
    SUBCASE("queue.unbind") {
        client.request(q::unbind{.queue = queue, .exchange = inner});
        keeps_queue = true;
    }
    SUBCASE("queue.delete") {
        client.request(q::delete_{.queue = queue});
        CHECK_THROWS_AS(static_cast<void>(consumer.next_within(patience)), error);
    }
    SUBCASE("basic.cancel") {
        consumer.cancel();
    }
    SUBCASE("channel.close") {
        consumer.close();
    }
    await_deletion(x::declare{.exchange = outer, .durable = false});
    reconnect();
    CHECK_FALSE(exists(x::declare{.exchange = outer, .durable = false}));
    CHECK(exists(x::declare{.exchange = inner, .durable = false}) == keeps_inner);
    CHECK(exists(q::declare{.queue = queue, .durable = false}) == keeps_queue);
}

TEST_CASE_FIXTURE(with_relay, "only live consumers are restored, and keep a tag that they chose") {
    const auto exchange = add_exchange();
    const auto live = subscribe(marker, exchange, {.consumer_tag = "mine"});
    const auto cancelled = client.open_consumer(marker);
    const auto closed = client.open_consumer(marker);
    cancelled.cancel();
    closed.close();
    reconnect();
    CHECK(client.request(q::declare{.queue = marker, .passive = true})->consumer_count == 1);
    REQUIRE(publish(exchange).confirmed());
    const auto message = live.next_within(patience).value();
    CHECK(message.consumer_tag() == "mine");
}

TEST_CASE_FIXTURE(with_relay, "a delivery from before a cut is stale, and is delivered again") {
    const auto exchange = add_exchange();
    const auto queue = add_queue({.queue = unique_name(), .durable = true});
    const auto consumer = subscribe(queue, exchange);
    REQUIRE(publish(exchange).confirmed());
    const auto original = consumer.next_within(patience).value();
    reconnect();
    const auto redelivery = consumer.next_within(patience).value();
    CHECK(redelivery.redelivered());
    CHECK(consumer.ack(original) == settle_result::stale);
    consumer.ack(redelivery);
    require_delivery(exchange, {consumer});
    witness.request(q::delete_{.queue = queue});
}

TEST_CASE_FIXTURE(with_relay, "many consumers of one queue are restored") {
    std::vector<blocking::consumer> consumers(is_long_run() ? 1'000 : 100);
    for (auto& consumer : consumers)
        consumer = client.open_consumer(marker);
    reconnect();
    CHECK(client.request(q::declare{.queue = marker, .passive = true})->consumer_count ==
          consumers.size());
}

TEST_CASE_FIXTURE(with_relay,
                  "many auto-delete queues are restored while the broker deletes them") {
    const auto exchange = add_exchange();
    std::vector<blocking::consumer> consumers(is_long_run() ? 200 : 30);
    for (auto& consumer : consumers)
        consumer = subscribe(add_auto_delete_queue(), exchange);
    for (const auto method : {x::declare::id, spec::basic::qos::id, spec::basic::consume::id}) {
        reconnect(before_method(method, [this] { proxy.end_old_connections(); }));
        require_delivery(exchange, consumers);
    }
}

} // namespace taskwire::test
