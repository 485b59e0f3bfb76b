#include "tools/support/sample_status.hpp"

#include <queues/stats/completion.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::stats {

using namespace std::chrono_literals;

TEST_CASE("work is done when three empty samples agree") {
    queue_status queue = mails(0, 7);
    queue.waiting = queue.workers[0].running = 0;
    completion work;
    work.add({queue});
    work.add({queue});
    CHECK_FALSE(work.is_done());
    CHECK(work.next_rigor() == rigor::exhaustive);
    const auto is_done_after = [&](void (*change)(queue_status&)) {
        completion later = work;
        queue_status changed = queue;
        change(changed);
        later.add({changed});
        return later.is_done();
    };
    CHECK(is_done_after([](queue_status&) {}));
    CHECK_FALSE(is_done_after([](queue_status& sample) { ++sample.workers[0].done; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { ++sample.workers[0].retried; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { ++sample.workers[0].prefetched; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.workers[0].id = "another"; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.retry_queues["new"] = 0; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.waiting.reset(); }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.held_back = 1; }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.lease_markers = 1; }));
    CHECK(is_done_after([](queue_status& sample) { // the listing has all lease queues
        sample.lease_markers = 1;
        sample.names = name_source::listing;
    }));
    CHECK_FALSE(is_done_after([](queue_status& sample) { sample.silent_workers = 1; }));
    CHECK_FALSE(
        is_done_after([](queue_status& sample) { sample.coverage = roll_call_coverage::moving; }));
}

} // namespace taskwire::tools::stats
