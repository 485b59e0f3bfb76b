#include <scheduler/desk.hpp>

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <vector>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

namespace {

/// A desk before queues that never run empty; a delivery takes 2 ms.
struct backlog {
    backlog(desk_options how, std::vector<std::chrono::milliseconds> times)
        : tasks((how.channel_count = how.slot_count * times.size(), how)),
          work(std::move(times)),
          consumes(how.channel_count),
          begun(work.size()) {
        tasks.connection_open(true, now);
        while (count < 10'000) {
            while (const auto next = tasks.poll())
                std::visit([this](const auto& what) { this->obey(what); }, *next);
            REQUIRE((!events.empty() || tasks.deadline() != never));
            if (events.empty() || tasks.deadline() < events.begin()->first) {
                tasks.on_deadline(now = tasks.deadline());
            } else {
                const auto next = events.extract(events.begin());
                now = next.key();
                next.mapped()();
            }
        }
    }

    void deliver(std::size_t channel) {
        events.emplace(now + 2ms, [=, this] { held[tasks.delivered(channel, {}, now)] = channel; });
    }
    void obey(const order::resume& what) {
        consumes[what.channel] = true;
        ++change_count;
        tasks.channel_is(what.channel, channel_phase::consuming, now);
        deliver(what.channel);
    }
    void obey(const order::rest& what) {
        consumes[what.channel] = false;
        tasks.channel_is(what.channel, channel_phase::at_rest, now);
    }
    void obey(const order::run& what) {
        const std::size_t queue = tasks.options().queue_of(held.at(what.task));
        ++begun[queue];
        ++count;
        if (queue == 0)
            gap_max = std::max(gap_max, now - std::exchange(first_at, now));
        events.emplace(now + work[queue], [=, this] { tasks.ended(what.task, {}, now); });
    }
    void obey(const order::settle& what) {
        if (consumes[held.at(what.delivery)])
            deliver(held.at(what.delivery));
    }
    static void obey(const order::copy&) { FAIL("a task was taken for nothing"); }
    static void obey(const auto&) {}

    desk tasks;
    std::vector<std::chrono::milliseconds> work;
    std::vector<bool> consumes;
    std::vector<double> begun;
    std::multimap<time_point, std::function<void()>> events;
    std::map<delivery_number, std::size_t> held;
    time_point now = {};
    time_point first_at = {}; // the last begin of the first queue
    time_point::duration gap_max = {};
    int count = 0;
    int change_count = 0;
};

doctest::Approx about(double value) {
    return doctest::Approx(value).epsilon(0.03);
}

} // namespace

TEST_SUITE("a rota") {
    TEST_CASE("shares the tasks by weight, whatever the slots and the length of a task") {
        for (const std::size_t slot_count : {1U, 2U, 7U, 10U}) {
            for (const auto time : {10ms, 60'000ms}) {
                const backlog run({.slot_count = slot_count, .weights = {4, 2, 1}},
                                  {time, time, time});
                CAPTURE(slot_count);
                CHECK(run.begun[0] == about(40'000.0 / 7));
                CHECK(run.begun[2] == about(10'000.0 / 7));
            }
        }
    }

    TEST_CASE("changes no channel while the weights fit the slots, and few otherwise") {
        CHECK(backlog({.slot_count = 6, .weights = {4, 2}}, {5ms, 5ms}).change_count == 6);
        CHECK(backlog({.slot_count = 1, .weights = {4, 2}}, {1ms, 1ms}).change_count < 500);
    }

    TEST_CASE("shares time, but short tasks by their number") {
        CHECK(backlog({.slot_count = 6, .weights = {4, 2}}, {5ms, 3ms}).begun[1] == about(3333));
        const backlog run({.slot_count = 3, .weights = {1, 1}}, {100ms, 900ms});
        CHECK(run.begun[1] == about(1000));
    }

    TEST_CASE("lends the last slot of a share to nobody") {
        CHECK(backlog({.slot_count = 2, .weights = {1, 1}}, {1ms, 1s}).gap_max < 10ms);
    }

    TEST_CASE("shares a rate, and uses it up") {
        const backlog run({.slot_count = 4, .weights = {3, 1}, .rate = {1s}}, {0ms, 110ms});
        CHECK(run.begun[1] == about(2500));
        CHECK(run.now - time_point{} == 9999s + 2ms);
    }

    TEST_CASE("passes over a higher queue that gives no task, and asks it only now and then") {
        rota plan({1, 1}, true);
        const time_point begin{1h};
        plan.plan({{}, {}}, 1, begin);
        CHECK(plan.take_look(0, begin));
        plan.on_look(0, false, begin);
        CHECK_FALSE(plan.take_look(0, begin));
        plan.plan({{}, {}}, 1, begin + 2999ms);
        CHECK_FALSE(plan.has_seat(1));
        CHECK(plan.next_at() == begin + 3s);
        plan.plan({{}, {}}, 1, begin + 3s);
        CHECK(plan.has_seat(1));
    }
}

} // namespace taskwire::tools::scheduling
