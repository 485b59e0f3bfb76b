#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <set>
#include <thread>

#include <lib/blocking/support.hpp>

#include "apis.hpp"

/// Three programs without any option, one in each API, publish side by side while their broker is
/// killed, restarted and frozen. It needs a broker of its own.
namespace taskwire::test {
namespace {

constexpr int message_count = 20'000;
constexpr auto outage_time_max = 5min;

std::string variable(const char* name) {
    const char* const value = std::getenv(name);
    REQUIRE_MESSAGE(value != nullptr, name);
    return value;
}

void control_broker(const std::string& verb) {
    const auto command = R"("$TASKWIRE_SCENARIO_BROKER_SH" )" + verb + R"( "$TASKWIRE_BROKER_DIR")";
    REQUIRE(std::system(command.c_str()) == 0);
}

/// Its connections stay open, but nothing answers on them.
class frozen_broker {
  public:
    frozen_broker() {
        std::ifstream{variable("TASKWIRE_BROKER_DIR") + "/node.pid"} >> pid_;
        REQUIRE(pid_ > 0);
        REQUIRE(::kill(pid_, SIGSTOP) == 0);
    }
    frozen_broker(const frozen_broker&) = delete;
    frozen_broker& operator=(const frozen_broker&) = delete;
    ~frozen_broker() { ::kill(pid_, SIGCONT); }

  private:
    pid_t pid_ = 0;
};

/// The library has no event for `is_connected` unless a program sets an option.
template <class Condition>
void poll_until(const Condition& is_met) {
    const auto deadline = std::chrono::steady_clock::now() + outage_time_max;
    while (!is_met()) {
        if (std::chrono::steady_clock::now() > deadline)
            FAIL("the condition was not met in time");
        std::this_thread::sleep_for(10ms);
    }
}

/// What the three programs have in common. The body of a message is its number.
struct outage_program {
    explicit outage_program(std::string name) : queue(std::move(name)) {}

    auto note_if_failed(int number) {
        return [this, number](const publish_outcome& outcome) {
            if (!outcome.confirmed())
                failed.insert(number);
        };
    }
    spec::queue::declare declaration() const { return {.queue = queue}; }
    spec::basic::publish method() const { return {.routing_key = queue}; }
    static spec::basic::properties properties() { return {}; }

    const std::string url = variable("AMQP_URL");
    const std::string queue;
    std::atomic<int> published_count = 0;
    std::set<int> failed; ///< the messages for which a call has failed
};

struct asio_program : outage_program {
    asio_program() : outage_program("asio") { take(link.request(declaration(), use_future)); }
    void publish(int number) {
        sender.publish(method(), properties(), std::to_string(number), note_if_failed(number));
    }
    void close() const { link.close(use_future).get(); }

    client_thread thread;
    client link = take(client::open(thread.executor(), client_options::from_uri(url), use_future));
    publisher sender = take(link.open_publisher({}, use_future));
};

struct blocking_program : outage_program {
    blocking_program() : outage_program("blocking") { link.request(declaration()); }
    void publish(int number) {
        try {
            messages.publish(method(), properties(), std::to_string(number));
            numbers.push_back(number);
        } catch (const error&) {
            failed.insert(number);
        }
    }
    void close() {
        for (const auto& each : messages.wait())
            failed.insert(numbers.at(each.index));
        link.close();
    }

    blocking::client link{url};
    blocking::batch messages{link.open_publisher()};
    std::vector<int> numbers; ///< by index in the batch
};

struct loop_program : outage_program {
    loop_program() : outage_program("loop") { link.request(declaration()); }
    void publish(int number) {
        link.publish(method(), properties(), std::to_string(number), note_if_failed(number));
        link.dispatch();
    }
    void close() {
        link.close();
        link.run_for(outage_time_max);
        REQUIRE(link.is_closed());
    }

    loop_client link{url};
};

/// Publishes a message each millisecond, so that some are in flight whenever a fault begins.
template <class Program>
std::future<void> publish_up_to(Program& program, int end) {
    return aside([&program, end] {
        for (; program.published_count < end; ++program.published_count) {
            program.publish(program.published_count);
            std::this_thread::sleep_for(1ms);
        }
    });
}

void judge(const outage_program& program) {
    const blocking::client observer{program.url};
    const spec::queue::declare check{.queue = program.queue, .passive = true};
    const auto stored_count = observer.request(check)->message_count;
    const auto reader = observer.open_consumer(program.queue, {.no_ack = true});
    auto accounted = program.failed;
    for (std::uint32_t count = 0; count < stored_count; ++count)
        accounted.insert(std::stoi(std::string{reader.next_within(patience).value().body()}));
    MESSAGE(program.queue, ": ", stored_count, " stored, ", program.failed.size(), " failed");
    CHECK(accounted.size() == message_count);
}

TEST_CASE("without options, each message is stored or a call has failed for it" *
          doctest::test_suite("outages")) {
    asio_program first;
    blocking_program second;
    loop_program third;
    const auto connected_count = [&] {
        return int{first.link.is_connected()} + int{second.link.is_connected()} +
               int{third.link.is_connected()};
    };
    const auto publish_through = [&](int end, const auto& fault) {
        const int start = first.published_count + 100;
        const std::array running{publish_up_to(first, end), publish_up_to(second, end),
                                 publish_up_to(third, end)};
        poll_until([&] { return first.published_count >= start; });
        fault();
        poll_until([&] { return connected_count() == 3; });
    };

    publish_through(8'000, [] {
        control_broker("kill");
        control_broker("resume");
    });
    publish_through(16'000, [] {
        control_broker("stop");
        std::this_thread::sleep_for(40s);
        control_broker("resume");
    });
    publish_through(message_count, [&] {
        const frozen_broker frozen;
        poll_until([&] { return connected_count() == 0; });
    });
    first.close();
    second.close();
    third.close();

    judge(first);
    judge(second);
    judge(third);
    // Only a blocking call has a timeout that these outages exceed.
    CHECK(first.failed.empty());
    CHECK(third.failed.empty());
    CHECK(second.failed.size() < 20);
}

} // namespace
} // namespace taskwire::test
