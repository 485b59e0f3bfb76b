#include <doctest/doctest.h>

#include <optional>

#include <support/long_run.hpp>
#include <taskwire/client.hpp>

#include "hostile.hpp"

/// A server that lets a client in each time, and closes the connection at its first publish.
using namespace taskwire;
using namespace taskwire::test;
using std::chrono::steady_clock;
namespace c = spec::connection;

namespace {

/// Publishes a message anew as long as its outcome is unknown, as a stubborn program does.
void publish_until_known(const publisher& to, const std::string& body) {
    to.publish({.routing_key = "q"}, {}, body, [&to, &body](const publish_outcome& what) {
        if (what.what() == publish_outcome::kind::unknown)
            publish_until_known(to, body);
    });
}

void accept_publisher(peer& far) {
    const auto channel = far.open_channel();
    far.expect<spec::confirm::select>();
    far.send(channel, spec::confirm::select_ok{});
}

/// Returns the bytes of all frames from the first publish until the client hangs up.
std::size_t close_at_publish(peer& far) {
    std::size_t bytes = 0;
    while (const auto in = far.next_frame()) {
        if (bytes == 0)
            far.send(0, c::close{320, "CONNECTION_FORCED - no", 0, 0});
        bytes += in->payload.size() + frame_overhead;
    }
    return bytes;
}

/// The next connection; nothing when none has come by then. `accept` alone waits for seconds only.
std::optional<peer> accept_before(server& at, steady_clock::time_point end) {
    while (steady_clock::now() < end) {
        try {
            return at.accept();
        } catch (const unexpected&) {
            continue;
        }
    }
    return std::nullopt;
}

} // namespace

TEST_SUITE("hostile-breach") {
    TEST_CASE("a server that closes at each first publish is called less and less often") {
        // The long form takes a minute; here all is 50 times faster.
        const int haste = is_long_run() ? 1 : 50;
        client_thread runner;
        server listener;
        client_options options;
        options.connect = options_for(listener.port());
        options.recovery.pause_first /= haste;
        options.recovery.pause_max = 30'000ms / haste; // leaves the pauses room to grow
        options.recovery.stable_after /= haste;
        options.seed = 1;
        options.connect.flush_timeout = 0ms;
        auto opening = client::open(runner.executor(), options, use_future);
        std::optional<peer> far = listener.accept();
        far->open();
        const auto near = take(std::move(opening));
        publisher_options again;
        again.on_loss = on_loss::publish_again;
        auto publishing = near.open_publisher(again, use_future);
        accept_publisher(*far);
        const auto to = take(std::move(publishing));

        constexpr std::size_t messages = 100;
        const std::string body(10'000, 'x');
        const auto end = steady_clock::now() + std::chrono::seconds{60} / haste;
        for (std::size_t i = 0; i < messages; ++i)
            publish_until_known(to, body);
        std::size_t connections = 0;
        std::size_t bytes = 0;
        while (far) {
            ++connections;
            bytes += close_at_publish(*far);
            far = accept_before(listener, end);
            if (far) {
                far->open();
                accept_publisher(*far);
            }
        }
        CHECK(failure_of(near.close(use_future)).code() == errc::messages_unconfirmed);
        if (is_long_run())
            MESSAGE(connections, " connections and ", bytes, " bytes in a minute");
        CHECK(connections >= 3);
        CHECK(connections <= 15);
        CHECK(bytes <= connections * messages * (body.size() + 100));
    }
}
