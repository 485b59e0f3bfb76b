#include <commands/worker/publish/failing_replies.hpp>

#include <doctest/doctest.h>

#include <chrono>

namespace taskwire::tools::worker {

namespace {

/// Refuses a reply every second.
struct refusing_queue {
    /// Returns the second at which the reply is given up.
    int refuse(bool is_available) {
        for (int second = 0; second < 1'000; ++second) {
            now += std::chrono::seconds{1};
            if (replies.needs_check("q", now)) {
                ++check_count;
                replies.on_checked("q", is_available);
            }
            if (!replies.on_refused("q", now))
                return second;
        }
        return -1;
    }

    failing_replies replies{reply_timeouts{}};
    failing_replies::time_point now;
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
    CHECK(replies.on_refused("q", now));
    CHECK(replies.on_refused("q", now + std::chrono::seconds{90}));
}

TEST_CASE_FIXTURE(refusing_queue, "equal reply timeouts need no check") {
    replies = failing_replies({std::chrono::seconds{90}, std::chrono::seconds{90}});
    CHECK(refuse(true) == 90);
    CHECK(check_count == 0);
}

} // namespace taskwire::tools::worker
