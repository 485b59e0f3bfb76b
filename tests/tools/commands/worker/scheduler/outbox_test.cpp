#include <commands/worker/scheduler/outbox.hpp>

#include <doctest/doctest.h>

#include <optional>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

namespace {

struct outbox_fixture {
    std::optional<outbox::result> put(delivery_number task, std::vector<outgoing> messages,
                                      outbox::deadlines time_limits) {
        return box.put(task, std::move(messages), time_limits, /*may_gather=*/false);
    }
    /// The numbers of the messages that were sent since the last call.
    std::vector<std::uint64_t> sent() {
        std::vector<std::uint64_t> result;
        while (const auto next = actions.pop())
            result.push_back(std::get<action::publish>(*next).number);
        return result;
    }

    action_queue actions;
    outbox box{scheduler_options{.prefetch = 9}, actions};
    time_point now{1h};
};

} // namespace

TEST_SUITE("outbox") {
    TEST_CASE_FIXTURE(outbox_fixture, "a task without messages is confirmed at once") {
        CHECK(put(7, {}, {}).value_or(outbox::result{}).is_confirmed);
        CHECK(sent().empty());
    }

    TEST_CASE_FIXTURE(outbox_fixture, "gathered messages keep their order, unless removed") {
        for (const delivery_number task : {1U, 2U})
            box.put(task, {{}}, {}, /*may_gather=*/true);
        CHECK(sent().empty());
        box.remove(1);
        put(3, {{}}, {});
        CHECK(sent() == std::vector<std::uint64_t>{2, 3});
    }

    TEST_CASE_FIXTURE(outbox_fixture, "awaits all messages, and repeats only the refused ones") {
        CHECK_FALSE(put(7, {{}, {}, {}}, {}));
        const auto first = sent();
        REQUIRE(first.size() == 3);
        CHECK(box.on_published(first[0], publish_result::confirmed, now).empty());
        CHECK(box.on_published(first[1], publish_result::failed, now).empty());
        CHECK(box.on_published(first[2], publish_result::confirmed, now).empty());
        CHECK(actions.deadline() == now + 1s);
        CHECK(box.on_deadline(now + 1s).empty());
        const auto second = sent();
        REQUIRE(second.size() == 1);
        const auto results = box.on_published(second[0], publish_result::confirmed, now + 1s);
        REQUIRE(results.size() == 1);
        CHECK(results[0].task == 7);
        CHECK(results[0].is_confirmed);
    }

    TEST_CASE_FIXTURE(outbox_fixture, "the pauses between tries grow to 30 s") {
        put(7, {{}}, {});
        for (const auto pause : {1s, 2s, 4s, 8s, 16s, 30s, 30s}) {
            actions.clear_deadline();
            box.on_published(sent().at(0), publish_result::failed, now);
            CHECK(actions.deadline() == now + pause);
            box.on_deadline(now += pause);
        }
    }

    TEST_CASE_FIXTURE(outbox_fixture, "tasks share the pause of their destination") {
        for (const delivery_number task : {1U, 2U, 3U}) {
            put(task, {{.address = 5}}, {});
            box.on_published(sent().at(0), publish_result::failed, now + task * 100ms);
        }
        SUBCASE("until it is over") {
            box.on_deadline(now + 1'100ms);
            CHECK(sent().size() == 3);
        }
        SUBCASE("until it confirms a message") {
            put(4, {{.address = 6}, {.address = 5}}, {});
            const auto fresh = sent();
            box.on_published(fresh.at(0), publish_result::confirmed, now + 400ms);
            CHECK(sent().empty());
            box.on_published(fresh.at(1), publish_result::confirmed, now + 400ms);
            const auto again = sent();
            REQUIRE(again.size() == 2);
            CHECK(box.on_published(again[0], publish_result::confirmed, now + 400ms).at(0).task ==
                  1);
            CHECK(box.task_of(sent().at(0)) == 3);
        }
    }

    TEST_CASE_FIXTURE(outbox_fixture, "other tasks' confirms do not hurry a refused result") {
        put(1, {{}}, {});
        box.on_published(sent().at(0), publish_result::refused, now);
        put(2, {{}}, {});
        box.on_published(sent().at(0), publish_result::confirmed, now);
        CHECK(sent().empty());
    }

    TEST_CASE_FIXTURE(outbox_fixture, "awaits a message in flight for longer than it tries") {
        put(7, {{}}, {now, now + 5s});
        const auto number = sent().at(0);
        CHECK(box.on_deadline(now + 4s).empty());
        SUBCASE("it is refused") {
            CHECK_FALSE(
                box.on_published(number, publish_result::failed, now + 4s).at(0).is_confirmed);
        }
        SUBCASE("no answer comes in time") {
            CHECK_FALSE(box.on_deadline(now + 5s).at(0).is_confirmed);
            CHECK(box.on_published(number, publish_result::confirmed, now + 6s).empty());
        }
        CHECK_FALSE(box.awaits_any());
    }

    TEST_CASE_FIXTURE(outbox_fixture, "once publishing is forbidden, every task fails") {
        put(7, {{}}, {});
        put(8, {{}}, {});
        CHECK(box.on_published(sent().at(0), publish_result::forbidden, now).size() == 2);
        CHECK_FALSE(put(9, {{}}, {}).value_or(outbox::result{9, true}).is_confirmed);
        CHECK(put(10, {}, {}).value_or(outbox::result{}).is_confirmed);
    }
}

} // namespace taskwire::tools::scheduling
