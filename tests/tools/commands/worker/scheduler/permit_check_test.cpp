#include <commands/worker/scheduler/permit_check.hpp>

#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {
namespace {

struct permit_holder {
    permit_holder() { check.update(true, now); }

    /// Asks whenever a check is due. Returns how often the permits were presumed lost.
    int run_for(std::chrono::seconds time, bool is_answered) {
        int loss_count = 0;
        for (const time_point end = now + time; now < end;) {
            now += 1s;
            check.update(true, now);
            loss_count += check.take_expiry(now) ? 1 : 0;
            if (now < check.due_at())
                continue;
            check.on_asked(now);
            if (is_answered)
                check.on_answer();
        }
        return loss_count;
    }

    time_point now = time_point{} + 1h;
    permit_check check;
};

TEST_CASE_FIXTURE(permit_holder, "permits are checked only while a command runs") {
    CHECK(check.due_at() == now + 5s);
    CHECK(run_for(30s, false) == 0);
    check.update(false, now);
    CHECK(check.due_at() == never);
    CHECK(check.expires_at() == never);
}

TEST_CASE_FIXTURE(permit_holder, "permits are presumed lost once, 60 s after an unanswered check") {
    for (int partition = 0; partition < 2; ++partition) {
        CHECK(run_for(600s, true) == 0);
        CHECK(run_for(64s, false) == 0);
        CHECK(run_for(1s, false) == 1);
        CHECK(run_for(600s, false) == 0);
    }
}

TEST_CASE_FIXTURE(permit_holder,
                  "a worker that was suspended asks before it gives its permits up") {
    CHECK(run_for(10s, true) == 0);
    now += 1h;
    CHECK(run_for(10s, true) == 0);
}

TEST_CASE("lost permits end a run only with --on-lost kill, and its task is requeued") {
    for (const bool kills : {false, true}) {
        scheduler_options options = with_slots(1);
        options.kills_on_loss = kills;
        fixture worker(options);
        const auto task = worker.deliver("a");
        worker.tasks.on_permits_lost(worker.now);
        CHECK(worker.read().emits(event_kind::killed_on_loss) == kills);
        CHECK(worker.has_no<action::terminate>() == !kills);
        if (!kills)
            continue;
        CHECK(worker.one<action::settle>().requeues);
        CHECK(worker.end(task, run_status::failed).has_no<action::publish>());
        CHECK(worker.tasks.is_idle());
    }
}

} // namespace
} // namespace taskwire::tools::scheduling
