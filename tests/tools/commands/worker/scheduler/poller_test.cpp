#include "scheduler_fixture.hpp"

#include <functional>

namespace taskwire::tools::scheduling {

namespace {

/// Runs 3,500 tasks from queues that never run empty; a round trip takes 2 ms.
struct backlog {
    backlog(scheduler_options options, std::vector<std::chrono::milliseconds> times)
        : tasks((options.prefetch = options.consumer_count = options.slot_count, options)),
          work(std::move(times)),
          started(work.size()) {
        for (std::size_t queue = 0; queue < work.size(); ++queue)
            tasks.open_queue(queue, {}, now);
        tasks.on_connected({.is_extendable = true}, now);
        while (count < 3'500) {
            while (const auto next = tasks.next_action())
                std::visit([this](const auto& request) { this->execute(request); }, *next);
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

    void execute(const action::poll& request) {
        events.emplace(now + 2ms,
                       [=, this] { tasks.on_polled(request.queue, queue_counts{999}, now); });
    }
    void execute(const action::fetch& request) {
        events.emplace(now + 2ms, [=, this] {
            for (std::size_t left = request.count; left > 0; --left)
                queues[tasks.on_delivery({request.queue}, {}, now)] = request.queue;
            tasks.on_fetched(request, 999, now);
        });
    }
    void execute(const action::run& request) {
        const std::size_t queue = queues.at(request.task);
        ++started[queue];
        ++count;
        if (queue == 0)
            gap_max = std::max(gap_max, now - std::exchange(first_at, now));
        events.emplace(now + work[queue],
                       [=, this] { tasks.on_runs_ended({&request.slot, 1}, {}, now); });
    }
    static void execute(const action::publish&) { FAIL("a task was taken for nothing"); }
    static void execute(const auto&) {}

    scheduler tasks;
    std::vector<std::chrono::milliseconds> work;
    std::vector<double> started;
    std::multimap<time_point, std::function<void()>> events;
    std::map<delivery_number, std::size_t> queues;
    time_point now = {};
    time_point first_at = {}; // the last start of the first queue
    time_point::duration gap_max = {};
    int count = 0;
};

constexpr poll_intervals polling_only{.federation = 1h};

doctest::Approx about(double value) {
    return doctest::Approx(value).epsilon(0.03);
}

/// A worker that has counted `ready` tasks behind its first, and has run a batch of ten. It holds
/// the first task of its next batch, and has sent a poll.
struct end_of_burst : fixture {
    explicit end_of_burst(std::uint32_t ready, std::chrono::milliseconds run_time = 10ms)
        : fixture({.batch_size = 10, .prefetch = 10, .batch_wait = 10min}) {
        receive_burst(ready, run_time);
    }
    void receive_burst(std::uint32_t ready, std::chrono::milliseconds run_time = 10ms) {
        const delivery_number first = deliver("first");
        const auto rest = answer_polls({ready}).one<action::fetch>();
        REQUIRE(rest.count == 9);
        for (std::size_t left = rest.count; left > 0; --left)
            deliver(origin{}, task_facts{});
        tasks.on_fetched(rest, std::nullopt, now);
        after(run_time).end(first).deliver("next");
    }
};

} // namespace

TEST_SUITE("room for more tasks than a prefetch can express") {
    TEST_CASE("a fetch asks for 65,535") {
        scheduler_options options = with_slots(64, 1024);
        options.always_polls = true;
        CHECK(fixture(options).answer_polls({140'000}).one<action::fetch>().count == 65'535);
    }

    TEST_CASE("and so does a consumer") {
        const fixture worker({.slot_count = 64, .batch_size = 1024, .prefetch = 65'536},
                             {single_active});
        CHECK(worker.one<action::subscribe>().prefetch == 65'535);
    }
}

TEST_SUITE("weights") {
    TEST_CASE("share the tasks, whatever the slots and the length of a task") {
        for (const std::size_t slot_count : {1U, 2U, 7U, 10U}) {
            for (const auto time : {10ms, 5'000ms}) {
                const backlog run({.slot_count = slot_count, .weights = {4, 2, 1}},
                                  {time, time, time});
                CAPTURE(slot_count);
                CHECK(run.started[0] == about(2000));
                CHECK(run.started[2] == about(500));
            }
        }
    }

    TEST_CASE("share time, but short tasks by their number") {
        CHECK(backlog({.slot_count = 6, .weights = {4, 1}}, {50ms, 40ms}).started[1] == about(700));
        const backlog run({.slot_count = 3, .weights = {1, 1}}, {100ms, 900ms});
        CHECK(run.started[1] == about(350));
    }

    TEST_CASE("lend the last slot of a share to nobody") {
        CHECK(backlog({.slot_count = 2, .weights = {1, 1}}, {1ms, 1s}).gap_max < 10ms);
    }

    TEST_CASE("share a rate, and use it up") {
        const backlog run({.slot_count = 4, .weights = {3, 1}, .rate = {1s}}, {0ms, 110ms});
        CHECK(run.started[1] == about(875));
        CHECK(run.now - time_point{} == 3499s + 4ms);
    }
}

TEST_SUITE("poller") {
    TEST_CASE("fetches only for a free slot, after it has heard from the higher queue") {
        fixture worker({.weights = {1, 1}, .is_strict = true});
        worker.tasks.on_polled(1, queue_counts{9}, worker.now);
        CHECK(worker.read().has_no<action::fetch>());
        worker.tasks.on_polled(0, queue_counts{0}, worker.now);
        const auto low = worker.read().answer_fetch("low", 8);
        CHECK(worker.after(2s).answer_polls({1, 8}).has_no<action::fetch>());
        CHECK(worker.after(1s).end(low).answer_polls({1, 8}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("--strict polls again before a free slot goes to a lower queue") {
        fixture worker({.weights = {1, 1}, .is_strict = true});
        const auto low = worker.answer_polls({0, 9}).answer_fetch("low", 8);
        CHECK(worker.end(low).answer_polls({1, 8}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("--strict waits for the first delivery of a higher queue that has a consumer") {
        fixture worker({.weights = {1, 1}, .is_strict = true}, {single_active, {}});
        CHECK(worker.answer_polls({0, 9}).has_no<action::fetch>());
        CHECK(worker.after(250ms).answer_polls({0, 9}).one<action::fetch>().queue == 1);
    }

    TEST_CASE("--strict holds a delivered task back while one of a higher queue is fetched") {
        scheduler_options options = with_slots(2);
        options.weights = {1, 1};
        options.is_strict = true;
        fixture worker(options, {{}, single_active});
        worker.answer_polls({0, 0}).now += poller::count_lifetime;
        worker.deliver("low", 1);
        CHECK(worker.answer_polls({1, 0}).has_no<action::run>());
        const auto high = worker.answer_fetch("high", 0);
        const auto runs = worker.all<action::run>();
        REQUIRE(runs.size() == 2);
        CHECK(runs.front().task == high);
    }

    TEST_CASE("polls idle queues less and less often") {
        fixture worker({.weights = {1, 1}});
        for (const auto pause : {5ms, 10ms, 20ms, 40ms, 80ms, 160ms, 250ms, 250ms}) {
            CHECK(worker.answer_polls({0, 0}).after(pause - 1ms).has_no<action::poll>());
            CHECK(worker.after(1ms).all<action::poll>().size() == 2);
        }
    }

    TEST_CASE("a queue that does not answer holds the others up once, for a second") {
        fixture worker({.weights = {1, 1}, .is_strict = true});
        worker.tasks.on_polled(1, queue_counts{9}, worker.now);
        CHECK(worker.after(999ms).has_no<action::fetch>());
        const auto task = worker.after(1ms).answer_polls({0, 9}).answer_fetch("a", 8);
        CHECK(worker.after(1s).end(task).answer_polls({0, 8}).one<action::fetch>().queue == 1);
    }

    TEST_CASE("a fetch that is not answered gives up its slot after a second") {
        fixture worker({.weights = {1, 1}, .is_strict = true});
        CHECK(worker.answer_polls({9, 9}).one<action::fetch>().queue == 0);
        CHECK(worker.after(1s).answer_polls({9, 9}).one<action::fetch>().queue == 1);
    }

    TEST_CASE("probes a queue that claims to be empty, unless it has consumers") {
        fixture worker({.weights = {1, 1}, .polling = polling_only});
        worker.answer_polls({0, 0}).after(30s);
        worker.tasks.on_polled(0, queue_counts{.consumers = 1}, worker.now);
        worker.tasks.on_polled(1, queue_counts{}, worker.now);
        CHECK(worker.read().one<action::fetch>().queue == 1);
        CHECK(worker.one<action::fetch>().is_probe);
    }

    TEST_CASE("a probe that fails late does not restart the wait for a batch") {
        auto options = with_slots(2, 10);
        options.weights = {1, 1};
        options.batch_wait = 2s;
        options.polling = polling_only;
        fixture worker(options);
        worker.answer_polls({0, 0}).after(30s);
        worker.tasks.on_polled(0, queue_counts{}, worker.now);
        worker.tasks.on_polled(1, queue_counts{.consumers = 1}, worker.now);
        const auto probe = worker.read().one<action::fetch>();
        CHECK(worker.after(1s).answer_polls({1, 0}).has_no<action::fetch>());
        worker.after(1s).answer_polls({1, 0});
        worker.tasks.on_fetched(probe, std::nullopt, worker.now);
        CHECK(worker.after(1s).answer_polls({1, 0}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("fetches from a queue only when its probe is answered") {
        auto options = with_slots(2);
        options.weights = {1, 1};
        options.polling = polling_only;
        fixture worker(options);
        worker.answer_polls({0, 0}).after(30s);
        worker.tasks.on_polled(0, queue_counts{}, worker.now);
        worker.tasks.on_polled(1, queue_counts{.consumers = 1}, worker.now);
        const auto probe = worker.read().one<action::fetch>();
        CHECK(worker.after(300ms).answer_polls({2, 0}).has_no<action::fetch>());
        worker.deliver(origin{.queue = 0}, task_facts{});
        worker.tasks.on_fetched(probe, 1, worker.now);
        CHECK(worker.read().one<action::fetch>().queue == 0);
    }

    TEST_CASE("an open breaker stops only its own queue") {
        fixture worker({.weights = {1, 1}, .is_strict = true, .breaker_threshold = 1});
        const auto task = worker.answer_polls({9, 9}).answer_fetch("a", 8);
        worker.end(task, run_status::failed).publish(task);
        CHECK(worker.one<action::fetch>().queue == 1);
    }

    TEST_CASE("a partial batch waits in the broker, while its slot serves another queue") {
        auto options = with_slots(1, 10);
        options.weights = {1, 1};
        options.is_strict = true;
        fixture worker(options);
        SUBCASE("that has a full batch") {
            CHECK(worker.answer_polls({3, 10}).one<action::fetch>().queue == 1);
        }
        SUBCASE("until its wait is over") {
            CHECK(worker.answer_polls({3, 0}).has_no<action::fetch>());
            CHECK(worker.tasks.expects_tasks());
            CHECK(worker.after(1s).answer_polls({3, 10}).one<action::fetch>().queue == 0);
        }
    }

    TEST_CASE("fills a batch in bulk from at most half of the ready tasks") {
        for (const auto& [ready, count] : {std::pair(1000U, 99U), {100U, 50U}}) {
            fixture worker(with_slots(1, 100));
            worker.deliver("a");
            CHECK(worker.answer_polls({ready}).one<action::fetch>().count == count);
        }
    }

    TEST_CASE("counts again after half of a batch, because another worker may have the rest") {
        fixture worker(with_slots(1, 100));
        worker.deliver("a");
        const auto half = worker.answer_polls({100}).one<action::fetch>();
        for (std::size_t left = half.count; left > 0; --left)
            worker.deliver(origin{}, task_facts{});
        worker.tasks.on_fetched(half, std::nullopt, worker.now);
        REQUIRE(worker.read().has_no<action::fetch>());
        SUBCASE("and goes on if it is there") {
            CHECK(worker.answer_polls({50}).one<action::fetch>().count == 25);
        }
        SUBCASE("and starts on time if it is gone") {
            CHECK(worker.answer_polls({0}).has_no<action::fetch>());
            CHECK(worker.after(1s).answer_polls({0}).one<action::run>().batch.size() == 50);
        }
    }

    TEST_CASE("starts a batch that other workers have split when the burst ends") {
        end_of_burst worker(29);
        SUBCASE("with its own part") {
            CHECK(worker.answer_polls({0}).after(499ms).answer_polls({0}).has_no<action::run>());
            CHECK(worker.after(1ms).all<action::run>().size() == 1);
        }
        SUBCASE("with the tasks that are left, and lets the next partial batch wait") {
            worker.answer_polls({2}).after(500ms).answer_polls({2});
            worker.answer_fetch("x", 1);
            worker.answer_fetch("y", 0);
            const auto part = worker.one<action::run>();
            CHECK(part.batch.size() == 2);
            worker.after(10ms).end(part.task).deliver("z");
            CHECK(worker.answer_polls({0}).after(9min).answer_polls({0}).has_no<action::run>());
        }
        SUBCASE("but not while new tasks are filling it") {
            for (std::uint32_t ready = 0; ready < 9; ++ready) {
                CHECK(worker.answer_polls({ready}).actions.empty());
                worker.after(400ms);
            }
        }
    }

    TEST_CASE("leaves a split batch for the next burst if bursts repeat within the batch wait") {
        for (const auto& [pause, run_count] : {std::pair(9min, 0U), {11min, 1U}}) {
            end_of_burst worker(29);
            worker.end(
                worker.answer_polls({0}).after(500ms).answer_polls({0}).one<action::run>().task);
            worker.after(pause);
            worker.receive_burst(29);
            worker.answer_polls({0}).after(500ms).answer_polls({0});
            CHECK(worker.all<action::run>().size() == run_count);
        }
    }

    TEST_CASE("lets the rest of a burst wait if no other worker has taken tasks") {
        end_of_burst worker(18);
        CHECK(worker.answer_polls({8}).after(9min).answer_polls({8}).actions.empty());
    }

    TEST_CASE("lets a partial batch wait after a long run, whatever it has counted before") {
        end_of_burst worker(29, 1s);
        CHECK(worker.answer_polls({0}).after(9min).answer_polls({0}).has_no<action::run>());
    }

    TEST_CASE("uses no temporary consumer on an auto-delete queue that has no other") {
        auto options = with_slots(1, 100);
        options.weights = {1, 1};
        fixture worker(options, {{.is_auto_delete = true}, {}});
        CHECK(worker.answer_polls({1000, 0}).one<action::fetch>().count == 1);
    }

    TEST_CASE("takes nothing more for a slot whose partial batch runs") {
        fixture worker(with_slots(1, 100));
        worker.deliver("a");
        CHECK(worker.answer_polls({0}).after(1s).answer_polls({0}).all<action::run>().size() == 1);
        CHECK(worker.after(1min).actions.empty());
    }
}

} // namespace taskwire::tools::scheduling
