#include <mutex>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <doctest/doctest.h>

#include <taskwire/work_queue.hpp>

#include "scripted_node.hpp"

/// A client whose broker has lost a node, is slow, or has yet to finish something.
namespace taskwire::test {
namespace {

using client_event::completed;
using client_event::recovered;

constexpr spec::channel::close no_replica{
    406, "PRECONDITION_FAILED - stream 's' does not have a running replica on the local node", 60,
    20};

struct node_and_client {
    node_and_client() {
        options.connect.endpoints = {{"127.0.0.1", node.listener.port(), false}};
        options.connect.protocol.heartbeat = 0s;
        options.connect.protocol.close_timeout = 300ms;
        options.recovery.stable_after = 0s;
        options.recovery.pause_max = 20ms;
        options.on_event = [this](const any_client_event& event) {
            const std::lock_guard lock{mutex};
            events.push_back(event);
        };
        options.connect.on_log = [this](auto, auto text, auto) {
            const std::lock_guard lock{mutex};
            logged += text;
        };
    }

    void open() {
        program = node.serve(client::open(runner.executor(), options, use_future));
        sender = node.serve(program.open_publisher({}, use_future));
    }
    template <class Method>
    void request(const Method& method) {
        node.serve(program.request(method, use_future));
    }
    void declare_and_bind(const std::string& queue) {
        request(spec::queue::declare{.queue = queue, .durable = true});
        request(spec::queue::bind{queue, "events"});
    }
    void consume(const std::string& queue) {
        consumers.push_back(node.serve(program.open_consumer(queue, {}, use_future)));
    }
    std::future<publish_outcome> publish() const {
        return sender.publish({.exchange = "events"}, {}, "news", use_future);
    }
    void lose(std::set<std::string> dead_queues = {}) {
        node.dead_queues = std::move(dead_queues);
        node.hang_up();
        await<client_event::lost>();
    }
    template <class Event>
    Event await() {
        std::optional<Event> found;
        node.serve_until([&] {
            const std::lock_guard lock{mutex};
            for (; !found && !events.empty(); events.pop_front())
                if (const auto* event = std::get_if<Event>(&events.front()))
                    found = *event;
            return found.has_value();
        });
        return found.value();
    }

    std::mutex mutex;
    std::deque<any_client_event> events;
    std::string logged;
    asio::cancellation_signal cancellation;
    client_thread runner;
    scripted_node node;
    client_options options;
    client program;
    publisher sender;
    std::vector<consumer> consumers;
};

/// Three hosts, which all lead to the scripted node.
struct client_of_three_hosts : node_and_client {
    client_of_three_hosts() {
        options.connect.endpoints.resize(3, options.connect.endpoints.front());
        options.leave_silent_node = true;
        node.cut_off_count = 100;
    }

