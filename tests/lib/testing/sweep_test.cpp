// The sweep must tell consumers that lose work from correct ones.
#include <set>
#include <sstream>

#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("sweep");

enum class ack_order { before_work, after_work };

/// Consumes two orders. The work returns false if it has failed.
void consume_orders(testing::broker& broker, ack_order order,
                    const std::function<bool(const blocking::publisher&, std::string_view)>& work) {
    broker.fill("orders", {"tea", "milk"});
    broker.supervise([&] {
        const blocking::client client{broker.options()};
        const auto publisher = client.open_publisher({.on_loss = on_loss::report});
        const auto consumer = client.open_consumer("orders");
        while (!broker.is_drained("orders")) {
            const auto message = consumer.next_within(1ms);
            if (!message)
                continue;
            if (order == ack_order::before_work) {
                consumer.ack(*message);
                work(publisher, message->body());
            } else if (work(publisher, message->body())) {
                consumer.ack(*message);
            }
        }
    });
}

texts forward_orders(testing::broker& broker, ack_order order) {
    broker.declare_queue("invoices");
    consume_orders(broker, order, [](const blocking::publisher& publisher, std::string_view body) {
        return publisher.publish({.routing_key = "invoices"}, {}, body).confirmed();
    });
    return broker.bodies("invoices");
}

testing::scenario forwards_all(ack_order order) {
    return [order](testing::broker& broker) {
        const auto invoices = forward_orders(broker, order);
        return std::set(invoices.begin(), invoices.end()).size() == 2;
    };
}

testing::scenario stores_all(ack_order order) {
    return [order](testing::broker& broker) {
        std::set<std::string> database;
        consume_orders(broker, order, [&](const blocking::publisher&, std::string_view body) {
            broker.crash_point("insert");
            database.emplace(body);
            return true;
        });
        return database.size() == 2;
    };
}

bool has_failed_at(const testing::sweep_result& result, std::string_view point) {
    return std::ranges::count(result.failures, point, &testing::sweep_result::failed_run::point) ==
           1;
}

std::string report(const testing::sweep_result& result) {
    return (std::ostringstream{} << result).str();
}

TEST_CASE("the sweep passes consumers that acknowledge after their work") {
    for (const auto scenario : {forwards_all, stores_all}) {
        const auto result = testing::sweep(scenario(ack_order::after_work));
        CHECK(result);
        CHECK(result.runs > 30);
    }
}

TEST_CASE("the sweep finds an acknowledgement before a publish, and repeats that run") {
    const auto scenario = forwards_all(ack_order::before_work);
    const auto result = testing::sweep(scenario);
    INFO(result);
    CHECK(has_failed_at(result, "before receiving basic.publish #1"));
    CHECK(has_failed_at(result, "before receiving basic.publish #2"));
    CHECK(report(testing::sweep(scenario, "before receiving basic.publish #2")) ==
          "1 of 1 runs failed\n  before receiving basic.publish #2: the scenario returned false");
}

TEST_CASE("the sweep finds an acknowledgement before local work") {
    const auto result = testing::sweep(stores_all(ack_order::before_work));
    INFO(result);
    CHECK(result.failures.size() == 2);
    CHECK(has_failed_at(result, "crash in insert #1"));
}

TEST_CASE("the sweep finds repeated work") {
    const auto result = testing::sweep([](testing::broker& broker) {
        INFO(broker.fault_point());
        return forward_orders(broker, ack_order::after_work).size() == 2;
    });
    CHECK(has_failed_at(result, "before receiving basic.ack #1"));
}

TEST_CASE("a work queue keeps a submitted task at every point") {
    CHECK(testing::sweep([](testing::broker& broker) {
        broker.supervise([&] {
            const blocking::client client{broker.options()};
            blocking::work_queue::open(client, "jobs", {.create = true}).submit("task");
        });
        return !broker.is_drained("jobs");
    }));
}

TEST_CASE("a run that would never end fails") {
    const testing::scenario never_acknowledges = [](testing::broker& broker) {
        consume_orders(broker, ack_order::after_work, [](const auto&...) { return false; });
        return true;
    };
    const testing::scenario waits_forever = [](testing::broker& broker) {
        broker.declare_queue("empty");
        return blocking::client{broker.options()}.open_consumer("empty").next().has_value();
    };
    for (const auto& scenario : {never_acknowledges, waits_forever})
        CHECK(report(testing::sweep(scenario, 50ms)).ends_with("did not end within 50 ms"));
}

TEST_CASE("a sweep that proves nothing fails") {
    const auto idle = [](const testing::broker&) { return true; };
    CHECK_FALSE(testing::sweep(idle));
    CHECK_FALSE(testing::sweep(idle, "a typo"));
    const auto broken = testing::sweep([](testing::broker& broker) {
        broker.supervise([] { throw std::runtime_error{"broken"}; });
        return true;
    });
    CHECK(report(broken) == "1 of 1 runs failed\n  without a fault: broken");
}

