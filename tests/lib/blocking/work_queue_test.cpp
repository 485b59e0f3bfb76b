#include <cstdlib>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>

#include <taskwire/work_queue.hpp>

#include "played.hpp"

/// Both kinds of `work_queue` on the RabbitMQ of $AMQP_URL. The test takes the worker's part, to
/// choose when and what it replies; library_interop_test.py has real workers.
namespace taskwire::test::work_queues {
namespace {

struct with_work_queue {
    ~with_work_queue() {
        for (const char* suffix : {"", ".failed", ".retry.1000", ".retry.high.1000"})
            CHECK_NOTHROW(remove(name + suffix));
    }

    blocking::work_queue open(const work_queue_options& options = {},
                              table_view arguments = {}) const {
        peer.request(spec::queue::declare{.queue = name, .durable = true, .arguments = arguments});
        return blocking::work_queue::open(own_client, name, options);
    }
    delivery take() {
        if (!worker)
            worker = peer.open_consumer(name, {.no_ack = true});
        auto task = worker.next_within(60s);
        if (!task)
            throw std::runtime_error{"no task has come"};
        return std::move(*task);
    }
    static std::string_view reply_queue(const delivery& task) {
        return task.properties().reply_to.value_or("");
    }
    /// False if the reply queue does not exist.
    bool reply(const delivery& task, std::string_view output, table_view headers = {}) const {
        return replies
            .publish({.routing_key = reply_queue(task), .mandatory = true},
                     {.headers = headers, .correlation_id = task.properties().correlation_id},
                     output)
            .confirmed();
    }
    void remove(std::string_view queue) const {
        peer.request(spec::queue::delete_{.queue = queue});
    }
    /// Forces a reconnect: RabbitMQ closes a connection that publishes with the flag `immediate`.
    void reconnect() const {
        const auto sender = own_client.open_publisher();
        CHECK_FALSE(sender.publish({.immediate = true}, {}, "").confirmed());
        CHECK(sender.publish({.mandatory = false}, {}, "").confirmed());
    }

