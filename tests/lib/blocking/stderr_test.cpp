#if !defined(_WIN32)

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "captured_stderr.hpp"
#include "played.hpp"

/// What a client prints when the program has no callback that could learn of a problem.
namespace taskwire::test {
namespace {

template <class Method, class Reply>
void request_and_answer(played& pair, const Method& method, const Reply& reply, bool is_first) {
    auto request = aside([&] { return pair.near->request(method); });
    if (is_first)
        pair.far.open_channel();
    pair.far.send(pair.far.expect<Method>().channel, reply);
    (void)request.get();
}

/// Sends basic.qos twice, makes a recovery fail for two queues, and returns what went to stderr.
std::string stderr_with(const client_options& options) {
    const captured_stderr output;
    played pair{{}, options};
    request_and_answer(pair, basic::qos{.prefetch_count = 5}, basic::qos_ok{}, true);
    request_and_answer(pair, basic::qos{.prefetch_count = 6}, basic::qos_ok{}, false);
    for (const std::string_view name : {"a\tb", "c"})
        request_and_answer(pair, spec::queue::declare{.queue = name, .durable = false},
                           spec::queue::declare_ok{name}, false);
    pair.far.hang_up();
    pair.accept();
    for (int count = 0; count < 2; ++count) {
        const auto channel = pair.far.open_channel();
        pair.far.expect<spec::queue::declare>();
        pair.far.send(channel, spec::channel::close{403, "ACCESS_REFUSED - no", 50, 10});
        pair.far.expect<spec::channel::close_ok>();
    }
    pair.open_publisher(); // it opens when the recovery is over
    return output.text();
}

} // namespace

TEST_SUITE_BEGIN("process");

TEST_CASE("a client without callbacks prints what would go unnoticed") {
    const auto text = stderr_with({});
    const auto second_line = text.find('\n') + 1;
    CHECK(text.starts_with("taskwire: basic.qos "));
    CHECK(text.find("prefetch_count") < second_line);
    CHECK(text.substr(second_line) == "taskwire: not restored after a reconnect: queue.declare "
                                      "a?b: ACCESS_REFUSED - no (and 1 more)\n");
}

TEST_CASE("a recovery that keeps losing its connection says so once") {
    const captured_stderr output;
    client_options options;
    options.recovery.pause_first = options.recovery.pause_max = 1ms;
    played pair{{}, options};
    request_and_answer(pair, spec::queue::declare{.queue = "q", .durable = false},
                       spec::queue::declare_ok{"q"}, true);
    for (int count = 0; count < 8; ++count) {
        pair.far.send(0, spec::connection::close{541, "INTERNAL_ERROR"});
        pair.accept();
        pair.far.expect<spec::channel::open>();
    }
    CHECK(output.text() == "taskwire: recovery keeps losing its connection: INTERNAL_ERROR\n");
}

TEST_CASE("a client that cannot start prints the reason once, and an unknown parameter") {
    const captured_stderr output;
    server listener;
    auto options = options_at(listener.port(), client_options::from_uri("amqp://?heartbeet=5"));
    options.recovery.pause_first = options.recovery.pause_max = 1ms;
    auto opening = aside([&] { return blocking::client{options}; });
    for (int count = 0; count < 3; ++count)
        listener.accept().hang_up();
    auto broker = listener.accept();
    broker.open();
    opening.get().close();
    const auto text = output.text();
    CHECK(text.starts_with("taskwire: URI: ignoring the unknown parameter 'heartbeet'\n"
                           "taskwire: not connected yet, and still trying: "));
    CHECK(std::ranges::count(text, '\n') == 2);
}

TEST_CASE("a warning raises no signal if stderr has no reader") {
    static volatile std::sig_atomic_t was_raised = 0;
    played pair;
    const captured_stderr restored;
    std::array<int, 2> ends{};
    REQUIRE(::pipe(ends.data()) == 0);
    ::dup2(ends[1], STDERR_FILENO);
    ::close(ends[0]);
    ::close(ends[1]);
    const auto previous_handler = std::signal(SIGPIPE, [](int) { was_raised = 1; });
    request_and_answer(pair, basic::qos{.prefetch_count = 5}, basic::qos_ok{}, true);
    std::signal(SIGPIPE, previous_handler);
    CHECK(int{was_raised} == 0);
}

TEST_CASE("a client with a callback prints nothing") {
    client_options options;
    SUBCASE("on_event") {
        options.on_event = [](const any_client_event&) {};
        CHECK(stderr_with(options).empty());
    }
    SUBCASE("on_log") {
        int qos_warning_count = 0;
        options.connect.on_log = [&](log_level level, std::string_view line, std::string_view) {
            if (level == log_level::warning && line.find("prefetch_count") != std::string::npos)
                ++qos_warning_count;
        };
        CHECK(stderr_with(options).empty());
        CHECK(qos_warning_count == 1);
    }
}

TEST_SUITE_END();

} // namespace taskwire::test

#endif
