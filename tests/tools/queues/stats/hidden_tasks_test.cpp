#include "tools/support/sample_status.hpp"

#include <queues/stats/hidden_tasks.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::stats {

using namespace std::chrono_literals;

TEST_CASE("a missing task is hidden only if its queue may have rejected it, and not for ever") {
    hidden_tasks hidden;
    const hidden_tasks::time_point now;
    hidden.add(1, false, now);
    CHECK(hidden.size() == 0);
    hidden.add(2, true, now);
    hidden.add(3, false, now);
    CHECK(hidden.size() == 2);
    hidden.add(1, true, now + 3min);
    hidden.add(1, false, now + 6min);
    CHECK(hidden.size() == 1);
    CHECK_FALSE(hidden.is_overdue(now + 6min));
    CHECK(hidden.is_overdue(now + 7min));
}

TEST_CASE("tasks are hidden if they vanish as they come due behind a backlog") {
    hidden_tasks hidden;
    hidden_tasks::time_point now;
    const auto count_after = [&](std::uint64_t ready, std::uint64_t waiting, std::uint64_t done) {
        queue_status queue = mails(ready, done);
        queue.waiting = waiting;
        hidden.add(queue, now);
        hidden.add(queue, now);
        hidden.add(queue, now);
        return hidden.size();
    };
    CHECK(count_after(2, 5, 0) == 0);
    CHECK(count_after(0, 4, 0) == 0); // purged with the backlog
    CHECK(count_after(9, 3, 0) == 0);
    CHECK(count_after(5, 3, 0) == 0); // purged, since nothing came due
    hidden.add(mails(6, 0), now);     // one task is counted twice
    CHECK(count_after(6, 2, 0) == 0);
    CHECK(count_after(6, 0, 0) == 2);
    CHECK(count_after(0, 0, 7) == 1);
    now += hidden_tasks::time_max;
    CHECK(count_after(0, 0, 7) == 0);
}

} // namespace taskwire::tools::stats
