#include <producer/loss_detector.hpp>

#include <doctest/doctest.h>

#include <chrono>

namespace taskwire::tools::producer {

namespace {

using std::chrono::minutes;

/// An empty queue without workers, from which two results are awaited.
struct silent_queue {
    loss_detector::time_point now;
    loss_detector detector{now};
    loss_detector::sample seen{.queue = {.queue = "q",
                                         .ready = 0,
                                         .waiting = 0,
                                         .failed = 0,
                                         .consumers = 0,
                                         .silent_workers = 0},
                               .awaited = 2};
    loss_detector::verdict last;

    bool is_lost_after(minutes time) {
        now += time;
        last = detector.add(seen, now);
        for (int left = 2; left > 0 && last.state == loss_detector::verdict::kind::checking; --left)
            last = detector.add(seen, now);
        return last.state == loss_detector::verdict::kind::lost;
    }

    void check_patience(minutes time) {
        CHECK_FALSE(is_lost_after({}));
        CHECK(last.reason.starts_with("no task is visible"));
        CHECK_FALSE(is_lost_after(time - minutes{1}));
        CHECK(is_lost_after(minutes{1}));
    }
};

} // namespace

TEST_CASE_FIXTURE(silent_queue, "a task that may be somewhere is never lost") {
    SUBCASE("waiting") {
        seen.queue.waiting = 1;
    }
    SUBCASE("with a foreign consumer") {
        seen.queue.consumers = 1;
    }
    SUBCASE("leased by a worker without the roll call") {
        seen.queue.consumers = 1;
        CHECK_FALSE(is_lost_after(minutes{24}));
        seen.queue.consumers = 0;
    }
    SUBCASE("with a silent worker") {
        seen.queue.silent_workers = 1;
    }
    SUBCASE("running, although the queue was deleted") {
        seen.queue.state = status::queue_state::missing;
        seen.queue.workers = {{.id = "w", .running = 1}};
    }
    CHECK_FALSE(is_lost_after({}));
    CHECK_FALSE(is_lost_after(minutes{1'000}));
}

TEST_CASE_FIXTURE(silent_queue, "a task that may be hidden gets the time to come back") {
    SUBCASE("a retry, whose time starts again when the queue may have been full again") {
        seen.queue.retry_queues["q.retry.1000"] = 0;
        CHECK_FALSE(is_lost_after({}));
        seen.queue.ready = 1;
        CHECK_FALSE(is_lost_after(minutes{3}));
        seen.queue.ready = 0;
        check_patience(minutes{4});
    }
    SUBCASE("a lease in a long run") {
        now += minutes{24};
        check_patience(minutes{11});
    }
    SUBCASE("fetched from a classic queue, beside a worker that answers") {
        seen.queue.workers = {{.id = "w"}};
        seen.may_be_classic = true;
        check_patience(minutes{31});
    }
}

TEST_CASE_FIXTURE(silent_queue, "a worker may have left a lease, unless it has replied") {
    seen.queue.workers = {{.id = "w", .running = 1}};
    CHECK_FALSE(is_lost_after({}));
    seen.queue.workers.clear();
    SUBCASE("no reply") {
        check_patience(minutes{11});
    }
    SUBCASE("a reply") {
        detector.on_reply();
        CHECK(is_lost_after({}));
    }
}

} // namespace taskwire::tools::producer
