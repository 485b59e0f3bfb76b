#include <doctest/doctest.h>

#include <taskwire/proto/connection.hpp>
#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/recovery.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr time_point uptime{1000h};

TEST_CASE("a sum of times ends at never, and a negative time adds nothing") {
    CHECK(proto::saturating_add(uptime, 5ms) == uptime + 5ms);
    CHECK(proto::saturating_add(uptime, milliseconds::max()) == never);
    CHECK(proto::saturating_add(uptime, std::chrono::hours::max()) == never);
    CHECK(proto::saturating_add(uptime, duration::max() - 1ns) == never);
    CHECK(proto::saturating_add(never, 1ns) == never);
    CHECK(proto::saturating_add(uptime, milliseconds::min()) == uptime);
}

TEST_CASE("a handshake and a confirm without a time limit have no deadline") {
    proto::connection_options options;
    options.handshake_timeout = milliseconds::max();
    CHECK(proto::connection{options, uptime}.deadline() == never);

    proto::publish_window window{{.confirm_timeout = milliseconds::max()}};
    window.on_opened(uptime);
    window.add({.size = 1}, uptime);
    CHECK(window.deadline() == never);
    window.add({.size = 1'000'000}, uptime);
    window.sent(window.next_to_send().value(), 1);
    window.on_deadline(uptime + 1000h);
    CHECK_FALSE(window.poll());
}

TEST_CASE("the longest pause does not overflow") {
    proto::growing_pause pause{1ms, milliseconds::max()};
    for (int count = 0; count < 64; ++count)
        CHECK(pause.next() > 0ms);
    CHECK(pause.next() == milliseconds::max());

    proto::recovery_options options;
    options.pause_first = options.pause_max = milliseconds::max();
    proto::recovery recovery{options, 1};
    std::ignore = recovery.next(proto::recovery_event::start{}, uptime);
    const auto action = recovery.next(
        proto::recovery_event::connect_failed{{errc::connection_lost, "", false, {}}}, uptime);
    CHECK(std::get<proto::recovery_action::wait>(action).until == never);
}

} // namespace
} // namespace taskwire::test
