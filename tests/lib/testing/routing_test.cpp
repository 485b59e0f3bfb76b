// Exchanges, bindings and publishing.
#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("scenarios");

TEST_CASE_FIXTURE(site, "a message keeps its properties and a body of any size") {
    const auto queue = new_queue();
    const table headers{{"customer", 7}};
    const spec::basic::properties properties{.content_type = "text/plain",
                                             .headers = headers,
                                             .delivery_mode = 2,
                                             .message_id = "id",
                                             .timestamp = 1'700'000'000};
    const auto consumer = client.open_consumer(queue, {.no_ack = true});
    for (const std::size_t size : {0U, 1U, 131'064U, 400'000U}) {
        const spec::basic::publish method{.routing_key = queue, .mandatory = false};
        REQUIRE(publisher.publish(method, properties, std::string(size, 'x')).confirmed());
        const auto message = take(consumer);
        CHECK(message.body() == std::string(size, 'x'));
        CHECK((message.properties() == properties));
        CHECK(message.routing_key() == queue);
        CHECK_FALSE(message.redelivered());
    }
}

TEST_CASE_FIXTURE(site, "each exchange type selects its routing keys") {
    struct example {
        std::string_view type;
        texts binding_keys;
        texts routed;
    };
    const texts keys{"", "a", "b", "a.", "a.b", "a..c", "a.b.c"};
    const std::vector<example> examples{
        {"direct", {"a", "a.*", "a.b.c"}, {"a", "a.b.c"}},
        {"fanout", {"x", "y"}, keys},
        {"topic", {"#", "a"}, keys},
        {"topic", {""}, {""}},
        {"topic", {"*"}, {"a", "b"}},
        {"topic", {"a.*"}, {"a.", "a.b"}},
        {"topic", {"a.*.c"}, {"a..c", "a.b.c"}},
        {"topic", {"#.b.#"}, {"b", "a.b", "a.b.c"}},
        {"topic", {"a.#"}, {"a", "a.", "a.b", "a..c", "a.b.c"}},
    };
    for (const auto& row : examples) {
        INFO(row.type, " ", row.binding_keys.front());
        const auto exchange = new_exchange(row.type);
        const auto queue = new_queue();
        for (const auto& key : row.binding_keys)
            client.request(spec::queue::bind{queue, exchange, key});
        for (const auto& key : keys)
            REQUIRE(publisher.publish({exchange, key, false}, {}, key).confirmed());
        CHECK(drain(queue) == row.routed);
    }
}

TEST_CASE_FIXTURE(
    site, "each bound queue gets a copy, and the last unbind deletes an auto-delete exchange") {
    const auto exchange = new_exchange("fanout");
    const texts queues{new_queue(), new_queue()};
    for (const auto& queue : queues)
        client.request(spec::queue::bind{queue, exchange});
    CHECK(refusal(spec::exchange::delete_{.exchange = exchange, .if_unused = true}) ==
          reply_code::precondition_failed);
    for (const auto& queue : queues) {
        CHECK(publisher.publish({exchange}, {}, "news").confirmed());
        client.request(spec::queue::unbind{queue, exchange});
    }
    CHECK(drain(queues[0]).size() == 1);
    CHECK(drain(queues[1]).size() == 2);
    CHECK(publisher.publish({exchange}, {}, "").code() == reply_code::not_found);
}

TEST_CASE_FIXTURE(site, "an unroutable message is returned only if it is mandatory") {
    const auto key = new_name();
    CHECK(publisher.publish({"amq.direct", key, false}, {}, "").confirmed());
    const auto outcome = publisher.publish({"amq.direct", key}, {}, "");
    CHECK(outcome.status() == kind::returned);
    CHECK(outcome.code() == reply_code::no_route);
}

TEST_CASE_FIXTURE(site, "invalid properties are refused, and the publisher continues") {
    CHECK(publisher.publish({}, {.expiration = "-1"}, "").code() ==
          reply_code::precondition_failed);
    CHECK(publisher.publish({}, {.reply_to = "amq.rabbitmq.reply-to"}, "").code() ==
          reply_code::precondition_failed);
    CHECK(publisher.publish({.mandatory = false}, {}, "").confirmed());
}

TEST_CASE_FIXTURE(site, "wrong uses of an exchange are refused") {
    using spec::exchange::declare;
    const auto name = new_name();
    const auto queue = new_queue();
    client.request(declare{.exchange = name, .type = "topic", .durable = false, .internal = true});
    CHECK(publisher.publish({name}, {}, "").code() == reply_code::access_refused);
    CHECK(
        refusal(declare{.exchange = name, .type = "direct", .durable = false, .internal = true}) ==
        reply_code::precondition_failed);
    client.request(spec::exchange::delete_{name});
    client.request(spec::exchange::delete_{name});
    CHECK(refusal(declare{.exchange = name, .passive = true}) == reply_code::not_found);
    CHECK(refusal(declare{"amq.mine", "direct"}) == reply_code::access_refused);
    CHECK(refusal(spec::exchange::delete_{"amq.direct"}) == reply_code::access_refused);
    CHECK(refusal(spec::queue::bind{queue, name}) == reply_code::not_found);
    CHECK(refusal(spec::queue::bind{queue, ""}) == reply_code::access_refused);
}

TEST_CASE_FIXTURE(site, "a reply reaches the caller on another connection by direct reply-to") {
    const auto queue = new_queue();
    const auto caller = blocking::client{broker.options()}.open_rpc_client();
    auto reply = aside([&] { return caller.call({.routing_key = queue}, {}, "ping"); });
    const auto requests = client.open_consumer(queue);
    const auto request = take(requests);
    CHECK(request.properties().reply_to->starts_with("amq.rabbitmq.reply-to."));
    CHECK(requests.reply(request, "pong").confirmed());
    CHECK(reply.get().body() == "pong");
}

TEST_CASE_FIXTURE(site, "a work queue submits, delays and calls") {
    const auto name = new_name();
    declared = {name, name + ".failed", name + ".retry.1000"};
    const auto tasks = blocking::work_queue::open(client, name, {.create = true});
    const auto worker = client.open_consumer(name);
    const auto call = tasks.start_call("now");
    CHECK(worker.reply(take(worker), "done").confirmed());
    CHECK(call.get().output() == "done");
    tasks.submit("later", {.delay = 1s});
    broker.let_pass(1s);
    CHECK(take(worker).body() == "later");
}

TEST_CASE_FIXTURE(site, "a headers exchange matches all or any arguments of a binding") {
    const std::vector<table> headers{table{}, table{{"a", std::int8_t{1}}},
                                     table{{"a", 1}, {"x-b", "two"}},
                                     table{{"a", "1"}, {"x-b", "two"}}};
    const std::vector<std::pair<table, texts>> examples{
        {table{}, {"0", "1", "2", "3"}},
        {table{{"a", nullptr}}, {"1", "2", "3"}},
        {table{{"a", 1}, {"x-b", "two"}}, {"1", "2"}},
        {table{{"a", 1}, {"c", 3}, {"x-match", "all"}}, {}},
        {table{{"a", 1}, {"c", 3}, {"x-match", "any"}}, {"1", "2"}},
        {table{{"a", 1}, {"x-b", "two"}, {"x-match", "all-with-x"}}, {"2"}},
        {table{{"a", 1}, {"x-b", "two"}, {"x-match", "any-with-x"}}, {"1", "2", "3"}},
    };
    const auto queue = new_queue();
    for (const auto& row : examples) {
        const auto exchange = new_exchange("headers");
        client.request(spec::queue::bind{queue, exchange, "unused", row.first});
        for (std::size_t index = 0; index < headers.size(); ++index)
            REQUIRE(publisher
                        .publish({exchange, "", false}, {.headers = headers[index]},
                                 std::to_string(index))
                        .confirmed());
        CHECK(drain(queue) == row.second);
    }
    CHECK(refusal(spec::queue::bind{queue, "amq.match", "", table{{"x-match", "most"}}}) ==
          reply_code::precondition_failed);
}

TEST_CASE_FIXTURE(site, "an alternate exchange gets what no binding matches") {
    const auto alternate = new_exchange("fanout");
    const auto exchange = new_exchange("direct", {{"alternate-exchange", alternate}});
    const texts queues{new_queue(), new_queue()};
    client.request(spec::queue::bind{queues[0], exchange, "known"});
    CHECK(publisher.publish({exchange, "other", true}, {}, "").status() == kind::returned);
    client.request(spec::queue::bind{queues[1], alternate});
    for (const std::string_view key : {"known", "other"})
        CHECK(publisher.publish({exchange, key, true}, {}, key).confirmed());
    CHECK(drain(queues[0]) == texts{"known"});
    CHECK(drain(queues[1]) == texts{"other"});
}

TEST_CASE_FIXTURE(site, "a cycle of bound exchanges routes a message to each queue once") {
    const texts exchanges{new_exchange("fanout"), new_exchange("fanout")};
    const auto queue = new_queue();
    client.request(spec::exchange::bind{exchanges[0], exchanges[1]});
    client.request(spec::exchange::bind{exchanges[1], exchanges[0]});
    client.request(spec::queue::bind{queue, exchanges[1]});
    CHECK(publisher.publish({exchanges[0]}, {}, "a").confirmed());
    CHECK(drain(queue) == texts{"a"});
    client.request(spec::exchange::unbind{exchanges[1], exchanges[0]});
    CHECK(publisher.publish({exchanges[0]}, {}, "").code() == reply_code::not_found);
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
