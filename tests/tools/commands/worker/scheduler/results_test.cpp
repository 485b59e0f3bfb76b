#include "scheduler_fixture.hpp"

#include <memory>

namespace taskwire::tools::scheduling {

namespace {

delivery_number deliver_request(fixture& worker) {
    return worker.deliver({0, 0}, {.id = "a", .identity = {.id = "a"}, .wants_reply = true});
}

run_result printing(std::size_t task_count) {
    return {.output = std::make_shared<const run_output>(
                run_output{"text", std::vector<std::string_view>(task_count)})};
}

/// Refuses the task's message three times, with the outbox's backoff between the tries.
void refuse_thrice(fixture& worker, delivery_number task) {
    worker.publish(task, publish_result::refused).after(1s);
    worker.publish(task, publish_result::refused).after(2s);
    worker.publish(task, publish_result::refused);
}

} // namespace

TEST_CASE("chained tasks, then the reply, then the acknowledgement") {
    fixture worker;
    const delivery_number task = deliver_request(worker);
    const std::vector<action::publish> first =
        worker.end(task, printing(257)).all<action::publish>();
    REQUIRE(first.size() == 256);
    for (const action::publish& each : first)
        worker.tasks.on_published(each.number, publish_result::confirmed, worker.now);
    CHECK(worker.read().message().position == 256);
    CHECK(worker.publish(task).message().to == destination::reply_queue);
    CHECK(worker.has_no<action::settle>());
    CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
}

TEST_CASE("with a prefetch, a task awaits the confirms of its results without its slot") {
    fixture worker({.prefetch = 8});
    const delivery_number task = deliver_request(worker);
    const delivery_number next = worker.deliver("b");
    SUBCASE("and is acknowledged only after them") {
        CHECK(worker.end(task, printing(0)).one<action::run>().task == next);
        CHECK(worker.after(1s).has_no<action::settle>());
        CHECK(worker.publish(task).after(1ms).one<action::settle>().delivery == task);
    }
    SUBCASE("unless they take too much memory") {
        run_output large;
        large.bytes.resize(std::size_t{16} << 20U);
        CHECK(worker.end(task, {.output = std::make_shared<const run_output>(large)})
                  .has_no<action::run>());
        CHECK(worker.publish(task).one<action::run>().task == next);
    }
    SUBCASE("unless the next task's results could overtake them") {
        CHECK(worker.end(task, printing(257)).has_no<action::run>());
    }
}

TEST_CASE("results are gathered while prefetched tasks wait") {
    fixture worker({.prefetch = 9});
    for (int count = 0; count < 4; ++count)
        worker.deliver({0, 0}, {.wants_reply = true});
    CHECK(worker.end(1, printing(0)).has_no<action::publish>());
    CHECK(worker.end(2, printing(0)).has_no<action::publish>());
    std::vector<delivery_number> expected{1, 2};
    SUBCASE("for a millisecond") {
        worker.after(1ms);
    }
    SUBCASE("until the last of these has started") {
        worker.end(3, printing(0));
        expected = {1, 2, 3};
    }
    SUBCASE("until a stop") {
        worker.tasks.stop(worker.now);
        worker.read();
    }
    SUBCASE("until they are half as many as can wait") {
        worker.deliver("e");
        worker.deliver("f");
        CHECK(worker.end(3, printing(0)).has_no<action::publish>());
        worker.end(4, printing(0));
        expected = {1, 2, 3, 4};
    }
    std::vector<delivery_number> published;
    for (const action::publish& each : worker.all<action::publish>())
        published.push_back(each.task);
    CHECK(published == expected);
}

TEST_CASE("a task occupies a slot again while its result is") {
    fixture worker({.prefetch = 8});
    const delivery_number task = deliver_request(worker);
    const delivery_number second = worker.deliver("b");
    const delivery_number third = worker.deliver("c");
    worker.end(task, printing(0)).after(1ms);
    SUBCASE("refused") {
        worker.publish(task, publish_result::failed);
    }
    SUBCASE("not answered") {
        worker.after(200ms);
    }
    CHECK(worker.end(second).has_no<action::run>());
    CHECK(worker.tasks.is_stuck());
    CHECK(worker.after(1s).publish(task).one<action::run>().task == third);
}

TEST_CASE("a stop waits for chained tasks as long as the broker keeps confirming") {
    fixture worker;
    const delivery_number task = worker.deliver("a");
    worker.tasks.stop(worker.now);
    const std::vector<action::publish> first =
        worker.end(task, printing(257)).all<action::publish>();
    for (const action::publish& each : first) {
        REQUIRE(worker.after(2s).has_no<action::publish>());
        worker.tasks.on_published(each.number, publish_result::confirmed, worker.now);
    }
    CHECK(worker.read().message().position == 256);
    CHECK(worker.after(3s).emits(event_kind::result_not_sent));
}

TEST_CASE("only a final failure replies, once it is in the failed queue") {
    scheduler_options options;
    options.retries.delays.times = {1s};
    fixture worker(options);
    const delivery_number task = deliver_request(worker);
    CHECK(worker.end(task, run_status::failed).message().to == destination::retry_queue);
    SUBCASE("with a retry") {
        CHECK(worker.publish(task).has_no<action::publish>());
    }
    SUBCASE("without a retry queue") {
        CHECK(worker.publish(task, publish_result::no_retry_queue).message().to ==
              destination::failed_queue);
        CHECK(worker.publish(task).message().to == destination::reply_queue);
        CHECK(worker.has_no<action::settle>());
        worker.publish(task);
    }
    CHECK_FALSE(worker.one<action::settle>().requeues);
}

TEST_CASE("a dropped task replies") {
    scheduler_options options;
    options.retries.delays.times.clear();
    options.retries.at_end = failure_action::drop;
    fixture worker(options);
    const delivery_number task = deliver_request(worker);
    CHECK(worker.end(task, run_status::failed).message().to == destination::reply_queue);
    CHECK_FALSE(worker.publish(task).emits(event_kind::kept));
}

TEST_CASE("a refused reply fails its task, and frees the slot") {
    fixture worker;
    const delivery_number task = deliver_request(worker);
    worker.end(task, printing(0));
    refuse_thrice(worker, task);
    CHECK(worker.message().to == destination::failed_queue);
    const outgoing reply = worker.publish(task).message();
    CHECK(reply.result->error == "unfit as a result: the broker refused the reply; it may exceed "
                                 "max_message_size, or its queue may be full or unavailable");
    CHECK(reply.result->output == nullptr);
    refuse_thrice(worker, task);
    CHECK_FALSE(worker.one<action::settle>().requeues);
}

TEST_CASE("a task whose reply is not confirmed at a stop goes back to its queue") {
    fixture worker;
    const delivery_number task = deliver_request(worker);
    worker.end(task, printing(0));
    worker.tasks.stop(worker.now);
    CHECK(worker.read().after(3s).emits(event_kind::result_not_sent));
    CHECK(worker.message().to == destination::work_queue);
}

} // namespace taskwire::tools::scheduling
