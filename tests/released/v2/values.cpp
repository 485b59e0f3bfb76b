/// The options, enumerators, plain data and machines that main 5aebf63 added. Members are named in
/// their order; numbers stay as they are, and new ones come behind them.
#include <doctest/doctest.h>

#include <taskwire/proto/stream_position.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/taskwire.hpp>

namespace taskwire::v2_values {
namespace {

using namespace std::chrono_literals;

template <class Enum>
constexpr bool count_up(int first, std::initializer_list<Enum> all) {
    for (const Enum each : all)
        if (static_cast<int>(each) != first++)
            return false;
    return true;
}

using aim = proto::subscription::aim;
using state = proto::subscription::state;
using step = proto::subscription::step;
using proto::interruption;

static_assert(count_up(53, {errc::call_timed_out, errc::call_failed, errc::drain_timed_out,
                            errc::dial_failed}));
static_assert(count_up(0,
                       {log_level::debug, log_level::info, log_level::warning, log_level::error}));
static_assert(count_up(0, {on_throw::requeue, on_throw::reject}));
static_assert(on_throw::dead_letter == on_throw::reject);
static_assert(count_up(0, {interruption::cancelled, interruption::late, interruption::away,
                           interruption::gone}));
static_assert(count_up(0, {aim::consume, aim::rest, aim::end}));
static_assert(count_up(0, {state::idle, state::starting, state::consuming, state::cancelling,
                           state::waiting}));
static_assert(count_up(0, {step::none, step::consume, step::cancel}));
static_assert(call_error_header == "taskwire-error");

TEST_CASE("v2: options and counters keep their members in order") {
    const run_options run{
        .concurrency = 2, .on_throw = on_throw::requeue, .requeue_pause = 1s, .drain_timeout = 2s};
    CHECK(run.drain_timeout == 2s);
    const rpc_options calls{1s, false, 2, 3, 4};
    CHECK((calls.call_timeout == 1s && !calls.requests_expire && calls.call_count_max == 2));
    CHECK((calls.unsent_bytes_max == 3 && calls.waiting_bytes_max == 4));
    const counters counted{.published = 1,
                           .confirmed = 2,
                           .returned = 3,
                           .nacked = 4,
                           .unknown = 5,
                           .refused = 6,
                           .in_flight = 7,
                           .delivered = 8,
                           .unacknowledged = 9,
                           .bytes_sent = 10,
                           .bytes_received = 11,
                           .reconnects = 12};
    CHECK(counted.reconnects == 12);
    CHECK(proto::connection_options{}.login_size_max >= std::size_t{128} * 1024);
    CHECK(to_string(log_level::warning) == "warning");
}

TEST_CASE("v2: a trace context") {
    const std::string parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    trace_context sent = trace_context::parse(parent).value();
    sent.state = "vendor=1";
    const table headers = sent.inject();
    const trace_context found = trace_context::extract(headers).value();
    CHECK(found.traceparent() == parent);
    CHECK((found.is_valid() && found.is_sampled() && found.flags == 1));
    CHECK((found.trace_id[0] == 0x0a && found.parent_id[0] == 0xb7));
    CHECK(found.state == "vendor=1");
}

TEST_CASE("v2: a subscription and its pauses") {
    proto::subscription life{{.outlives_cancel = true,
                              .outlives_late = false,
                              .away_time_max = 1s,
                              .pause_first = 10ms,
                              .pause_max = 20ms,
                              .away_pause_max = 20ms}};
    CHECK((life.wants(aim::consume) && life.is_at_rest() && life.next() == step::consume));
    life.become(state::consuming);
    CHECK((life.is(state::consuming) && life.is_as_wanted()));
    CHECK(life.interrupted(interruption::cancelled, {}) == 10ms);
    life.shorten_pause();
    life.want(aim::end);
    CHECK(life.next() == step::none);
    CHECK(proto::interruption_of({reply_code::access_refused, "no"}) == interruption::gone);
    CHECK_FALSE(proto::is_away_answer({reply_code::access_refused, "no"}));
    CHECK_FALSE(proto::away_answers().front().words.empty());

    proto::growing_pause pause{1s, 3s};
    CHECK((pause.next() == 1s && pause.next() == 2s && pause.next() == 3s));
    pause.reset();
    CHECK(pause.next() == 1s);
}

TEST_CASE("v2: a position in a stream") {
    proto::stream_position position;
    position.delivered(1, 40);
    position.delivered(2, 41);
    position.settled(1, false);
    CHECK((position.is_possible() && position.is_likely({})));
    const table arguments = position.begin({}, timestamp{0}, true);
    CHECK(arguments.find("x-stream-offset")->as_integer() == 41);
    CHECK_FALSE(position.refused({reply_code::access_refused, "no"}));
}

TEST_CASE("v2: the secret of the next login") {
    proto::login_secret secret{"first"};
    CHECK(secret.begin_login() == "first");
    secret.end_login(true);
    secret.renew("second", true);
    CHECK(secret.begin_login() == "second");
}

} // namespace
} // namespace taskwire::v2_values
