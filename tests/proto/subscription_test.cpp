#include <doctest/doctest.h>

#include <taskwire/proto/subscription.hpp>
#include <taskwire/spec.gen.hpp>

using namespace taskwire;
using namespace std::chrono_literals;
using proto::interruption;
using aim = proto::subscription::aim;
using state = proto::subscription::state;
using step = proto::subscription::step;

TEST_SUITE("subscription") {
    constexpr std::chrono::steady_clock::time_point noon{12h};

    TEST_CASE("tells the broker's reasons apart") {
        const auto of = [](reply_code code, const char* text, method_id blamed = {}) {
            return proto::interruption_of({code, text, true, blamed});
        };
        CHECK(of(reply_code::precondition_failed, "timed out") == interruption::late);
        CHECK(of(reply_code::precondition_failed, "unknown delivery tag", spec::basic::ack::id) ==
              interruption::gone);
        CHECK(of(reply_code::not_found, "process is stopped by supervisor") == interruption::away);
        CHECK(of(reply_code::not_found, "NOT_FOUND - no queue 'q'") == interruption::gone);
        CHECK(proto::interruption_of({errc::consumer_cancelled, {}, false, {}}) ==
              interruption::cancelled);
    }

    TEST_CASE("takes one step at a time towards its aim") {
        proto::subscription life;
        CHECK(life.next() == step::consume);
        life.become(state::starting);
        life.want(aim::rest);
        CHECK(life.next() == step::none);
        life.become(state::consuming);
        CHECK(life.next() == step::cancel);
        life.become(state::cancelling);
        CHECK_FALSE(life.is_as_wanted());
        life.become(state::idle);
        CHECK(life.is_as_wanted());
        life.want(aim::end);
        life.want(aim::consume);
        CHECK(life.next() == step::none);
    }

    TEST_CASE("outlives what its rules say, after pauses that grow until a delivery comes") {
        proto::subscription life{{.outlives_cancel = true}};
        CHECK(life.interrupted(interruption::cancelled, noon) == 100ms);
        CHECK(life.next() == step::none);
        CHECK(life.interrupted(interruption::cancelled, noon) == 200ms);
        life.shorten_pause();
        CHECK(life.interrupted(interruption::cancelled, noon) == 100ms);
        for (const auto each : {interruption::late, interruption::away, interruption::gone})
            CHECK_FALSE(life.interrupted(each, noon));
        life.want(aim::end);
        CHECK_FALSE(life.interrupted(interruption::cancelled, noon));
    }

    TEST_CASE("the pause after a cancel is short again after a quiet time") {
        proto::subscription life{{.outlives_cancel = true}};
        CHECK(life.interrupted(interruption::cancelled, noon) == 100ms);
        CHECK(life.interrupted(interruption::cancelled, noon + 30s) == 200ms);
        CHECK(life.interrupted(interruption::cancelled, noon + 61s) == 100ms);
    }

    TEST_CASE("waits for a queue that is away, for each outage anew") {
        proto::subscription life{{.away_time_max = 1min, .away_pause_max = 150ms}};
        CHECK(life.interrupted(interruption::away, noon) == 100ms);
        CHECK(life.interrupted(interruption::away, noon + 59s) == 150ms);
        life.become(state::consuming);
        CHECK(life.interrupted(interruption::away, noon + 1h) == 100ms);
        CHECK_FALSE(life.interrupted(interruption::away, noon + 61min));
    }
}
