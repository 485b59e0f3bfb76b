#include <commands/worker/publish/failing_replies.hpp>

#include <doctest/doctest.h>

#include <chrono>

namespace taskwire::tools::worker {

namespace {

/// Refuses a reply every second.
struct refusing_queue {
    /// Returns the second at which the reply is given up.
    int refuse(bool is_available, failing_replies::optional_timeout call_timeout = {}) {
        for (int second = 0; second < 1'000; ++second) {
            now += std::chrono::seconds{1};
            if (replies.needs_check("q", now, call_timeout)) {
                ++check_count;
                replies.on_checked("q", is_available);
            }
            verdict = replies.on_refused("q", now, call_timeout);
            if (verdict != refused_reply::retry)
                return second;
        }
        return -1;
    }

    failing_replies replies{reply_timeouts{}};
    failing_replies::time_point now;
    refused_reply verdict = refused_reply::retry;
    int check_count = 0;
};

} // namespace

TEST_CASE_FIXTURE(refusing_queue, "a full reply queue gets one minute, an unavailable one five") {
    CHECK(refuse(true) == 60);
    CHECK(refuse(true) == 0);
    replies.forget("q");
    CHECK(refuse(false) == 300);
    CHECK(refuse(false) == 0);
    CHECK(check_count == 2);
}

TEST_CASE_FIXTURE(refusing_queue, "a reply that was refused before the check is tried again") {
    CHECK(replies.on_refused("q", now) == refused_reply::retry);
    CHECK(replies.on_refused("q", now + std::chrono::seconds{90}) == refused_reply::retry);
}

TEST_CASE_FIXTURE(refusing_queue, "equal reply timeouts need no check") {
    replies = failing_replies({std::chrono::seconds{90}, std::chrono::seconds{90}});
    CHECK(refuse(true) == 90);
    CHECK(check_count == 0);
}

TEST_CASE_FIXTURE(refusing_queue, "abandoned calls share one wait in each outage") {
    constexpr std::chrono::seconds timeout{50};
    CHECK(refuse(false, timeout) == 50);
    for (int call = 0; call < 20; ++call) {
        CHECK(refuse(false, timeout) == 0);
        CHECK(verdict == refused_reply::discard);
    }
    CHECK(check_count == 0);
    now += std::chrono::hours{1};
    CHECK(refuse(false, timeout) == 50);
}

TEST_CASE_FIXTURE(refusing_queue, "a call's timeout never lengthens the wait") {
    CHECK(refuse(false, std::chrono::hours{1}) == 300);
    CHECK(verdict == refused_reply::fail);
}

} // namespace taskwire::tools::worker