    void open_with_timeout(std::chrono::milliseconds timeout) {
        open();
        sender = node.serve(program.open_publisher(
            {.confirm_timeout = timeout, .on_loss = on_loss::report}, use_future));
    }
};

} // namespace

TEST_CASE_FIXTURE(client_of_three_hosts, "a publisher leaves a node that confirms nothing") {
    node.cut_off_count = 1;
    open();
    sender = node.serve(program.open_publisher({.on_loss = on_loss::publish_again}, use_future));
    auto outcome = publish();
    const auto hasty = node.serve(
        program.open_publisher({.confirm_timeout = 8s, .on_loss = on_loss::report}, use_future));
    const auto lost = node.serve(hasty.publish({.exchange = "events"}, {}, "news", use_future));
    CHECK(lost.code() == errc::confirms_missed);
    CHECK(await<client_event::lost>().why.code == errc::confirms_missed);
    const auto resent = node.serve(std::move(outcome));
    CHECK(resent.confirmed());
    CHECK(resent.may_be_duplicated());
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(client_of_three_hosts, "a work queue leaves by its own timeout") {
    node.cut_off_count = 1;
    open();
    const auto tasks = node.serve(work_queue::open(program, "jobs", {.timeout = 8s}, use_future));
    node.serve(tasks.submit("task", {.timeout = 1h}, use_future));
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(client_of_three_hosts, "a publisher stays on a silent node") {
    SUBCASE("by default") {
        options.leave_silent_node = client_options{}.leave_silent_node;
    }
    SUBCASE("if it may not reconnect") {
        options.recovery.reconnect_for = 0s;
    }
    SUBCASE("if there is no other host") {
        options.connect.endpoints.resize(1);
    }
    open_with_timeout(300ms);
    CHECK(node.serve(publish()).code() == errc::request_timed_out);
    CHECK(node.connection_count == 1);
}

TEST_CASE_FIXTURE(client_of_three_hosts, "a frozen node is left only at the heartbeat timeout") {
    options.connect.protocol.heartbeat = 2s; // the scripted node sends none
    open_with_timeout(6s);
    const auto outcome = publish();
    CHECK(await<client_event::lost>().why.code == errc::heartbeat_missed);
}

TEST_CASE_FIXTURE(client_of_three_hosts, "a publisher stays during an alarm") {
    open_with_timeout(6s);
    auto outcome = publish();
    node.serve_until([&] { return node.received["basic.publish"] == 1; });
    node.raise_alarm();
    CHECK(node.serve(std::move(outcome)).code() == errc::request_timed_out);
    CHECK(node.connection_count == 1);
}

namespace {

/// A client that has reported the failure of its binding, because the exchange is missing.
struct client_without_exchange : node_and_client {
    void lose_exchange() {
        options.recovery.retry_refused_for = 1ms;
        open();
        declare_and_bind("jobs");
        node.refusals["queue.bind"] = {404, "NOT_FOUND - no exchange 'events' in vhost '/'", 50,
                                       20};
        lose();
        const auto report = await<completed>();
        REQUIRE(report.failures.size() == 1);
        CHECK(report.failures[0].what == "queue.bind jobs to events");
    }
    /// Lets the client's timers run, by means of a request that times out.
    void await_timeout() {
        node.dead_queues = {"dead"};
        CHECK_THROWS(request(spec::queue::declare{.queue = "dead", .passive = true}));
    }
};

} // namespace

TEST_CASE_FIXTURE(client_without_exchange, "a failed binding is retried until its exchange comes") {
    lose_exchange();
    const int attempt_count = node.received["queue.bind"];
    node.serve_until([&] { return node.received["queue.bind"] >= attempt_count + 3; });
    node.refusals.clear();
    const auto report = await<completed>();
    CHECK(report.rebound == std::vector<std::string>{"queue.bind jobs to events"});
    CHECK(report.failures.empty());
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(client_without_exchange, "a failed binding is not retried") {
    options.connect.protocol.request_timeout = 1s;
    SUBCASE("without retry_missing_bindings") {
        options.recovery.retry_missing_bindings = false;
        lose_exchange();
    }
    SUBCASE("during an alarm") {
        lose_exchange();
        node.raise_alarm();
        request(spec::basic::qos{}); // its answer follows the alarm
        request(spec::basic::qos{}); // the node has now seen what was under way
    }
    const int attempt_count = node.received["queue.bind"];
    await_timeout();
    CHECK(node.received["queue.bind"] == attempt_count);
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(node_and_client, "what a publisher or a consumer declares is restored") {
    open();
    int recorded_count = 1;
    SUBCASE("by default") {}
    SUBCASE("but not for the tools") {
        std::promise<void> is_set;
        asio::post(program.get_executor(), [&] {
            program.shared().core()->ignore_member_requests();
            is_set.set_value();
        });
        is_set.get_future().get();
        sender = node.serve(program.open_publisher({}, use_future));
        recorded_count = 0;
    }
    consume("jobs");
    node.serve(sender.request(spec::exchange::declare{.exchange = "events", .durable = false},
                              use_future));
    node.serve(sender.request(spec::queue::declare{.queue = "jobs", .durable = true}, use_future));
    node.serve(consumers[0].request(spec::queue::bind{"jobs", "events"}, use_future));
    lose();
    await<recovered>();
    for (const auto* method : {"exchange.declare", "queue.declare", "queue.bind"})
        CHECK(node.received[method] == recorded_count);
}

TEST_CASE_FIXTURE(node_and_client, "a queue does not expire while its host is silent") {
    options.connect.protocol.heartbeat = 1s; // the scripted node sends none
    open();
    const table expiry{{"x-expires", 1s}};
    request(spec::queue::declare{.queue = "session", .durable = true, .arguments = expiry});
    CHECK(await<client_event::lost>().why.code == errc::heartbeat_missed);
    CHECK(await<recovered>().restored == 1);
}

TEST_CASE_FIXTURE(node_and_client, "twenty silent queues block one channel, and keep the host") {
    node.channel_max = 4;
    open();
    std::set<std::string> dead;
    for (int number = 0; number < 20; ++number)
        declare_and_bind(*dead.insert("dead" + std::to_string(number)).first);
    declare_and_bind("changed");
    declare_and_bind("healthy");
    consume("healthy");
    node.queue_refusals["changed"] = {406, "PRECONDITION_FAILED - inequivalent arg", 50, 10};
    lose(dead);
    const auto report = await<recovered>();
    REQUIRE(report.failures.size() == 1);
    CHECK(report.failures[0].what == "queue.declare changed");
    CHECK(node.serve(publish()).confirmed());
    CHECK(node.bindings_at_last_publish == 22);
    node.serve_until([&] { return node.consumers.contains("healthy"); });
    declare_and_bind("new");
    CHECK(node.blocked_channel_count() == 1);
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(node_and_client, "a silent queue takes no channel that a member needs") {
    node.channel_max = 2;
    open();
    declare_and_bind("dead");
    consume("dead");
    lose({"dead"});
    CHECK(await<recovered>().failures.empty());
    CHECK(node.serve(publish()).confirmed());
    CHECK(node.received["basic.consume"] == 0);
    node.dead_queues.clear();
    CHECK(await<completed>().consumers == 1);
}

TEST_CASE_FIXTURE(node_and_client, "a slow, empty broker gets no message before the bindings") {
    open();
    declare_and_bind("first");
    declare_and_bind("second");
    node.slow_queues = {"first", "second"};
    lose();
    auto outcome = publish();
    node.serve_until([&] { return node.blocked_channel_count() == 2; });
    node.slow_queues.erase("first");
    node.serve_until([&] { return node.received["queue.declare"] == 3; });
    const auto silent_at = std::chrono::steady_clock::now() + 2500ms;
    node.serve_until([&] { return std::chrono::steady_clock::now() > silent_at; });
    CHECK(node.received["confirm.select"] == 0);
    node.slow_queues.clear();
    CHECK(node.serve(std::move(outcome)).confirmed());
    CHECK(node.bindings_at_last_publish == 2);
    CHECK(await<recovered>().restored == 4);
}

TEST_CASE_FIXTURE(node_and_client, "recovery ends without a silent consumer, whose answer counts") {
    open();
    consume("dead");
    lose({"dead"});
    const auto report = await<recovered>();
    REQUIRE(report.refused_for_now.size() == 1);
    CHECK(report.refused_for_now[0].what == "basic.consume dead");
    SUBCASE("it starts") {
        node.dead_queues.clear();
        CHECK(await<completed>().consumers == 1);
        CHECK(node.received["basic.consume"] == 1);
    }
    SUBCASE("its queue is gone") {
        node.refusals["basic.consume"] = {404, "NOT_FOUND - no queue 'dead'", 60, 20};
        node.dead_queues.clear();
        CHECK(await<completed>().failures.size() == 1);
        CHECK(failure_of(consumers[0].next(use_future)).code() == reply_code::not_found);
    }
    SUBCASE("it is closed") {
        consumers.clear();
        CHECK(await<completed>().failures.empty());
    }
    SUBCASE("the connection is lost again") {
        lose();
        node.serve_until([&] { return node.consumers.contains("dead"); });
        CHECK(await<recovered>().failures.empty());
    }
}

TEST_CASE_FIXTURE(node_and_client, "a consumer that stays silent beyond the request timeout") {
    options.connect.protocol.request_timeout = 5s;
    bool is_retried = true;
    SUBCASE("is retried when its channel is free") {}
    SUBCASE("also after retry_refused_for") {
        options.connect.protocol.request_timeout = 12s;
        options.recovery.retry_refused_for = 9s;
    }
    SUBCASE("ends after twice that time") {
        options.recovery.retry_refused_for = 1ms;
        is_retried = false;
    }
    open();
    consume("dead");
    lose({"dead"});
    if (is_retried) {
        node.serve_until([&] {
            const std::lock_guard lock{mutex};
            return logged.find("no reply to basic.consume") != std::string::npos;
        });
        CHECK(node.blocked_channel_count() == 1);
        node.dead_queues.clear();
    }
    const auto report = await<completed>();
    CHECK(report.consumers == (is_retried ? 1 : 0));
    CHECK(report.failures.size() == (is_retried ? 0 : 1));
    if (!is_retried)
        CHECK_THROWS_WITH(take(consumers[0].next(use_future)), doctest::Contains("queue 'dead'"));
    CHECK(node.connection_count == 2);
}

TEST_CASE_FIXTURE(node_and_client, "a bind without a guard waits for the former exclusive queue") {
    open();
    request(spec::exchange::declare{
        .exchange = "events", .type = "fanout", .durable = false, .auto_delete = true});
    request(spec::queue::declare{.exclusive = true});
    request(spec::queue::bind{"amq.gen-1", "events"});
    node.refusals["exchange.bind"] = {403, "ACCESS_REFUSED", 40, 30};
    node.queue_refusals["amq.gen-1"] = {405, "RESOURCE_LOCKED", 50, 10};
    lose();
    node.serve_until(
        [&] { return node.received["queue.declare"] + node.received["queue.bind"] == 3; });
    CHECK(node.received["queue.bind"] == 0);
    SUBCASE("until it is gone") {
        node.queue_refusals["amq.gen-1"] = {404, "NOT_FOUND - no queue 'amq.gen-1'", 50, 10};
    }
    SUBCASE("but not for ever") {}
    CHECK(await<recovered>().restored == 3);
    const std::lock_guard lock{mutex};
    CHECK(logged.find("write permission on the auto-delete exchange 'events'") !=
          std::string::npos);
}

TEST_CASE_FIXTURE(node_and_client, "a new consumer waits for the replica of its stream") {
    open();
    node.refusals["basic.consume"] = no_replica;
    auto opening = program.open_consumer("s", {}, use_future);
    const auto finish = [&] { node.serve(std::move(opening)); };
    node.serve_until([&] { return node.received["basic.consume"] == 1; });
    SUBCASE("until it runs") {
        node.refusals.clear();
        CHECK_NOTHROW(finish());
    }
    SUBCASE("through a loss") {
        node.refusals.clear();
        lose();
        CHECK_NOTHROW(finish());
    }
    SUBCASE("but not for ever") {
        CHECK_THROWS_WITH(finish(), doctest::Contains("running replica"));
    }
    SUBCASE("and for nothing else") {
        node.refusals["basic.consume"] = {406, "PRECONDITION_FAILED - invalid arg", 60, 20};
        CHECK_THROWS_WITH(finish(), doctest::Contains("invalid arg"));
        CHECK(node.received["basic.consume"] == 2);
    }
}

TEST_CASE_FIXTURE(node_and_client, "a connection's wait for a replica can be cancelled") {
    const auto link =
        node.serve(connection::connect(runner.executor(), options.connect, use_future));
    node.refusals["basic.consume"] = no_replica;
    auto opening = consumer::open(link, "s", {},
                                  asio::bind_cancellation_slot(cancellation.slot(), use_future));
    node.serve_until([&] { return node.received["channel.close-ok"] == 1; });
    asio::post(runner.io, [this] { cancellation.emit(asio::cancellation_type::terminal); });
    CHECK_THROWS_WITH(node.serve(std::move(opening)), doctest::Contains("aborted"));
}

TEST_CASE_FIXTURE(node_and_client, "the error of a cancel names a stopped node and the remedy") {
    open();
    consume("orders");
    node.cancel_consumer("orders");
    const auto error = failure_of(consumers[0].next(use_future));
    CHECK(error.code() == errc::consumer_cancelled);
    for (const char* words : {"'orders'", "node has stopped", "on_cancel::consume_again"})
        CHECK(std::string_view{error.what()}.find(words) != std::string_view::npos);
}

} // namespace taskwire::test