    const char* variable = std::getenv("AMQP_URL");
    std::string url = variable != nullptr ? variable : "AMQP_URL is not set";
    std::string name = "tasks-" + detail::task_format::uuid_source{}.next();
    blocking::client own_client{url};
    blocking::client peer{url};
    blocking::publisher replies = peer.open_publisher();
    blocking::consumer worker;
};

asio::awaitable<work_queue> open_and_submit(std::string url, std::string name) {
    const auto options = client_options::from_uri(url);
    const auto owner = co_await client::open(co_await asio::this_coro::executor, options);
    auto tasks = co_await work_queue::open(owner, name);
    const auto id = co_await tasks.submit("first", {.id = "m-1"});
    CHECK(id == "m-1");
    co_return tasks;
}

template <class Result>
Result run_until(asio::io_context& io, std::future<Result> done) {
    const auto end = std::chrono::steady_clock::now() + 60s;
    while (done.wait_for(0s) != std::future_status::ready) { // another thread may set it
        REQUIRE(std::chrono::steady_clock::now() < end);
        io.run_one_for(10ms);
    }
    return done.get();
}

} // namespace

TEST_SUITE_BEGIN("work-queue");

TEST_CASE_FIXTURE(with_work_queue, "a submitted task has its id and its options") {
    const table headers{{"tenant", "acme"}};
    const auto id = open().submit("hi", {.ttl = 1h,
                                         .priority = 3,
                                         .type = "mail",
                                         .content_type = "text/plain",
                                         .headers = headers});
    const auto task = take();
    const auto found = task.properties();
    CHECK(task.body() == "hi");
    CHECK(found.message_id == id);
    CHECK(found.expiration == "3600000");
    CHECK(found.priority == 3);
    CHECK(found.type == "mail");
    CHECK(found.content_type == "text/plain");
    CHECK_FALSE(found.reply_to);
    CHECK(table{task.headers()}.erase("taskwire-sequence") == headers);
}

TEST_CASE_FIXTURE(with_work_queue, "calls with one id each get their own first reply") {
    const auto tasks = open();
    const auto first_call = tasks.start_call("1", {.id = "same"});
    const auto second_call = tasks.start_call("2", {.id = "same"});
    const auto first = take();
    const auto second = take();
    CHECK(reply_queue(first) == reply_queue(second));
    CHECK_FALSE(first_call.is_ready());
    reply(second, "two",
          table{{"taskwire-error", "why"},
                {"reply-status", 65},
                {"reply-attempt", 2},
                {"reply-stderr", "tail"}});
    reply(second, "again");
    reply(first, "one");
    CHECK(first_call.get().ok());
    CHECK(first_call.get().output() == "one");
    CHECK(first_call.get().status() == -1);
    CHECK(second_call.is_ready());
    const auto failed = second_call.get();
    CHECK_FALSE(failed.ok());
    CHECK(failed.id() == "same");
    CHECK(failed.output() == "two");
    CHECK(failed.error() == "why");
    CHECK(failed.status() == 65);
    CHECK(failed.attempt() == 2);
    CHECK(failed.stderr_tail() == "tail");
}

TEST_CASE_FIXTURE(with_work_queue, "a late reply is not taken for that of the next call") {
    const auto tasks = open();
    const auto patient = tasks.start_call("", {.timeout = std::chrono::milliseconds::max()});
    const auto first = take();
    const auto late = thrown_by([&] { return tasks.call("", {.id = "m-2", .timeout = 500ms}); });
    CHECK(late.code() ==
          (says(late, "'m-2' was submitted") ? errc::call_timed_out : errc::request_timed_out));
    reply(take(), "late");
    reply(first, "own");
    CHECK(patient.get().output() == "own");
}

TEST_CASE_FIXTURE(with_work_queue, "a missing or deleted work queue is an error") {
    CHECK(says(thrown_by([&] { return blocking::work_queue::open(own_client, name); }),
               ".create = true"));
    const auto tasks = open({.create = true});
    remove(name);
    CHECK(thrown_by([&] { return tasks.submit("", {.delay = 1s}); }).code() ==
          reply_code::not_found);
    const auto thrown = thrown_by([&] { return tasks.submit(""); });
    CHECK(thrown.code() == reply_code::not_found);
    CHECK(says(thrown, "was deleted"));
    CHECK(says(thrown, "was not submitted"));
    open();
    CHECK_NOTHROW(tasks.submit(""));
}

TEST_CASE_FIXTURE(with_work_queue, "a full work queue is an error") {
    const auto tasks = open({}, table{{"x-max-length", 1}, {"x-overflow", "reject-publish"}});
    tasks.submit("");
    const auto thrown = thrown_by([&] { return tasks.call(""); });
    CHECK(thrown.code() == errc::nacked);
    CHECK(says(thrown, "queue '" + name + "' may be full"));
}

TEST_CASE_FIXTURE(with_work_queue, "a delay queue with other arguments is not used") {
    const auto tasks = open();
    peer.request(spec::queue::declare{.queue = name + ".retry.1000", .durable = true});
    CHECK(says(thrown_by([&] { return tasks.submit("", {.delay = 1s}); }), "inequivalent arg"));
    remove(name + ".retry.1000");
    tasks.submit("later", {.delay = 1s, .priority = 9});
    CHECK(take().headers().find("x-death"));
}

TEST_CASE_FIXTURE(with_work_queue, "a deleted reply queue fails only the calls in flight") {
    const auto tasks = open();
    const auto lost = tasks.start_call("");
    remove(reply_queue(take()));
    CHECK(thrown_by([&] { return lost.get(); }).code() == reply_code::not_found);
    const auto next = tasks.start_call("");
    reply(take(), "fine");
    CHECK(next.get().output() == "fine");
}

TEST_CASE_FIXTURE(with_work_queue, "a quorum reply queue gets the results, and is deleted") {
    const auto tasks = open({.reply_queue_type = queue_type::quorum});
    const auto call = tasks.start_call("");
    const auto task = take();
    const table classic{
        {"x-queue-type", "classic"}, {"x-expires", 86'400'000}, {"x-overflow", "reject-publish"}};
    const spec::queue::declare as_classic{
        .queue = reply_queue(task), .durable = true, .arguments = classic};
    CHECK(says(thrown_by([&] { return peer.request(as_classic); }),
               "inequivalent arg 'x-queue-type'"));
    reply(task, "fine");
    CHECK(call.get().output() == "fine");
    tasks.close();
    CHECK_FALSE(reply(task, ""));
}

TEST_CASE_FIXTURE(with_work_queue, "a bad name or task is refused, and affects no other") {
    for (const auto& bad : {std::string{}, std::string(213, 'q')})
        CHECK(says(thrown_by([&] { return blocking::work_queue::open(own_client, bad); }),
                   "1 to 212"));
    CHECK(says(thrown_by([&] { return open({.timeout = 0s}); }), "must be positive"));
    CHECK(says(thrown_by([&] { return open({.task_count_max = 0}); }), "must be positive"));
    const auto tasks = open();
    const table copy_to{{"CC", "ann@example.org"}};
    using clock = std::chrono::system_clock;
    for (const auto& bad :
         std::initializer_list<task_options>{{.delay = 1s, .at = clock::now()},
                                             {.delay = 1s, .ttl = 1s},
                                             {.delay = std::chrono::milliseconds::max()},
                                             {.at = clock::time_point::max()},
                                             {.ttl = 0s},
                                             {.headers = copy_to},
                                             {.timeout = 0s}})
        CHECK(thrown_by([&] { return tasks.call("", bad); }).code() == std::errc::invalid_argument);
    CHECK(says(thrown_by([&] { return tasks.submit("", {.id = std::string(256, 'i')}); }),
               "was not submitted"));
    tasks.submit("due", {.at = clock::time_point::min()});
    CHECK(take().body() == "due");
}

TEST_CASE_FIXTURE(with_work_queue,
                  "closing ends calls, finishes submits and deletes the reply queue") {
    auto tasks = open();
    auto call = tasks.start_call("", {.timeout = 1h});
    const auto task = take();
    static_cast<void>(tasks.start_submit("last"));
    SUBCASE("by close") {
        tasks.close();
        CHECK(thrown_by([&] { return call.get(); }).code() == errc::channel_closed);
        CHECK(says(thrown_by([&] { return tasks.submit(""); }), "the work queue is closed"));
    }
    SUBCASE("by the last handle") {
        own_client = {};
        tasks = {};
        call = {};
    }
    CHECK(take().body() == "last");
    CHECK_FALSE(reply(task, ""));
}

TEST_CASE_FIXTURE(with_work_queue, "a call whose result nobody waits for is still submitted") {
    static_cast<void>(open().start_call("wanted"));
    own_client = {};
    CHECK(take().body() == "wanted");
}

TEST_CASE_FIXTURE(with_work_queue, "a work queue ends with its client") {
    const auto tasks = open();
    const auto call = tasks.start_call("", {.timeout = 1h});
    const auto task = take();
    own_client.close();
    CHECK(thrown_by([&] { return call.get(); }).code() == errc::connection_closed);
    CHECK(thrown_by([&] { return tasks.submit(""); }).code() == errc::connection_closed);
    CHECK(thrown_by([&] { return open(); }).code() == errc::connection_closed);
    CHECK_FALSE(reply(task, ""));
}

TEST_CASE_FIXTURE(with_work_queue, "closing the client submits the started tasks") {
    const auto tasks = open();
    for (int i = 0; i < 1'500; ++i)
        static_cast<void>(tasks.start_submit(""));
    const auto call = tasks.start_call("");
    own_client.close();
    CHECK(says(thrown_by([&] { return call.get(); }), "was submitted"));
    CHECK(peer.request(spec::queue::purge{.queue = name})->message_count == 1'501);
}

TEST_CASE_FIXTURE(with_work_queue, "a work queue creates its queue again after a reconnect") {
    const auto tasks = open({.create = true, .type = queue_type::classic});
    remove(name);
    reconnect();
    tasks.submit("again");
    CHECK(take().body() == "again");
}

TEST_CASE_FIXTURE(with_work_queue, "a call gets its result after a reconnect") {
    const auto call = open().start_call("");
    const auto task = take();
    reconnect();
    reply(task, "kept");
    CHECK(call.get().output() == "kept");
}

TEST_CASE_FIXTURE(with_work_queue, "a pending call can be awaited for a while, and cancelled") {
    const auto tasks = open({.task_count_max = 1});
    const auto call = tasks.start_call("");
    const auto task = take();
    CHECK_FALSE(call.wait_for(1ms));
    auto waiting_for_room = aside([&] { return tasks.start_call(""); });
    CHECK(waiting_for_room.wait_for(10ms) == std::future_status::timeout);
    SUBCASE("before its result") {
        call.cancel();
        CHECK(thrown_by([&] { return call.get(); }).code() == std::errc::operation_canceled);
    }
    SUBCASE("which changes no result") {
        reply(task, "done");
        CHECK(call.wait_for(60s));
        call.cancel();
        CHECK(call.get().output() == "done");
    }
    CHECK_NOTHROW(waiting_for_room.get().cancel());
}

TEST_CASE_FIXTURE(with_work_queue, "a work queue bounds its tasks and their bytes") {
    open();
    asio::io_context io;
    const auto owner = run_until(
        io, client::open(io.get_executor(), client_options::from_uri(url), asio::use_future));
    const auto tasks = run_until(
        io, work_queue::open(owner, name, {.task_count_max = 2, .unconfirmed_bytes_max = 4},
                             asio::use_future));
    for (int round = 0; round < 2; ++round) {
        auto first = tasks.submit("123", {}, asio::use_future);
        auto too_large = tasks.submit("45", {}, asio::use_future);
        auto second = tasks.submit("4", {}, asio::use_future);
        auto too_many = tasks.submit("", {}, asio::use_future);
        run_until(io, std::move(first));
        run_until(io, std::move(second));
        CHECK(says(thrown_by([&] { return too_large.get(); }), "unconfirmed_bytes_max"));
        CHECK(says(thrown_by([&] { return too_many.get(); }), "task_count_max"));
    }
}

TEST_CASE_FIXTURE(with_work_queue, "a call on Asio outlives its handles") {
    open();
    asio::cancellation_signal stop;
    std::vector<std::error_code> ends;
    auto captured = std::make_shared<work_queue>();
    const std::weak_ptr handler_state = captured;
    auto io = std::make_unique<asio::io_context>();
    *captured = run_until(*io, asio::co_spawn(*io, open_and_submit(url, name), asio::use_future));
    captured->call("", {.timeout = 1h},
                   asio::bind_cancellation_slot(
                       stop.slot(), [&ends, captured](std::error_code code, const task_result&) {
                           ends.push_back(code);
                       }));
    run_until(*io, captured->submit("last", {}, asio::use_future));
    CHECK(take().body() == "first");
    const auto task = take();
    const auto ends_with = [&](std::error_code expected) {
        *captured = {};
        io->run_for(60s);
        CHECK(io->stopped());
        CHECK(ends == std::vector{expected});
        CHECK_FALSE(reply(task, ""));
    };
    SUBCASE("until its result") {
        reply(task, "");
        ends_with({});
    }
    SUBCASE("until it is cancelled") {
        stop.emit(asio::cancellation_type::all);
        ends_with(make_error_code(asio::error::operation_aborted));
    }
    SUBCASE("but not its io_context") {
        captured.reset();
        io.reset();
        CHECK(handler_state.expired());
        remove(reply_queue(task));
    }
}

TEST_SUITE_END();

} // namespace taskwire::test::work_queues