TEST_CASE("supervise does not restart a program after an error of the test broker") {
    testing::broker broker{1ms};
    broker.fail_at("crash in insert #1");
    CHECK_THROWS_AS(broker.crash_point("insert"), testing::crash);
    const auto count_starts = [&](const std::function<void()>& program) {
        int starts = 0;
        CHECK_THROWS(broker.supervise([&] {
            ++starts;
            program();
        }));
        return starts;
    };
    const auto wait = [&] { broker.wait_for_messages("jobs"); };
    const auto wait_with_own_error = [&] {
        CHECK_THROWS_AS(wait(), testing::broker_error);
        throw std::runtime_error{"the service has failed"};
    };
    CHECK(count_starts(wait) == 1);
    CHECK(count_starts(wait_with_own_error) == 1);
    CHECK(count_starts([&] { std::ignore = broker.stats("typo"); }) == 1);
    CHECK(count_starts([&] {
              use_missing_feature(broker);
              wait_with_own_error();
          }) == 1);
    CHECK(count_starts([] { throw std::runtime_error{"a crash"}; }) == 2);
}

TEST_CASE("a missing feature fails a sweep even if the scenario catches its report") {
    const auto result = testing::sweep([](testing::broker& broker) {
        use_missing_feature(broker);
        CHECK_THROWS_AS(broker.verify(), testing::broker_error);
        return true;
    });
    CHECK(result.runs == 1);
    CHECK(report(result).ends_with("does not implement the header 'CC'"));
}

/// Publishes a message until its outcome is final, and checks that the queue has it.
testing::scenario publishes(std::uint8_t mode, const std::set<kind>& final_outcomes) {
    return [=](testing::broker& broker) {
        broker.declare_queue("jobs");
        broker.supervise([&] {
            const auto publisher = blocking::client{broker.options()}.open_publisher();
            const auto outcome =
                publisher.publish({.routing_key = "jobs"}, {.delivery_mode = mode}, "a");
            if (!final_outcomes.contains(outcome.status()))
                throw std::runtime_error{"not published"};
        });
        return !broker.is_drained("jobs");
    };
}

TEST_CASE("only a sweep with nacks finds an ignored nack") {
    const auto scenario = publishes(delivery_mode::persistent, {kind::confirmed, kind::nacked});
    CHECK(testing::sweep(scenario));
    CHECK(testing::sweep({.restarts = true}, scenario));
    const auto result = testing::sweep({.nacks = true}, scenario);
    CHECK(result.failures.size() == 1);
    CHECK(has_failed_at(result, "nack of basic.publish #1"));
    CHECK(report(testing::sweep(scenario, "nack of basic.publish #1")).ends_with("returned false"));
}

TEST_CASE("only a sweep with restarts finds a transient message") {
    const auto scenario = publishes(delivery_mode::transient, {kind::confirmed});
    CHECK(testing::sweep(scenario));
    CHECK(testing::sweep({.nacks = true}, scenario));
    const std::string point = "restart after sending basic.ack #1";
    CHECK(has_failed_at(testing::sweep({.restarts = true}, scenario, 60s), point));
    CHECK(report(testing::sweep(scenario, point)).ends_with("returned false"));
}

TEST_CASE("a sweep with all faults passes a correct relay with two connections") {
    const auto result =
        testing::sweep({.nacks = true, .restarts = true}, [](testing::broker& broker) {
            broker.fill("orders", {"tea"});
            broker.declare_queue("invoices");
            broker.supervise([&] {
                const auto invoices = blocking::client{broker.options()}.open_publisher();
                const auto orders = blocking::client{broker.options()}.open_consumer("orders");
                const spec::basic::properties persistent{.delivery_mode =
                                                             delivery_mode::persistent};
                while (!broker.is_drained("orders")) {
                    const auto order = orders.next_within(1ms);
                    if (order && invoices.publish({"", "invoices"}, persistent, "").confirmed())
                        orders.ack(*order);
                    else if (order)
                        orders.nack(*order, true);
                }
            });
            return !broker.is_drained("invoices");
        });
    CHECK(result);
    CHECK(result.runs > 80);
}

TEST_CASE("a broker names the point at which it fails") {
    testing::broker broker;
    CHECK(broker.fault_point().empty());
    broker.fail_at("crash in insert #1");
    CHECK(broker.fault_point() == "crash in insert #1");
}

TEST_CASE("a result counts the runs that did not reach their point") {
    testing::sweep_result result;
    result.runs = 3;
    result.unreached = {"crash in insert #1"};
    std::ostringstream text;
    text << result;
    CHECK(text.str() == "0 of 3 runs failed, 1 did not reach their point");
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
