#if !defined(_WIN32)

#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <set>
#include <thread>
#include <vector>

#include <taskwire/work_queue.hpp>

#include "played.hpp"
#include "tls_identity.hpp"

/// Blocking clients in a process that exits, forks, gets signals and cancels threads.
namespace taskwire::test {
namespace {

/// ThreadSanitizer runs no signal handler in the forked child of a process with threads.
#if defined(__SANITIZE_THREAD__)
constexpr bool has_thread_sanitizer = true;
#elif defined(__has_feature)
constexpr bool has_thread_sanitizer = __has_feature(thread_sanitizer);
#else
constexpr bool has_thread_sanitizer = false;
#endif

std::optional<blocking::client> global_client;
std::optional<blocking::batch> global_batch;

/// This object is constructed before any client, so it is destroyed after the library's exit
/// handler has run.
struct static_object {
    ~static_object() {
        if (on_destruction)
            on_destruction();
    }
    std::function<void()> on_destruction;
} global_object;

/// A destructor function runs after the destructors of all static objects.
void (*at_end_of_exit)() = nullptr;
[[gnu::destructor]] void end_of_exit() {
    if (at_end_of_exit != nullptr)
        at_end_of_exit();
}

/// Runs a program in a child process, which ends by `std::exit`, or by SIGALRM if it hangs.
template <class Program>
pid_t start_child(Program program) {
    std::fflush(nullptr);
    const pid_t child = ::fork();
    if (child != 0)
        return child;
    for (const int each : {SIGABRT, SIGSEGV, SIGTERM}) // in place of doctest's
        std::signal(each, SIG_DFL);
    ::alarm(20);
    [&]() noexcept { program(); }();
    std::exit(0);
}

int status_of(pid_t child, int options = 0) {
    int status = -1;
    ::waitpid(child, &status, options);
    return status;
}

} // namespace

TEST_SUITE_BEGIN("process");

TEST_CASE("std::exit writes the messages that linger, and waits for their confirms") {
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port()), no_deputy};
        const blocking::batch batch{client.open_publisher()};
        batch.publish({}, {}, "last");
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    played::accept_publisher(far);
    CHECK(far.expect_message().body == "last");
    REQUIRE_FALSE(far.is_left_within(1'500ms));
    far.send(1, basic::ack{1});
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit writes the delayed acknowledgements") {
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port()), no_deputy};
        const auto consumer = client.open_consumer("q", {.prefetch_count = 10, .ack_delay = 1h});
        consumer.ack(consumer.next().value());
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    played::accept_consumer(far);
    far.send_message(1, basic::deliver{"c", 1, false, "", "q"}, {}, "");
    CHECK(far.expect<basic::ack>()->delivery_tag == 1);
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit makes another round trip behind the message of a static destructor") {
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port()), no_deputy};
        const blocking::batch batch{client.open_publisher()};
        batch.publish({}, {}, "early");
        global_object.on_destruction = [&] { batch.publish({}, {}, "late"); };
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    played::accept_publisher(far);
    for (std::uint64_t sequence = 0; const std::string_view body : {"early", "late"}) {
        const auto message = far.expect_message();
        CHECK(message.body == body);
        far.send(message.channel, basic::ack{++sequence});
        far.expect<basic::cancel>();
        far.send(message.channel, basic::cancel_ok{"amq.taskwire-round-trip"});
    }
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit writes the tasks behind a large one, before its round trip") {
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port()), no_deputy};
        const auto tasks = blocking::work_queue::open(client, "q");
        const auto large = tasks.start_submit(std::string(5'000, 'x'));
        const auto last = tasks.start_submit("last");
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    const auto side = far.open_channel();
    far.expect<spec::queue::declare>();
    far.send(side, spec::queue::declare_ok{"q"});
    far.expect<spec::channel::close>();
    far.send(side, spec::channel::close_ok{});
    played::accept_publisher(far);
    const auto large = far.expect_message();
    CHECK(large.body.size() == 5'000);
    far.send(large.channel, basic::ack{1});
    CHECK(far.expect_message().body == "last");
    far.send(large.channel, basic::ack{2});
    far.expect<basic::cancel>();
    far.hang_up();
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit submits the tasks that still need a delay queue or a reply queue" *
          doctest::test_suite("work-queue")) {
    bool keeps_handle = true;
    bool is_late = false;
    SUBCASE("while the work queue is open") {}
    SUBCASE("after its last handle is gone") {
        keeps_handle = false;
    }
    SUBCASE("that a static destructor starts") {
        is_late = true;
    }
    const char* const variable = std::getenv("AMQP_URL");
    const std::string url = variable != nullptr ? variable : "AMQP_URL is not set";
    const std::string name = "exit-" + detail::task_format::uuid_source{}.next();
    const auto child = start_child([&] {
        const blocking::client client{url};
        auto tasks = blocking::work_queue::open(client, name, {.create = true});
        const auto start_tasks = [&] {
            static_cast<void>(tasks.start_submit("delayed", {.delay = 1s}));
            static_cast<void>(tasks.start_call("called"));
        };
        if (is_late)
            global_object.on_destruction = start_tasks;
        else
            start_tasks();
        if (!keeps_handle)
            tasks = {};
        std::exit(0);
    });
    REQUIRE(status_of(child) == 0);

    const blocking::client client{url};
    CHECK_NOTHROW(
        client.request(spec::queue::declare{.queue = name + ".retry.1000", .passive = true}));
    const auto worker = client.open_consumer(name, {.no_ack = true});
    std::set<std::string> queues{name, name + ".failed", name + ".retry.1000"};
    for (std::set<std::string> expected{"called", "delayed"}; !expected.empty();) {
        const auto task = worker.next_within(20s).value();
        CHECK(expected.erase(std::string{task.body()}) == 1);
        queues.emplace(task.properties().reply_to.value_or(name));
    }
    worker.close();
    for (const std::string& each : queues)
        client.request(spec::queue::delete_{.queue = each});
}

TEST_CASE("std::exit waits for a started task as long as the broker answers" *
          doctest::test_suite("slow-exit")) {
    std::vector<std::string> bodies{"a", "b", "c"};
    std::vector<std::chrono::seconds> confirm_delays;
    bool hangs_up = false;
    SUBCASE("even if that takes longer than flush_timeout") {
        confirm_delays = {2s, 2s, 2s};
    }
    SUBCASE("but not for a silent broker") {}
    SUBCASE("nor for a large body without a connection") {
        bodies.emplace_back(1'000'000, 'x');
        hangs_up = true;
    }
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port(), flushing_for(4s))};
        const auto tasks = blocking::work_queue::open(client, "q");
        for (const std::string& each : bodies)
            static_cast<void>(tasks.start_submit(each));
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    const auto side = far.open_channel();
    far.expect<spec::queue::declare>();
    far.send(side, spec::queue::declare_ok{"q"});
    far.expect<spec::channel::close>();
    far.send(side, spec::channel::close_ok{});
    played::accept_publisher(far);
    const auto channel = far.expect_message().channel;
    if (hangs_up)
        far.hang_up();
    for (std::uint64_t sequence = 0; const auto delay : confirm_delays) {
        REQUIRE_FALSE(far.is_left_within(delay));
        far.send(channel, basic::ack{++sequence});
    }
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit stops a client's threads before it destroys the error categories") {
    server listener;
    const auto child = start_child([&] {
        auto options = options_at(listener.port());
        options.on_event = [](const any_client_event& event) {
            if (std::holds_alternative<client_event::lost>(event))
                std::_Exit(1);
        };
        const blocking::client client{options};
        at_end_of_exit = [] {
            std::raise(SIGSTOP);
            std::this_thread::sleep_for(300ms); // in which nothing must happen
        };
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    const int status = status_of(child, WUNTRACED);
    REQUIRE(WIFSTOPPED(status));
    SUBCASE("so that no callback runs") {
        far.hang_up();
        ::kill(child, SIGCONT);
    }
    SUBCASE("and the broker gets no answer") {
        far.send(0, spec::connection::close{320, "going down"});
        ::kill(child, SIGCONT);
        CHECK_FALSE(far.next_frame().has_value());
    }
    CHECK(status_of(child) == 0);
}

TEST_CASE("std::exit waits for a round trip behind the last acknowledgement") {
    server listener;
    const auto child = start_child([&] {
        const blocking::client client{options_at(listener.port()), no_deputy};
        const auto consumer = client.open_consumer("q");
        consumer.ack(consumer.next().value());
        std::exit(0);
    });
    auto far = listener.accept();
    far.open();
    const auto channel = far.open_channel();
    far.expect<basic::qos>();
    far.send(channel, basic::qos_ok{});
    far.expect<basic::consume>();
    far.send(channel, basic::consume_ok{"c"});
    far.send_message(channel, basic::deliver{"c", 1, false, "", "q"}, {}, "task");
    far.expect<basic::ack>();
    far.expect<basic::cancel>();
    far.send(channel, basic::cancel_ok{"amq.taskwire-round-trip"});
    CHECK(status_of(child) == 0);
}

TEST_CASE("a global client with TLS reconnects during exit") {
    server listener;
    const auto child = start_child([&] {
        auto options = options_at(listener.port());
        options.connect.endpoints[0].tls = true;
        options.connect.tls.ca_file = certificate_path("ca.pem");
        global_client.emplace(options);
        global_batch.emplace(global_client->open_publisher({.on_loss = on_loss::publish_again}));
        global_batch->publish({}, {}, "last");
    });
    const tls_identity identity;
    for (const bool confirms : {false, true}) {
        auto far = listener.accept();
        REQUIRE(far.secure(identity));
        far.open();
        played::accept_publisher(far);
        CHECK(far.expect_message().body == "last");
        if (confirms) {
            far.send(1, basic::ack{1});
            far.expect<basic::cancel>();
            far.send(1, basic::cancel_ok{"amq.taskwire-round-trip"});
            far.expect<spec::channel::close>();
            far.send(1, spec::channel::close_ok{});
            far.expect<spec::connection::close>();
        }
    }
    CHECK(status_of(child) == 0);
}

TEST_CASE("a callback may call std::exit, also with a global client") {
    server listener;
    const auto child = start_child([&] {
        std::promise<void> opened;
        auto options = options_at(listener.port());
        options.on_event = [&](const any_client_event&) {
            opened.get_future().wait();
            std::exit(0);
        };
        global_client.emplace(options);
        opened.set_value();
        while (true)
            ::pause();
    });
    auto far = listener.accept();
    far.open();
    far.send(0, spec::connection::close{320, "going down"});
    CHECK(status_of(child) == 0);
}

TEST_CASE("no thread of the library takes a signal") {
    if (!is_known_host("localhost"))
        return;
    server listener;
    const auto child = start_child([&] {
        auto options = options_at(listener.port());
        options.connect.endpoints[0].host = "localhost";
        options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
        const blocking::client client{options};
        sigset_t term;
        sigemptyset(&term);
        sigaddset(&term, SIGTERM);
        ::pthread_sigmask(SIG_BLOCK, &term, nullptr);
        ::kill(::getpid(), SIGTERM);
    });
    auto far = listener.accept();
    far.open();
    CHECK(status_of(child) == 0);
}

TEST_CASE("a signal for a forked child ends the child, and does not stop the parent" *
          doctest::skip(has_thread_sanitizer)) {
    played pair;
    pair.near->stop_on_signals({SIGUSR1});
    const auto consumer = pair.open_consumer();
    const pid_t child = ::fork();
    if (child == 0) {
        std::raise(SIGUSR1);
        ::_exit(0);
    }
    const int status = status_of(child);
    CHECK((WIFSIGNALED(status) && WTERMSIG(status) == SIGUSR1));
    pair.deliver(1, "next");
    CHECK(consumer.next().has_value());
    CHECK(!pair.near->stop_requested());
}

TEST_CASE("an inherited handle throws when it is used, but not when it is destroyed") {
    played pair;
    auto consumer = pair.open_consumer();
    const pid_t child = ::fork();
    if (child == 0) {
        const bool throws = says(thrown_by([&] { return consumer.next_within(1ms); }), "fork");
        consumer = {};
        pair.near.reset();
        ::_exit(throws ? 0 : 1);
    }
    CHECK(status_of(child) == 0);
    pair.deliver(1, "next");
    CHECK(consumer.next().has_value());
}

// With libc++, cancellation crashes any program: glibc's unwinder does not match LLVM's.
#if !defined(_LIBCPP_VERSION)
TEST_CASE("a thread that waits for a delivery can be cancelled, and takes none along") {
    played pair{no_deputy};
    const auto consumer = pair.open_consumer();
    pair.deliver(1, "first");
    const auto publisher = pair.open_publisher();
    const blocking::batch batch{publisher};
    REQUIRE(consumer.next());
    batch.publish({}, {}, "leaves when a call waits");
    std::thread reader{[&] { static_cast<void>(consumer.next()); }};
    const auto channel = pair.far.expect_message().channel;
    ::pthread_cancel(reader.native_handle());
    reader.join();
    pair.far.send(channel, basic::ack{1});
    pair.deliver(2, "second");
    CHECK(consumer.next_within(20s).value().body() == "second");
}
#endif

TEST_SUITE_END();

} // namespace taskwire::test

#endif
