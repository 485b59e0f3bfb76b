#include <asio/use_future.hpp>

#include <taskwire/detail/broker/broker_version.hpp>
#include <taskwire/work_queue.hpp>

#include "played.hpp"

/// `work_queue` on a scripted server, for the faults that a real broker cannot produce on demand.
namespace taskwire::test::work_queues {
namespace {

/// A work queue whose broker the test plays.
struct played_work_queue {
    explicit played_work_queue(const client_options& options = {},
                               const work_queue_options& queue_options = {})
        : pair{{}, options} {
        auto opening =
            aside([&] { return blocking::work_queue::open(*pair.near, "q", queue_options); });
        accept_check_and_publisher();
        tasks = opening.get();
    }
    ~played_work_queue() { pair.far.reset(); }

    void accept_close(std::uint16_t channel) {
        pair.far.expect<spec::channel::close>();
        pair.far.send(channel, spec::channel::close_ok{});
    }
    void accept_check_and_publisher() {
        const auto side = pair.far.open_channel();
        pair.far.expect<spec::queue::declare>();
        pair.far.send(side, spec::queue::declare_ok{"q"});
        accept_close(side);
        played::accept_publisher(pair.far);
    }
    void expect_consume(std::uint16_t channel) {
        pair.far.expect<basic::qos>();
        pair.far.send(channel, basic::qos_ok{});
        pair.far.expect<basic::consume>();
    }
    void accept_reply_queue(std::uint16_t channel) {
        pair.far.expect<spec::queue::declare>();
        pair.far.send(channel, spec::queue::declare_ok{});
        expect_consume(channel);
        pair.far.send(channel, basic::consume_ok{"c"});
    }
    arrived_message confirm() {
        auto task = pair.far.expect_message();
        pair.far.send(task.channel, basic::ack{++sequence});
        return task;
    }
    void reply(std::uint16_t channel, const arrived_message& task) {
        pair.far.send_message(channel, basic::deliver{"c", 1},
                              {.correlation_id = task.properties().correlation_id}, task.body);
    }

