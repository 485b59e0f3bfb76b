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

TEST_CASE("an outage counts like a backlog, also if the workers are late to return") {
    hidden_tasks hidden;
    hidden_tasks::time_point now;
    const auto count_after = [&](const queue_status& queue) {
        for (int each = 0; each < 3; ++each)
            hidden.add(queue, now);
        return hidden.size();
    };
    queue_status queue = mails(0, 40);
    queue.workers.front().running = 0;
    queue_status without_worker = queue;
    without_worker.workers.clear();
    without_worker.consumers = 0;
    without_worker.waiting = 1;
    CHECK(count_after(queue) == 0);
    SUBCASE("the broker cannot be reached") {
        hidden.on_outage(now);
    }
    SUBCASE("the queue has no leader") {
        hidden.add({.queue = "mails", .state = queue_state::unavailable}, now);
    }
    CHECK(count_after(queue) == 0); // nothing has come due yet
    CHECK(count_after(without_worker) == 2);
    queue.waiting = 1;
    CHECK(count_after(queue) == 2);
    now += 3min;
    queue.workers.front().done += 2;
    CHECK(count_after(queue) == 0);
    queue.waiting = 0; // purged long after the outage
    CHECK(count_after(queue) == 0);
}

TEST_CASE("after an outage, a worker awaits the tasks that were waiting") {
    awaited_tasks awaited;
    const awaited_tasks::time_point now;
    awaited.on_outage(now);
    awaited.on_waiting(2); // only after the outage
    CHECK(awaited.conclude(now));
    awaited.on_waiting(2);
    awaited.on_outage(now);
    awaited.on_returned();
    awaited.on_retried(now);
    awaited.on_returned();
    CHECK_FALSE(awaited.conclude(now + 3min));
    SUBCASE("until they are back") {
        awaited.on_returned();
        awaited.on_retried(now); // another worker may take this one
        CHECK(awaited.conclude(now));
    }
    SUBCASE("or are still in their retry queues") {
        awaited.on_waiting(0);
        CHECK_FALSE(awaited.conclude(now));
        awaited.on_waiting(1);
        CHECK(awaited.conclude(now));
    }
    SUBCASE("or overdue") {
        CHECK(awaited.conclude(now + hidden_tasks::time_max));
    }
}

} // namespace taskwire::tools::stats
