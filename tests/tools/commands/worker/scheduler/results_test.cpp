#include "scheduler_fixture.hpp"

#include <memory>

namespace taskwire::tools::scheduling {

namespace {

delivery_number deliver_request(fixture& to) {
    return to.deliver({0, 0}, {.id = "a", .identity = {.id = "a"}, .wants_reply = true});
}

run_result printing(std::size_t task_count) {
    return {.output = std::make_shared<const run_output>(
                run_output{"text", std::vector<std::string_view>(task_count)})};
}

/// Three times, with the outbox's pauses between them.
void refuse_thrice(fixture& in, delivery_number task) {
    in.publish(task, publish_result::refused).after(1s);
    in.publish(task, publish_result::refused).after(2s);
    in.publish(task, publish_result::refused);
}

} // namespace

TEST_CASE("chained tasks, then the reply, then the acknowledgement") {
    fixture f;
    const delivery_number task = deliver_request(f);
    const std::vector<action::publish> first = f.end(task, printing(257)).all<action::publish>();
    REQUIRE(first.size() == 256);
    for (const action::publish& each : first)
        f.tasks.on_published(each.number, publish_result::confirmed, f.now);
    CHECK(f.read().message().position == 256);
    CHECK(f.publish(task).message().to == destination::reply_queue);
    CHECK(f.has_no<action::settle>());
    CHECK_FALSE(f.publish(task).one<action::settle>().requeues);
}

TEST_CASE("with a prefetch, a task awaits the confirms of its results without its slot") {
    fixture f({.prefetch = 8});
    const delivery_number task = deliver_request(f);
    const delivery_number next = f.deliver("b");
    SUBCASE("and is acknowledged only after them") {
        CHECK(f.end(task, printing(0)).one<action::run>().task == next);
        CHECK(f.after(1s).has_no<action::settle>());
        CHECK(f.publish(task).after(1ms).one<action::settle>().delivery == task);
    }
    SUBCASE("unless they take too much memory") {
        run_output large;
        large.bytes.resize(std::size_t{16} << 20U);
        CHECK(f.end(task, {.output = std::make_shared<const run_output>(large)})
                  .has_no<action::run>());
        CHECK(f.publish(task).one<action::run>().task == next);
    }
    SUBCASE("unless the next task's results could overtake them") {
        CHECK(f.end(task, printing(257)).has_no<action::run>());
    }
}

TEST_CASE("a task occupies a slot again while its result is") {
    fixture f({.prefetch = 8});
    const delivery_number task = deliver_request(f);
    const delivery_number second = f.deliver("b");
    const delivery_number third = f.deliver("c");
    f.end(task, printing(0));
    SUBCASE("refused") {
        f.publish(task, publish_result::failed);
    }
    SUBCASE("not answered") {
        f.after(200ms);
    }
    CHECK(f.end(second).has_no<action::run>());
    CHECK(f.tasks.is_stuck());
    CHECK(f.after(1s).publish(task).one<action::run>().task == third);
}

TEST_CASE("a stop waits for chained tasks as long as the broker keeps confirming") {
    fixture f;
    const delivery_number task = f.deliver("a");
    f.tasks.stop(f.now);
    const std::vector<action::publish> first = f.end(task, printing(257)).all<action::publish>();
    for (const action::publish& each : first) {
        REQUIRE(f.after(2s).has_no<action::publish>());
        f.tasks.on_published(each.number, publish_result::confirmed, f.now);
    }
    CHECK(f.read().message().position == 256);
    CHECK(f.after(3s).emits(event_kind::result_not_sent));
}

TEST_CASE("only a final failure replies, once it is in the failed queue") {
    scheduler_options options;
    options.retries.delays.times = {1s};
    fixture f(options);
    const delivery_number task = deliver_request(f);
    CHECK(f.end(task, run_status::failed).message().to == destination::retry_queue);
    SUBCASE("with a retry") {
        CHECK(f.publish(task).has_no<action::publish>());
    }
    SUBCASE("without a retry queue") {
        CHECK(f.publish(task, publish_result::no_retry_queue).message().to ==
              destination::failed_queue);
        CHECK(f.publish(task).message().to == destination::reply_queue);
        CHECK(f.has_no<action::settle>());
        f.publish(task);
    }
    CHECK_FALSE(f.one<action::settle>().requeues);
}

TEST_CASE("a dropped task replies") {
    scheduler_options options;
    options.retries.delays.times.clear();
    options.retries.at_end = failure_action::drop;
    fixture f(options);
    const delivery_number task = deliver_request(f);
    CHECK(f.end(task, run_status::failed).message().to == destination::reply_queue);
    CHECK_FALSE(f.publish(task).emits(event_kind::kept));
}

TEST_CASE("a refused reply fails its task, and frees the slot") {
    fixture f;
    const delivery_number task = deliver_request(f);
    f.end(task, printing(0));
    refuse_thrice(f, task);
    CHECK(f.message().to == destination::failed_queue);
    const outgoing reply = f.publish(task).message();
    CHECK(reply.result->error == "unfit as a result: the broker refused the reply; it may exceed "
                                 "max_message_size, or its queue may be full or unavailable");
    CHECK(reply.result->output == nullptr);
    refuse_thrice(f, task);
    CHECK_FALSE(f.one<action::settle>().requeues);
}

TEST_CASE("a task whose reply is not confirmed at a stop goes back to its queue") {
    fixture f;
    const delivery_number task = deliver_request(f);
    f.end(task, printing(0));
    f.tasks.stop(f.now);
    CHECK(f.read().after(3s).emits(event_kind::result_not_sent));
    CHECK(f.message().to == destination::work_queue);
}

} // namespace taskwire::tools::scheduling