    played pair;
    blocking::work_queue tasks;
    std::uint64_t sequence = 0;
};

} // namespace

TEST_SUITE_BEGIN("scripted");

TEST_CASE_FIXTURE(played_work_queue,
                  "a work queue says why a task is late, and closes without the broker") {
    std::string_view cause = "the broker has an alarm, or queue 'q'";
    SUBCASE("if the broker is silent") {}
    SUBCASE("if the connection is lost") {
        pair.far.reset();
        pair.far = pair.listener.accept();
        cause = "there is no connection (";
    }
    CHECK(says(thrown_by([&] { return tasks.call("", {.timeout = 10ms}); }), cause));
    CHECK_NOTHROW(tasks.close());
}

TEST_CASE_FIXTURE(played_work_queue, "a silent reply queue is replaced, and holds up no submit") {
    const auto early = tasks.start_call("early");
    auto old_channel = pair.far.open_channel();
    accept_reply_queue(old_channel);
    const auto first = confirm();
    pair.far.send(old_channel, spec::channel::close{541, "the node is down"});
    pair.far.expect<spec::channel::close_ok>();
    old_channel = pair.far.open_channel();
    expect_consume(old_channel);

    const auto late = tasks.start_call("late");
    static_cast<void>(tasks.start_submit("submit"));
    CHECK(confirm().body == "submit");
    const auto new_channel = pair.far.open_channel();
    accept_reply_queue(new_channel);
    const auto second = confirm();
    CHECK(second.properties().reply_to != first.properties().reply_to);
    reply(new_channel, second);
    CHECK(late.get().output() == "late");
    pair.far.send(old_channel, basic::consume_ok{"c"});
    reply(old_channel, first);
    CHECK(early.get().output() == "early");
}

TEST_CASE("an unanswered quorum reply queue keeps its name until it can be deleted") {
    client_options options;
    options.connect.protocol.request_timeout = 3s;
    played_work_queue queue{options, {.reply_queue_type = queue_type::quorum}};
    auto& broker = queue.pair.far;
    const auto call = queue.tasks.start_call("");
    const auto silent = broker.open_channel();
    const std::string name{broker.expect<spec::queue::declare>()->queue};
    queue.accept_close(silent);
    const auto answering = broker.open_channel();
    REQUIRE(broker.expect<spec::queue::declare>()->queue == name);
    broker.send(answering, spec::queue::declare_ok{});
    CHECK(broker.expect<spec::queue::delete_>()->queue == name);
    queue.accept_reply_queue(broker.open_channel());
    const auto task = queue.confirm();
    CHECK(task.properties().reply_to != name);

    broker.send(answering, spec::channel::close{404, "NOT_FOUND - failed due to timeout", 50, 40});
    broker.expect<spec::channel::close_ok>();
    broker.open_channel();
    CHECK(broker.expect<spec::queue::delete_>()->queue == name);
}

TEST_CASE_FIXTURE(played_work_queue, "only a call with a finite timeout carries it") {
    const auto next_timeout = [&] {
        const auto task = confirm();
        const auto header =
            task.properties().headers.value_or(table_view{}).find("taskwire-call-timeout");
        return header ? header->as_integer() : std::nullopt;
    };
    const auto usual = tasks.start_call("");
    accept_reply_queue(pair.far.open_channel());
    CHECK(next_timeout() == 30'000);
    const table forwarded{{"taskwire-call-timeout", 1}};
    const auto patient = tasks.start_call("", {.headers = forwarded, .timeout = 1h});
    CHECK(next_timeout() == 3'600'000);
    const auto endless =
        tasks.start_call("", {.headers = forwarded, .timeout = std::chrono::milliseconds::max()});
    CHECK_FALSE(next_timeout());
    const auto submit = tasks.start_submit("");
    CHECK_FALSE(next_timeout());
}

TEST_CASE_FIXTURE(played_work_queue, "a call fails at once if the broker allows no reply queue") {
    const auto call = tasks.start_call("");
    pair.far.open_channel();
    pair.far.expect<spec::queue::declare>();
    pair.far.send(0, spec::connection::close{541, "classic queues are disabled", 50, 10});
    CHECK(says(thrown_by([&] { return call.get(); }), "classic queues are disabled"));
}

TEST_CASE_FIXTURE(played_work_queue, "a call that times out says that its queue is gone") {
    const auto first = tasks.start_call("");
    accept_reply_queue(pair.far.open_channel());
    confirm();
    const auto call = tasks.start_call("", {.timeout = 1s});
    confirm();
    const auto side = pair.far.open_channel();
    CHECK(pair.far.expect<spec::queue::declare>()->passive);
    pair.far.send(side, spec::channel::close{404, "NOT_FOUND - no queue 'q'", 50, 10});
    const auto thrown = thrown_by([&] { return call.get(); });
    CHECK(thrown.code() == errc::call_timed_out);
    CHECK(says(thrown, "queue 'q' was deleted"));
}

TEST_CASE_FIXTURE(played_work_queue, "a blocking submit waits for room, within its timeout") {
    const auto large =
        tasks.start_submit(std::string(work_queue_options{}.unconfirmed_bytes_max, 'x'));
    const auto late = tasks.start_submit("late", {.timeout = 10ms});
    CHECK(late.is_ready());
    CHECK(thrown_by([&] { return late.get(); }).code() == errc::request_timed_out);
    auto waiting = aside([&] { return tasks.start_submit("next"); });
    CHECK(waiting.wait_for(10ms) == std::future_status::timeout);
    confirm();
    const auto next = waiting.get();
    CHECK(confirm().body == "next");
    CHECK_NOTHROW(next.get());
}

TEST_CASE_FIXTURE(played_work_queue, "a task waits for its queue's leader, on new channels") {
    const auto task = tasks.start_submit("", {.id = "m-1"});
    for (int i = 0; i < 2; ++i) {
        const auto channel = pair.far.expect_message().channel;
        pair.far.send(channel, basic::nack{1});
        accept_close(channel);
        accept_check_and_publisher();
    }
    confirm();
    CHECK(task.get() == "m-1");
}

TEST_CASE_FIXTURE(played_work_queue, "a large task without a confirm does not stop the next one") {
    const auto small = tasks.start_submit("");
    confirm();
    const auto large = tasks.start_submit(std::string(5'000, 'x'));
    const auto next = tasks.start_submit("next");
    pair.far.expect_message();
    CHECK_FALSE(next.wait_for(2s)); // it is held back for 5 s, the time limit of a read
    const auto last = pair.far.expect_message();
    CHECK(last.body == "next");
    pair.far.send(last.channel, basic::ack{3, true});
    CHECK_NOTHROW(next.get());
}

TEST_CASE("closing the client does not wait for a call's long timeout") {
    const played_work_queue queue{flushing_for(100ms)};
    const auto task = queue.tasks.start_call("", {.id = "m-1", .timeout = 1h});
    CHECK(says(thrown_by([&] { queue.pair.near->close(); }), "task 'm-1'"));
}

TEST_CASE("closing the client fails if the recovery gives up meanwhile") {
    client_options options;
    options.recovery.retry_refused_for = 0ms;
    played_work_queue queue{options};
    played& pair = queue.pair;
    const auto call = queue.tasks.start_call("");
    queue.accept_reply_queue(pair.far.open_channel());
    const auto channel = pair.far.expect_message().channel;
    const auto task = queue.tasks.start_submit("");
    pair.far.expect_message();
    pair.far.send(channel, basic::ack{1});
    auto closing = aside([&] { pair.near->close(); });
    CHECK_THROWS(call.get()); // so the close has begun
    pair.far.reset();
    pair.far = pair.listener.accept();
    pair.far.expect_header();
    pair.far.send_start();
    pair.far.expect<spec::connection::start_ok>();
    pair.far.send(0, spec::connection::close{403, "ACCESS_REFUSED - Login was refused", 0, 0});
    pair.far.expect<spec::connection::close_ok>();
    pair.far.hang_up();
    CHECK(thrown_by([&] { closing.get(); }).code() == errc::login_refused);
}

TEST_CASE_FIXTURE(played_work_queue, "closing the client reports a task that is not confirmed") {
    const auto task = tasks.start_submit("", {.id = "m-1", .timeout = 1s});
    CHECK(says(thrown_by([&] { pair.near->close(); }), "task 'm-1' is not confirmed"));
}

TEST_CASE_FIXTURE(played_work_queue,
                  "closing the client interrupts a thread whose task is unsent") {
    auto calling = aside([&] { return tasks.call("", {.id = "m-1", .timeout = 10s}); });
    pair.far.open_channel(); // for the reply queue, which it never gets
    const auto closing = aside([&] { pair.near->close(1s); });
    CHECK(says(thrown_by([&] { return calling.get(); }), "task 'm-1' was not submitted"));
}

TEST_CASE("an empty handle throws, also on Asio") {
    CHECK(says(thrown_by([] { return work_queue{}.close(asio::use_future); }), "is empty"));
    CHECK(says(thrown_by([] { return client{}.open_publisher(); }), "is empty"));
    CHECK(says(thrown_by([] { return publisher{}.publish({}, {}, ""); }), "is empty"));
    CHECK(says(thrown_by([] { return consumer{}.next(); }), "is empty"));
    CHECK(says(thrown_by([] { return connection{}.open_channel(); }), "is empty"));
    CHECK(says(thrown_by([] { blocking::pending<std::string>{}.cancel(); }), "is empty"));
}

TEST_CASE("only a call's default timeout includes its delay") {
    using request = detail::task_request;
    constexpr auto endless = std::chrono::milliseconds::max();
    CHECK(request(request::kind::call, "", {.delay = 5s}).timeout_or(2s) == 7s);
    CHECK(request(request::kind::call, "", {.delay = 5s}).timeout_or(endless) == endless);
    CHECK(request(request::kind::call, "", {.delay = 5s, .timeout = 6s}).timeout_or(2s) == 6s);
    CHECK(request(request::kind::submit, "", {.delay = 5s}).timeout_or(2s) == 2s);
}

TEST_CASE("a user who may declare nothing uses the delay queues of an administrator") {
    using detail::task_format::retry_priority;
    detail::work_queue_topology topology{"q", {}};
    topology.set_facts(detail::facts_for({4, 0, 5}));
    const detail::task_request task{
        detail::task_request::kind::submit, "", {.delay = 10s, .priority = 9}};
    while (const auto next = topology.next(task)) {
        const bool is_found = next->is_passive && next->queue.name() == "q.retry.high.1000";
        REQUIRE_FALSE(
            topology.on_answer(*next, is_found ? failure{} : failure{reply_code::access_refused}));
    }
    CHECK(topology.choose_delay_queue(1s, 9) == retry_priority::high);
    CHECK(topology.choose_delay_queue(1s, 4) == retry_priority::normal);
    CHECK(topology.choose_delay_queue(10s, 9) == retry_priority::normal);
}

TEST_SUITE_END();

} // namespace taskwire::test::work_queues
