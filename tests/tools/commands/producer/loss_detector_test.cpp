#include <commands/producer/loss_detector.hpp>

#include <doctest/doctest.h>

#include <chrono>

namespace taskwire::tools::producer {

namespace {

using std::chrono::minutes;

/// An empty queue without workers, from which two results are awaited.
struct silent_queue {
    loss_detector::time_point now;
    loss_detector detector{minutes{35}};
    stats::queue_status queue{
        .queue = "q", .ready = 0, .waiting = 0, .failed = 0, .consumers = 0, .silent_workers = 0};

    bool is_lost_after(minutes time) {
        using kind = loss_detector::verdict::kind;
        now += time;
        kind state = kind::checking;
        stats::rigor last = stats::rigor::light;
        for (int left = 4; left > 0 && state == kind::checking; --left) {
            last = detector.next_rigor();
            state = detector.add(queue, 2, now).state;
        }
        CHECK(state != kind::checking);
        CHECK((state != kind::lost || last == stats::rigor::exhaustive));
        return state == kind::lost;
    }
};

} // namespace

TEST_CASE_FIXTURE(silent_queue, "a task that may be somewhere is never lost") {
    SUBCASE("waiting") {
        queue.waiting = 1;
    }
    SUBCASE("with a foreign consumer") {
        queue.consumers = 1;
    }
    SUBCASE("leased by a worker without the roll call") {
        queue.consumers = 1;
        CHECK_FALSE(is_lost_after({}));
        queue.consumers = 0;
    }
    SUBCASE("with a silent worker") {
        queue.silent_workers = 1;
    }
    SUBCASE("running, although the queue was deleted") {
        queue.state = stats::queue_state::missing;
        queue.workers = {{.id = "w", .running = 1}};
    }
    CHECK_FALSE(is_lost_after({}));
    CHECK_FALSE(is_lost_after(minutes{1'000}));
}

TEST_CASE_FIXTURE(silent_queue, "without evidence, a missing task gets the whole grace time") {
    detector.set_baseline("q.failed", 5);
    SUBCASE("again after the queue had a task") {
        CHECK_FALSE(is_lost_after({}));
        queue.ready = 1;
        CHECK_FALSE(is_lost_after(minutes{30}));
        queue.ready = 0;
    }
    SUBCASE("if a worker without --reply has received too few tasks of this producer") {
        const worker_report worker{.id = "w", .unanswered = {{"ours", 1}, {"other", 9}}};
        detector.count_unanswered(worker, "q.reply.ours");
        detector.count_unanswered(worker, "q.reply.ours");
    }
    SUBCASE("if too few tasks have failed") {
        queue.failed_queues["q.failed"] = 6;
    }
    SUBCASE("if a failure has given a result") {
        detector.on_failed_result();
        queue.failed_queues["q.failed"] = 7;
    }
    SUBCASE("if the failures have explained earlier tasks") {
        queue.failed_queues["q.failed"] = 7;
        CHECK(is_lost_after({}));
        detector.reset();
    }
    SUBCASE("if the earlier length of a failed queue is unknown") {
        queue.failed_queues["dead"] = 9;
    }
    SUBCASE("after a foreign consumer, if all leases are known") {
        queue.names = stats::name_source::listing;
        queue.consumers = 1;
        CHECK_FALSE(is_lost_after({}));
        queue.consumers = 0;
    }
    CHECK_FALSE(is_lost_after({}));
    CHECK(detector.next_rigor() == stats::rigor::light);
    CHECK_FALSE(is_lost_after(minutes{34}));
    CHECK(is_lost_after(minutes{1}));
}

TEST_CASE_FIXTURE(silent_queue, "evidence ends the grace time") {
    detector.set_baseline("q.failed", 5);
    CHECK_FALSE(is_lost_after({}));
    SUBCASE("the queue was deleted") {
        queue.state = stats::queue_state::missing;
    }
    SUBCASE("workers without --reply have received them, and have left") {
        for (const char* id : {"v", "w"})
            detector.count_unanswered({.id = id, .unanswered = {{"ours", 1}}}, "q.reply.ours");
    }
    SUBCASE("the failed queue has grown") {
        queue.failed_queues["q.failed"] = 7;
    }
    CHECK(is_lost_after({}));
}

} // namespace taskwire::tools::producer
