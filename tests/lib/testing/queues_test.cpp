// The flags and arguments of queues.
#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("scenarios");

/// Adds the arguments that send dead letters to a queue.
table with_target(std::string_view queue, table arguments = {}) {
    return arguments.append("x-dead-letter-exchange", "")
        .append("x-dead-letter-routing-key", queue);
}

table_view latest_death(const delivery& message) {
    return (*message.headers().get<array_view>("x-death").value().begin()).as_table().value();
}

TEST_CASE_FIXTURE(site, "declare, get, purge and delete count the ready messages") {
    const auto queue = new_queue();
    const spec::queue::declare check{.queue = queue, .passive = true};
    fill(queue, {"a", "b", "c"});
    CHECK(client.request(check)->message_count == 3);
    const auto first = client.request(spec::basic::get{queue});
    CHECK(first.message_count == 2);
    CHECK(client.request(spec::queue::purge{queue})->message_count == 2);
    client.reject(first.message, true);
    // The next request can take another channel and overtake the rejection, so wait for its effect.
    const auto consumer = client.open_consumer(queue, {.no_ack = true});
    CHECK(take(consumer).body() == "a");
    consumer.cancel();
    fill(queue, {"d"});
    CHECK(refusal(spec::queue::delete_{.queue = queue, .if_empty = true}) ==
          reply_code::precondition_failed);
    CHECK(client.request(spec::queue::delete_{queue})->message_count == 1);
    CHECK(refusal(check) == reply_code::not_found);
}

TEST_CASE_FIXTURE(site, "inequivalent and invalid declarations are refused") {
    using spec::queue::declare;
    const auto queue = new_queue({{"x-max-length", 5}});
    const table same{{"x-max-length", std::int64_t{5}}, {"owner", "billing"}};
    client.request(declare{.queue = queue, .durable = true, .arguments = same});
    CHECK(refusal(declare{.queue = queue, .durable = true}) == reply_code::precondition_failed);
    CHECK(
        refusal(declare{.queue = queue, .durable = true, .auto_delete = true, .arguments = same}) ==
        reply_code::precondition_failed);
    CHECK(refusal(declare{.queue = queue, .exclusive = true}) == reply_code::resource_locked);
    CHECK(refusal(declare{.queue = new_queue({{"x-queue-mode", "lazy"}}), .durable = true}) ==
          reply_code::precondition_failed);
    CHECK(refusal(declare{.queue = "amq.mine", .durable = true}) == reply_code::access_refused);

    const table quorum{{"x-queue-type", "quorum"}};
    CHECK(refusal(declare{.queue = new_name(), .exclusive = true, .arguments = quorum}) ==
          reply_code::precondition_failed);
    for (const table& invalid :
         {table{{"x-message-ttl", -1}}, table{{"x-max-length", "5"}}, table{{"x-expires", 0}},
          table{{"x-delivery-limit", 1}}, table{{"x-dead-letter-routing-key", "key"}},
          table{quorum}.append("x-max-priority", 5), table{quorum}.append("x-queue-mode", "lazy"),
          table{{"x-dead-letter-strategy", "at-least-once"}},
          table{quorum}.append("x-dead-letter-strategy", "at_least_once"),
          table{quorum}.append("x-queue-leader-locator", "near"), table{{"x-queue-version", 3}},
          table{{"x-quorum-initial-group-size", 3}}}) {
        INFO((*invalid.view().begin()).name);
        CHECK(thrown_by([&] { return new_queue(invalid); }).code() ==
              reply_code::precondition_failed);
    }
}

TEST_CASE_FIXTURE(site, "since RabbitMQ 4.3, a new queue must be durable or exclusive") {
    const spec::queue::declare transient{.queue = declared.emplace_back(new_name()),
                                         .durable = false};
    const blocking::client other{broker.options()};
    if (broker.is_at_least_4_3()) {
        const auto fault = thrown_by([&] { return other.request(transient); });
        CHECK(fault.code() == reply_code::internal_error);
        CHECK(says(fault, "transient_nonexcl_queues"));
    } else {
        CHECK_NOTHROW(other.request(transient));
    }
    CHECK(refusal(spec::queue::declare{.queue = new_queue(), .durable = false}) ==
          reply_code::precondition_failed);
}

TEST_CASE_FIXTURE(site, "an exclusive queue belongs to its connection") {
    const blocking::client owner{broker.options()};
    const std::string queue{owner.request(spec::queue::declare{.exclusive = true})->queue};
    CHECK(queue.starts_with("amq.gen-"));
    CHECK(refusal(spec::basic::get{queue}) == reply_code::resource_locked);
    CHECK(refusal(spec::queue::declare{.queue = queue, .passive = true}) ==
          reply_code::resource_locked);
    fill(queue, {"a"});
    CHECK(take(owner.open_consumer(queue)).body() == "a");
    owner.close();
    CHECK(vanishes(queue));
}

TEST_CASE_FIXTURE(site, "an auto-delete queue ends with its last consumer") {
    const auto queue = new_name();
    client.request(spec::queue::declare{.queue = queue, .durable = true, .auto_delete = true});
    const auto last = client.open_consumer(queue);
    client.open_consumer(queue).cancel();
    CHECK(client.request(spec::queue::declare{.queue = queue, .passive = true})->consumer_count ==
          1);
    last.cancel();
    CHECK(vanishes(queue));
}

