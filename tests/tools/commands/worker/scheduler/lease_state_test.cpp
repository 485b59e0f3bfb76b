#include <commands/worker/scheduler/lease_state.hpp>

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using taskwire::tools::scheduling::lease_state;
using taskwire::tools::scheduling::lease_step;

namespace {

constexpr bool confirmed = true;
constexpr bool returned = false;
constexpr bool unknown = false;

/// A lease of 30 s, and a time that only moves when it is told to.
struct lease {
    lease_state state{30s};
    lease_state::clock::time_point now{};

    lease_step publish(bool is_confirmed = confirmed) {
        state.begin_turn(now);
        return state.on_published(is_confirmed, now);
    }
    lease& after(std::chrono::seconds time) {
        now += time;
        return *this;
    }
    /// One whose first copy is confirmed.
    static lease held() {
        lease result;
        REQUIRE(result.publish() == lease_step::wait);
        return result;
    }
};

} // namespace

TEST_SUITE("lease") {
    TEST_CASE("is renewed after each third of its time") {
        lease at = lease::held();
        for (std::uint64_t turn = 2; turn < 5; ++turn) {
            CHECK(at.state.renew_at() == at.now + 10s);
            at.after(10s);
            CHECK(at.state.on_due(at.now) == lease_step::publish);
            CHECK(at.state.begin_turn(at.now) == turn);
            CHECK(at.state.on_published(confirmed, at.now) == lease_step::look);
            CHECK(at.state.is_last_turn(turn - 1));
            CHECK_FALSE(at.state.is_last_turn(turn));
            CHECK(at.state.on_oldest(turn - 1, at.now) == lease_step::wait);
        }
    }

    TEST_CASE("counts its time from the publish, not from the confirm") {
        lease at;
        at.state.begin_turn(at.now);
        at.after(8s);
        CHECK(at.state.on_published(confirmed, at.now) == lease_step::wait);
        CHECK(at.state.renew_at() == at.now + 2s);
    }

    TEST_CASE("is lost if its copy expires between the confirm and the look") {
        lease at = lease::held();
        CHECK(at.after(29s).publish() == lease_step::look);
        CHECK(at.state.on_oldest(2, at.after(1s).now) == lease_step::lose);
    }

    TEST_CASE("is lost if both copies have expired: the worker was suspended") {
        lease at = lease::held();
        CHECK(at.after(10s).publish() == lease_step::look);
        CHECK(at.state.on_oldest({}, at.after(60s).now) == lease_step::lose);
    }

    TEST_CASE("is lost without another copy if the worker wakes up too late") {
        lease at = lease::held();
        CHECK(at.state.on_due(at.after(29s).now) == lease_step::publish);
        CHECK(at.state.on_due(at.after(1s).now) == lease_step::lose);
    }

    TEST_CASE("is lost if a renewal is returned after its time: whoever got the task removed it") {
        lease at = lease::held();
        CHECK(at.after(30s).publish(returned) == lease_step::lose);
    }

    TEST_CASE("is replaced if a renewal is returned earlier: somebody has deleted the queue") {
        lease at = lease::held();
        CHECK(at.after(10s).publish(returned) == lease_step::replace);
        CHECK(at.publish() == lease_step::remove);
        CHECK(at.state.on_removed(at.now) == lease_step::wait);
        CHECK(at.state.renew_at() == at.now + 10s);
    }

    TEST_CASE("is replaced if somebody has emptied the queue") {
        lease at = lease::held();
        CHECK(at.after(10s).publish() == lease_step::look);
        CHECK(at.state.on_oldest({}, at.now) == lease_step::replace);
    }

    TEST_CASE("is replaced if nobody knows whether the broker has the renewal") {
        lease at = lease::held();
        CHECK(at.after(10s).publish(unknown) == lease_step::replace);
        CHECK(at.state.on_failure(at.after(10s).now) == lease_step::replace);
        CHECK(at.publish() == lease_step::remove);
        CHECK(at.state.on_removed(at.after(9s).now) == lease_step::wait);
        // What was left behind is gone, and counts no more.
        CHECK(at.state.on_due(at.after(20s).now) == lease_step::publish);
    }

    TEST_CASE("is lost if a replaced copy may have gone back before its removal") {
        lease at = lease::held();
        CHECK(at.after(10s).publish(unknown) == lease_step::replace);
        CHECK(at.after(19s).publish() == lease_step::remove);
        CHECK(at.state.on_removed(at.after(1s).now) == lease_step::lose);
    }

    TEST_CASE("is lost if the broker cannot be reached for its time") {
        lease at = lease::held();
        CHECK(at.state.on_failure(at.after(29s).now) == lease_step::replace);
        CHECK(at.state.on_failure(at.after(1s).now) == lease_step::lose);
    }

    TEST_CASE("is tried again and again if the broker takes no first copy") {
        lease at;
        for (int attempt = 0; attempt < 3; ++attempt)
            CHECK(at.state.on_failure(at.after(60s).now) == lease_step::replace);
        CHECK(at.publish() == lease_step::wait);
    }

    TEST_CASE("removes the queue of a first copy whose confirm never came") {
        lease at;
        CHECK(at.publish(unknown) == lease_step::replace);
        CHECK(at.after(1s).publish() == lease_step::remove);
        CHECK(at.state.on_removed(at.now) == lease_step::wait);
    }
}
