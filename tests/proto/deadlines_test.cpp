#include <taskwire/proto/deadlines.hpp>

#include <doctest/doctest.h>

using namespace taskwire;
using namespace std::chrono_literals;
using proto::connection_state;
using proto::deadlines;

namespace {

constexpr time_point start{};
constexpr proto::channel_id one{1, 1};
constexpr proto::channel_id two{2, 2};

} // namespace

TEST_CASE("a phase counts until the connection is open, and again when it closes") {
    deadlines times{start};
    times.begin_phase(10s);
    for (const auto state :
         {connection_state::start, connection_state::tune, connection_state::open_ok})
        CHECK(times.next(state) == start + 10s);
    CHECK(times.next(connection_state::open) == never);
    CHECK(times.next(connection_state::closing) == start + 10s);
    CHECK(times.next(connection_state::closed) == never);
    times.pass(start + 9s);
    CHECK_FALSE(times.phase_is_late());
    times.pass(start + 10s);
    CHECK(times.phase_is_late());
    times.begin_phase(5s);
    CHECK(times.next(connection_state::closing) == start + 15s);
}

TEST_CASE("a heartbeat is due after half of the interval, the peer is dead after two") {
    deadlines times{start};
    times.pass(start + 1h);
    CHECK_FALSE(times.heartbeat_is_due());
    CHECK_FALSE(times.peer_is_dead());
    times.received(start + 1h);
    times.sent(start + 1h);
    times.set_heartbeat(5s);
    CHECK(times.next(connection_state::open) == start + 1h + 2500ms);
    times.pass(start + 1h + 2499ms);
    CHECK_FALSE(times.heartbeat_is_due());
    times.pass(start + 1h + 2500ms);
    CHECK(times.heartbeat_is_due());
    times.sent(start + 1h + 9s);
    CHECK_FALSE(times.heartbeat_is_due());
    CHECK(times.next(connection_state::open) == start + 1h + 10s); // the limit for silence
    times.pass(start + 1h + 9999ms);
    CHECK_FALSE(times.peer_is_dead());
    times.pass(start + 1h + 10s);
    CHECK(times.peer_is_dead());
    times.received(start + 1h + 10s);
    CHECK_FALSE(times.peer_is_dead());
}

TEST_CASE("replies and close-oks are late one by one, and only while the connection is open") {
    deadlines times{start};
    times.expect_reply(one, 1, 30s);
    times.pass(start + 1s);
    times.expect_reply(two, 2, 30s);
    times.expect_close_ok(one, 5s);
    CHECK(times.next(connection_state::open) == start + 6s);
    CHECK(times.next(connection_state::closed) == never);
    CHECK_FALSE(times.pop_late_close_ok());
    times.pass(start + 30s);
    CHECK(times.pop_late_close_ok()->channel == one);
    CHECK_FALSE(times.pop_late_close_ok());
    CHECK(times.pop_late_reply()->request == 1);
    CHECK_FALSE(times.pop_late_reply());
    CHECK(times.next(connection_state::open) == start + 31s);
}

TEST_CASE("while we read nothing, nothing that the peer owes becomes late") {
    deadlines times{start};
    times.set_heartbeat(5s);
    times.expect_reply(one, 1, 30s);
    times.set_reading(false, start + 8s);
    times.sent(start + 1h);
    CHECK(times.next(connection_state::open) == start + 1h + 2500ms); // a heartbeat of ours
    times.expect_reply(one, 2, 30s);
    CHECK_FALSE(times.peer_is_dead());
    CHECK_FALSE(times.pop_late_reply());
    times.set_reading(true, start + 1h + 8s);
    times.sent(start + 1h + 8s);
    CHECK(times.next(connection_state::open) == start + 1h + 10s); // 2 s of silence are left
    times.received(start + 1h + 30s);
    CHECK(times.pop_late_reply()->request == 1);
    CHECK_FALSE(times.pop_late_reply());
    times.pass(start + 1h + 38s);
    CHECK(times.pop_late_reply()->request == 2);
    CHECK_FALSE(times.peer_is_dead());
    times.pass(start + 1h + 40s);
    CHECK(times.peer_is_dead());
}

TEST_CASE("timers of what was answered are dropped up to the first that is awaited") {
    deadlines times{start};
    for (proto::request_id request = 1; request <= 4; ++request)
        times.expect_reply(one, request, 30s);
    times.drop_replies_until([](const deadlines::timer& each) { return each.request == 3; });
    times.pass(start + 30s);
    CHECK(times.pop_late_reply()->request == 3);
    times.drop_replies_until([](const deadlines::timer&) { return false; });
    CHECK_FALSE(times.pop_late_reply());
}

TEST_CASE("the peer is quiet after one interval without bytes, if we read and expect heartbeats") {
    deadlines times{start};
    times.received(start + 1s);
    CHECK(times.peer_quiet_since(start + 1h) == never);
    times.set_heartbeat(5s);
    times.sent(start + 4s);
    CHECK(times.peer_quiet_since(start + 6s) == never);
    CHECK(times.peer_quiet_since(start + 6001ms) == start + 1s);
    times.set_reading(false, start + 5s);
    CHECK(times.peer_quiet_since(start + 65s) == never);
    times.set_reading(true, start + 65s);
    CHECK(times.peer_quiet_since(start + 66s) == never);
    CHECK(times.peer_quiet_since(start + 67s) == start + 61s);
}