TEST_CASE_FIXTURE(site, "an unused queue expires") {
    const auto queue = new_queue({{"x-expires", 100}});
    broker.let_pass(100ms);
    CHECK(vanishes(queue));
}

TEST_CASE_FIXTURE(site, "a full queue nacks, or drops its oldest message") {
    const auto strict = new_queue({{"x-max-length", 1}, {"x-overflow", "reject-publish"}});
    fill(strict, {"a"});
    CHECK(publisher.publish({.routing_key = strict}, {}, "b").status() == kind::nacked);
    CHECK(drain(strict) == texts{"a"});

    const auto dropped = new_queue();
    const auto ring = new_queue(with_target(dropped, {{"x-max-length", 2}}));
    fill(ring, {"a", "b", "c"});
    CHECK(drain(ring) == texts{"b", "c"});
    const auto oldest = take(client.open_consumer(dropped));
    CHECK(latest_death(oldest).get<std::string>("reason") == "maxlen");
}

TEST_CASE_FIXTURE(site, "priorities count up to the maximum of the queue") {
    const auto queue = new_queue({{"x-max-priority", 2}});
    fill(queue, {"none"});
    fill(queue, {"two"}, {.priority = 2});
    fill(queue, {"nine"}, {.priority = 9});
    CHECK(drain(queue) == texts{"two", "nine", "none"});
}

TEST_CASE_FIXTURE(site, "a rejected message comes back through a retry queue, with its history") {
    const auto exchange = new_exchange("fanout");
    const auto work = new_queue({{"x-dead-letter-exchange", exchange}});
    const auto retry = new_queue(with_target(work, {{"x-message-ttl", 20}}));
    client.request(spec::queue::bind{retry, exchange});
    fill(work, {"a"});
    const auto consumer = client.open_consumer(work);
    auto message = take(consumer);
    for (const int round : {1, 2}) {
        consumer.reject(message, false);
        std::optional<delivery> next;
        while (!(next = consumer.next_within(1ms))) // the rejection reaches the broker later
            broker.let_pass(20ms);
        message = std::move(*next);
        CHECK_FALSE(message.redelivered());
        CHECK(message.headers().get<std::string>("x-first-death-reason") == "rejected");
        CHECK(latest_death(message).get<std::string>("queue") == retry);
        CHECK(latest_death(message).get<std::string>("reason") == "expired");
        CHECK(latest_death(message).get<int>("count") == round);
    }
}

TEST_CASE_FIXTURE(site, "a message with the expiration 0 needs a consumer that has room") {
    const auto expired = new_queue();
    const auto queue = new_queue(with_target(expired));
    const auto consumer = client.open_consumer(queue);
    fill(queue, {"a", "b"}, {.expiration = "0"});
    CHECK(take(consumer).body() == "a");
    const auto second = take(client.open_consumer(expired));
    CHECK_FALSE(second.properties().expiration);
    CHECK(latest_death(second).get<std::string>("original-expiration") == "0");
}

TEST_CASE_FIXTURE(site, "a quorum queue counts failed deliveries up to its limit") {
    const auto failed = new_queue();
    const auto queue =
        new_queue(with_target(failed, {{"x-queue-type", "quorum"}, {"x-delivery-limit", 2}}));
    fill(queue, {"poison"});
    const auto closing = client.open_consumer(queue);
    CHECK(take(closing).delivery_count() == 0);
    closing.close();
    const auto consumer = client.open_consumer(queue);
    for (const unsigned count : {1U, 2U}) {
        const auto message = take(consumer);
        CHECK(message.delivery_count() == count);
        consumer.reject(message, true);
    }
    const auto poison = take(client.open_consumer(failed));
    CHECK(latest_death(poison).get<std::string>("reason") == "delivery_limit");
}

TEST_CASE_FIXTURE(site, "since RabbitMQ 4.3, a dead letter keeps its delivery count") {
    if (!broker.is_at_least_4_3())
        return;
    const auto exchange = new_exchange("fanout");
    const auto work = new_queue({{"x-queue-type", "quorum"},
                                 {"x-delivery-limit", 2},
                                 {"x-dead-letter-exchange", exchange}});
    const auto retry = new_queue(with_target(work));
    client.request(spec::queue::bind{retry, exchange});
    fill(work, {"a"});
    const auto worker = client.open_consumer(work);
    const auto retries = client.open_consumer(retry);
    for (const unsigned count : {0U, 1U, 2U}) {
        const auto message = take(worker);
        CHECK(message.delivery_count() == count);
        CHECK(message.redelivered() == (count != 0));
        worker.reject(message, false);
        retries.nack(take(retries), false);
    }
    worker.reject(take(worker), true);
    const auto poison = take(retries);
    CHECK(latest_death(poison).get<std::string>("reason") == "delivery_limit");
}

TEST_CASE_FIXTURE(site, "x-max-length-bytes limits the ready bodies of a classic queue") {
    const auto ring = new_queue({{"x-max-length-bytes", 4}});
    fill(ring, {"a", "b", "c", "ddd"});
    CHECK(drain(ring) == texts{"c", "ddd"});

    const auto strict = new_queue({{"x-max-length-bytes", 4}, {"x-overflow", "reject-publish"}});
    fill(strict, {"aaa"});
    CHECK(publisher.publish({.routing_key = strict}, {}, "bb").status() == kind::nacked);
    fill(strict, {"c"});
    client.request(spec::queue::purge{strict});
    fill(strict, {"dddd"});
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
