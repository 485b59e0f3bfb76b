#include <atomic>
#include <thread>

#include <taskwire/dial.hpp>

#include "played.hpp"

/// Blocking calls against a server that the test plays: silence, losses, the order of answers.
namespace taskwire::test {

TEST_SUITE_BEGIN("scripted");

TEST_CASE("connecting ends at its deadline, with the last reason") {
    server listener;
    auto opening = aside([&] {
        auto options = options_at(listener.port());
        options.connect.credentials_provider = [](proto::credentials&) {
            return make_error_code(std::errc::io_error);
        };
        return blocking::client{options, {.call_timeout = 3s}};
    });
    const auto what = thrown_by([&] { return opening.get(); });
    CHECK(what.code() == errc::request_timed_out);
    CHECK(says(what, "waited 3000 ms for a connection"));
    CHECK(says(what, "no credentials"));
}

TEST_CASE("a late publish is unknown if it was sent, else refused and never sent") {
    played with;
    const auto publisher = with.open_publisher({.unconfirmed_count_max = 1});
    const auto sent = publisher.publish({}, {}, "sent", 20ms);
    CHECK(sent.what() == kind::unknown);
    CHECK(sent.code() == errc::request_timed_out);
    CHECK(publisher.publish({}, {}, "kept back", 20ms).what() == kind::refused);
    CHECK(with.far.expect_message().body == "sent");

    auto third = aside([&] { return publisher.publish({}, {}, "third"); });
    with.far.send(1, basic::ack{1});
    CHECK(with.far.expect_message().body == "third");
    with.far.send(1, basic::nack{2});
    CHECK(third.get().what() == kind::nacked);
}

TEST_CASE("each thread has its own deadline") {
    played with;
    const auto consumer = with.open_consumer();
    const auto publisher = with.open_publisher({.confirm_timeout = 1h});
    auto longest = aside([&] { return publisher.publish({}, {}, "a", 1h); });
    with.far.expect_message();
    const auto began = std::chrono::steady_clock::now();
    auto longer = aside([&] { return publisher.publish({}, {}, "b", 300ms); });
    with.far.expect_message();
    CHECK(!consumer.next_within(1ms));
    CHECK(longer.wait_for(20s) == std::future_status::ready);
    CHECK(std::chrono::steady_clock::now() - began >= 300ms);
    with.far.send(2, basic::ack{2, true});
    CHECK(longest.get().confirmed());
    CHECK(longer.get().code() == errc::request_timed_out);
}

TEST_CASE("a server that stops reading holds no call beyond its deadline") {
    played with{no_deputy};
    const auto publisher = with.open_publisher();
    auto publishing =
        aside([&] { return publisher.publish({}, {}, std::string(32U << 20U, 'x'), 50ms); });
    CHECK(publishing.wait_for(20s) == std::future_status::ready);
    with.far.reset();
    CHECK(publishing.get().code() == errc::request_timed_out);
}

TEST_CASE("a loss ends a publish, whichever way it reads") {
    played with{no_deputy};
    const auto publisher = with.open_publisher({.on_loss = on_loss::report});
    auto publishing = aside([&] { return publisher.publish({}, {}, "m"); });
    with.far.expect_message();
    SUBCASE("by a reset") {
        with.far.reset();
    }
    SUBCASE("by a hang-up") {
        with.far.hang_up();
    }
    const auto outcome = publishing.get();
    CHECK(outcome.what() == kind::unknown);
    CHECK(outcome.code() != errc::request_timed_out);
}

TEST_CASE("a request that is not answered is named") {
    const played with;
    const auto what = thrown_by([&] { return with.near->request(spec::queue::purge{}, 5ms); });
    CHECK(what.code() == errc::request_timed_out);
    CHECK(says(what, "waited 5 ms for queue.purge"));
}

TEST_CASE("a delivery that comes too late is for the next call") {
    played with;
    const auto consumer = with.open_consumer();
    for (const auto time : {std::chrono::milliseconds::min(), 0ms, 5ms})
        CHECK(!consumer.next_within(time));
    with.deliver(1, "late");
    CHECK(consumer.next_within(20s).value().body() == "late");
}

TEST_CASE("a thread that has its answer leaves the socket to one that has not") {
    played with{no_deputy};
    const auto publisher = with.open_publisher();
    std::vector<std::future<publish_outcome>> calls;
    for (int i = 0; i < 4; ++i) {
        calls.push_back(aside([&] { return publisher.publish({}, {}, "m"); }));
        with.far.expect_message();
    }
    for (const auto tag : {1U, 3U, 2U, 4U}) {
        with.far.send(1, basic::ack{tag});
        CHECK(calls[tag - 1].wait_for(20s) == std::future_status::ready);
    }
    with.near->close();
    for (auto& each : calls)
        CHECK(each.get().confirmed());
}

TEST_CASE("one confirm wakes a hundred threads") {
    played with;
    const auto publisher = with.open_publisher();
    std::vector<std::future<publish_outcome>> calls;
    for (int i = 0; i < 100; ++i) {
        calls.push_back(aside([&] { return publisher.publish({}, {}, "m"); }));
        with.far.expect_message();
    }
    with.far.send(1, basic::ack{100, true});
    for (auto& each : calls)
        CHECK(each.get().confirmed());
}

TEST_CASE("the last handle waits for outcomes, then closes in good order") {
    played with;
    blocking::batch{with.open_publisher()}.publish({}, {}, "last");
    auto ending = aside([&] { with.near.reset(); });
    CHECK(with.far.expect_message().body == "last");
    with.far.send(1, basic::ack{1});
    with.far.expect<spec::channel::close>();
    with.far.send(1, spec::channel::close_ok{});
    with.far.expect<spec::connection::close>();
    ending.get();
}

TEST_CASE("the outcome of each oversized message names its own size") {
    played with;
    const blocking::batch batch{with.open_publisher()};
    batch.publish({}, {}, std::string(2'000, 'x'));
    batch.publish({}, {}, std::string(9'000, 'x'));
    with.far.expect_message();
    with.far.send(
        1, spec::channel::close{406, "message size 2000 is larger than max size 1024", 60, 40});
    const auto refused = batch.wait();
    CHECK(refused.at(0).outcome.text().find("message size 2000 is") != std::string::npos);
    CHECK(refused.at(1).outcome.text().find("message size 9000 is") != std::string::npos);
}

TEST_CASE("the last handle gives up on a silent broker") {
    played with{{}, flushing_for(100ms)};
    with.near->stop_on_signals({SIGINT});
    blocking::batch{with.open_publisher({.confirm_timeout = 1h})}.publish({}, {}, "last");
    with.near.reset();
    CHECK(with.far.expect_message().body == "last");
    with.far.expect<spec::channel::close>();
    with.far.expect<spec::connection::close>();
    with.far.expect_eof();
}

TEST_CASE("the connection is restored while the program makes no call") {
    played with;
    const auto consumer = with.open_consumer();
    with.deliver(1, "before");
    const auto before = consumer.next().value();
    with.far.reset();
    with.accept();
    with.accept_consumer();
    with.deliver(1, "after");
    const auto after = consumer.next().value();
    CHECK(consumer.ack(before) == settle_result::stale);
    CHECK(consumer.reject(after, true) == settle_result::sent);
    CHECK(with.far.expect<basic::reject>()->requeue);
}

TEST_CASE("a server-named queue tells its present name") {
    played with;
    const auto name_it = [&](std::string_view name) {
        const auto channel = with.far.open_channel();
        with.far.expect<spec::queue::declare>();
        with.far.send(channel, spec::queue::declare_ok{name});
    };
    auto declaring = aside([&] { with.near->request(spec::queue::declare{.exclusive = true}); });
    name_it("first");
    declaring.get();
    with.far.reset();
    with.accept();
    name_it("second");
    const auto end = std::chrono::steady_clock::now() + 20s;
    while (with.near->read_counters().reconnects == 0 && std::chrono::steady_clock::now() < end)
        std::this_thread::yield();
    CHECK(with.near->queue_name("first") == "second");
}

TEST_CASE("the connection is served while calls never have to wait") {
    played with{{.linger = 200ms}};
    std::atomic<bool> is_done{false};
    const auto busy = aside([&] {
        while (!is_done)
            with.near->ack({});
    });
    CHECK_NOTHROW(with.far.send(0, spec::connection::close{320, "going down"}));
    CHECK_NOTHROW(with.far.expect<spec::connection::close_ok>());
    is_done = true;
}

TEST_CASE("a stop ends the wait for deliveries, and nothing else") {
    std::signal(SIGINT, SIG_DFL); // in place of doctest's
    played with;
    const auto consumer = with.open_consumer();
    const auto publisher = with.open_publisher();
    with.deliver(1, "in hand");
    const auto task = consumer.next().value();
    auto waiting = aside([&] { return consumer.next_within(40s); });
    auto publishing = aside([&] { return publisher.publish({}, {}, "result"); });
    with.far.expect_message();
    CHECK(!with.near->stop_requested());
    SUBCASE("from a thread") {
        with.near->request_stop();
    }
    SUBCASE("by a signal") {
        with.near->stop_on_signals({SIGINT});
        std::raise(SIGINT);
    }
    CHECK(waiting.wait_for(20s) == std::future_status::ready);
    CHECK(!waiting.get());
    CHECK(with.near->stop_requested());
    CHECK((std::signal(SIGINT, SIG_DFL) == SIG_DFL));
    with.deliver(2, "not taken");
    with.far.send(2, basic::ack{1});
    CHECK(publishing.get().confirmed());
    CHECK(!consumer.next());
    consumer.ack(task);
    CHECK(with.far.expect<basic::ack>()->delivery_tag == 1);
}

#if defined(__linux__)
TEST_CASE("the program's own signals end no call") {
    played with;
    const auto publisher = with.open_publisher();
    struct sigaction without_restart{};
    without_restart.sa_handler = [](int) {};
    ::sigaction(SIGUSR2, &without_restart, nullptr);
    std::thread caller{[&] { CHECK(publisher.publish({}, {}, "m").confirmed()); }};
    with.far.expect_message();
    for (int i = 0; i < 100; ++i)
        ::pthread_kill(caller.native_handle(), SIGUSR2);
    with.far.send(1, basic::ack{1});
    caller.join();
}

TEST_CASE("a signal that stops lets the program's system calls go on") {
    const played with;
    with.near->stop_on_signals({SIGTERM});
    struct sigaction action{};
    ::sigaction(SIGTERM, nullptr, &action);
    CHECK((action.sa_flags & SA_RESTART) != 0);
}
#endif

TEST_CASE("closing ends the calls of other threads") {
    played with;
    const auto consumer = with.open_consumer();
    auto waiting = aside([&] { return consumer.next(); });
    with.near->close();
    CHECK_FALSE(waiting.get());
}

TEST_CASE("a callback may stop its client; another call throws, and the program learns it") {
    std::atomic<const blocking::client*> own = nullptr;
    client_options options;
    options.connect.on_blocked = [&](bool, std::string_view) {
        own.load()->request_stop();
        own.load()->close();
    };
    played with{no_deputy, options};
    own = &*with.near;
    const auto consumer = with.open_consumer();
    with.far.send(0, spec::connection::blocked{"low on memory"});
    CHECK(!consumer.next());
    CHECK(thrown_by([&] { return consumer.next(); }).code() ==
          std::errc::resource_deadlock_would_occur);
}

TEST_CASE("a slow callback holds up no call") {
    std::promise<void> entered;
    std::promise<void> released;
    std::atomic<int> calls = 0;
    const auto stall_second = [&] {
        if (++calls != 2)
            return std::error_code{};
        entered.set_value();
        released.get_future().wait_for(30s);
        return std::error_code{};
    };
    client_options options;
    SUBCASE("credentials_provider") {
        options.connect.credentials_provider = [&](proto::credentials&) { return stall_second(); };
    }
    SUBCASE("on_log") {
        options.connect.on_log = [&](auto&&...) { static_cast<void>(stall_second()); };
    }
    played with{{}, options};
    with.far.reset();
    entered.get_future().wait();
    auto calling = aside([&] { return with.near->ack({}); });
    CHECK(calling.wait_for(20s) == std::future_status::ready);
    released.set_value();
}

TEST_CASE("a dial may block, or be a coroutine") {
    using asio::ip::tcp;
#if defined(_WIN32) // Wine 8 cannot detach a socket from its completion port
    asio::io_context context;
    detail::asio_error refusal;
    ::closesocket(tcp::socket{context, tcp::v4()}.release(refusal));
    if (refusal == asio::error::operation_not_supported)
        return;
#endif
    client_options options;
    SUBCASE("blocking") {
        options.connect.dial = [](const dial_attempt& attempt) {
            tcp::socket socket{attempt.get_executor()};
            socket.connect({asio::ip::address_v4::loopback(), attempt.where().port});
            attempt.connected(std::move(socket));
        };
    }
    SUBCASE("a coroutine") {
        options.connect.dial = dial_with([](const endpoint& where) -> asio::awaitable<tcp::socket> {
            const tcp::endpoint address{asio::ip::address_v4::loopback(), where.port};
            tcp::socket socket{co_await asio::this_coro::executor};
            co_await socket.async_connect(address, asio::use_awaitable);
            co_return socket;
        });
    }
    played with{{}, options};
    const auto consumer = with.open_consumer();
    with.deliver(1, "dialled");
    CHECK(consumer.next().value().body() == "dialled");
}

TEST_CASE("a dial attempt may be answered after the client's end") {
    std::optional<dial_attempt> kept;
    client_options options;
    options.connect.dial = [&](const dial_attempt& attempt) { kept = attempt; };
    const auto what = thrown_by([&] { return blocking::client{options, {.call_timeout = 1s}}; });
    CHECK(what.code() == errc::request_timed_out);
    server listener;
    asio::ip::tcp::socket socket{kept.value().get_executor()};
    socket.connect({asio::ip::address_v4::loopback(), listener.port()});
    kept.value().connected(std::move(socket));
    CHECK_NOTHROW(listener.accept().expect_eof());
}

TEST_CASE("an empty handle says so") {
    CHECK(!blocking::client{});
    CHECK(!blocking::batch{});
    CHECK(says(thrown_by([] { return blocking::client{}.stop_requested(); }), "empty"));
    CHECK(says(thrown_by([] { return blocking::publisher{}.publish({}, {}, ""); }), "empty"));
    CHECK(says(thrown_by([] { return blocking::batch{}.wait(); }), "empty"));
    CHECK(says(thrown_by([] { return blocking::consumer{}.next(); }), "empty"));
    CHECK(says(thrown_by([] { return blocking::rpc_client{}.call({}, {}, ""); }), "empty"));
}

TEST_CASE("a new secret reaches the broker") {
    played with;
    auto renewing = aside([&] { with.near->update_secret("token", "expiry"); });
    CHECK(with.far.expect<spec::connection::update_secret>()->new_secret == "token");
    with.far.send(0, spec::connection::update_secret_ok{});
    renewing.get();
}

TEST_SUITE_END();

} // namespace taskwire::test
