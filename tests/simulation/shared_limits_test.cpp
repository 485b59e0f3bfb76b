// Several real schedulers under shared limits, against a model of the broker in virtual time.
#include <commands/worker/scheduler/scheduler.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <random>

namespace taskwire::tools::scheduling::shared_simulation {

namespace {

using namespace std::chrono_literals;
using duration = time_point::duration;

/// What the broker knows of one worker, for one limit.
struct subscriptions {
    std::uint64_t permits = 0;
    std::uint64_t places_in_line = 0;
};

struct model_worker {
    explicit model_worker(const scheduler_options& options) : tasks(options) {}

    scheduler tasks;
    std::array<subscriptions, 2> held = {}; // of --shared-jobs and --shared-rate
    std::uint64_t epoch = 0;                // of its connection for permits
    time_point cut_off_until = {};
    time_point loaded_at = {};
    time_point wakes_at = never;
    std::uint64_t running = 0;
    std::uint64_t start_count = 0;
    bool is_recording = false;
    bool is_dead = false;
};

/// The work queue never runs empty. Except for lose_claims(), faults affect only the permits.
class world {
  public:
    world(std::vector<permit_limit> limits, duration run_time, std::uint32_t seed = 1,
          std::size_t worker_count = 6, duration round_trip = {})
        : limits_(std::move(limits)), run_time_(run_time), round_trip_(round_trip), random_(seed) {
        while (workers_.size() < worker_count)
            add_worker(limits_);
    }

    /// Returns how many tasks have started.
    std::size_t run_for(duration time) {
        const std::size_t before = starts_.size();
        const time_point end = now_ + time;
        while (!events_.empty() && events_.begin()->first <= end) {
            const auto next = events_.extract(events_.begin());
            now_ = next.key();
            next.mapped()();
        }
        now_ = end;
        return starts_.size() - before;
    }

    /// The worker's handlers need `load_time` to load. Tasks of its second queue take no time.
    void add_worker(scheduler_options options, duration load_time) {
        options.seed = random_();
        model_worker& added = workers_.emplace_back(options);
        added.loaded_at = now_ + load_time;
        for (std::size_t queue = 0; queue < options.queue_count(); ++queue)
            added.tasks.open_queue(queue, {}, now_);
        added.tasks.on_connected({}, now_);
        drive(added);
    }
    /// Adds a worker that has only the first of the limits.
    void add_worker_with_one_limit() { add_worker({limits_.front()}); }
    void replace_busy_worker() {
        model_worker& victim = *std::ranges::max_element(workers_, {}, &model_worker::running);
        victim.is_dead = true;
        running_ -= std::exchange(victim.running, 0);
        std::ranges::fill(victim.held, subscriptions{});
        add_worker(limits_);
    }
    void restart_broker() {
        revive_node();
        for (model_worker& each : workers_)
            disconnect(each, 2s + draw(4s));
    }
    /// Kills the node to which all busy workers are connected. The broker keeps counting their
    /// consumers as permits.
    void kill_node() {
        for (model_worker& each : workers_) {
            if (each.running == 0)
                continue;
            for (std::size_t limit = 0; limit < dead_.size(); ++limit)
                dead_[limit] += each.held[limit].permits;
            disconnect(each, draw(4s));
        }
    }
    /// The running tasks are never delivered again, as if other workers had taken them.
    void lose_claims() {
        has_lost_claims_ = true;
        for (model_worker& each : workers_) {
            each.tasks.on_disconnected(now_);
            each.tasks.on_connected({}, now_);
            drive(each);
        }
    }
    void revive_node() { std::ranges::fill(dead_, 0); }

    std::uint64_t greatest_overlap() const { return greatest_overlap_; }
    std::uint64_t request_count() const { return request_count_; }
    std::uint64_t handed_back_count() const { return handed_back_count_; }
    std::size_t second_queue_count() const { return second_queue_count_; }
    bool has_served_all() const {
        return std::ranges::count(workers_, 0U, &model_worker::start_count) == 0;
    }
    std::ptrdiff_t most_starts_in(duration window) const {
        std::ptrdiff_t maximum = 0;
        for (auto first = starts_.begin(); first != starts_.end(); ++first)
            maximum =
                std::max(maximum, std::lower_bound(first, starts_.end(), *first + window) - first);
        return maximum;
    }

  private:
    duration draw(duration maximum) {
        return maximum * static_cast<int>(1 + random_() % 100) / 100;
    }
    duration latency() { return round_trip_ / 2 + draw(2ms); }

    void after(duration pause, model_worker& worker, std::function<void()> event) {
        events_.emplace(now_ + pause, [this, &worker, event = std::move(event)] {
            if (worker.is_dead)
                return;
            event();
            drive(worker);
        });
    }

    void add_worker(const std::vector<permit_limit>& limits) {
        add_worker({.slot_count = 4, .prefetch = 4, .shared_limits = limits}, {});
    }

    void disconnect(model_worker& worker, duration time) {
        ++worker.epoch;
        worker.cut_off_until = now_ + time;
        std::ranges::fill(worker.held, subscriptions{});
        for (permit_pool& each : worker.tasks.permit_pools())
            each.on_failure(now_);
        after({}, worker, [this, &worker] { worker.tasks.on_deadline(now_); });
    }

    void drive(model_worker& worker) {
        while (const auto next = worker.tasks.next_action())
            execute(worker, *next);
        time_point due = worker.tasks.deadline();
        for (permit_pool& pool : worker.tasks.permit_pools()) {
            if (const auto request = pool.next_request(now_))
                send(worker, pool, *request);
            due = std::min(due, pool.request_at());
            record_start(worker, pool);
        }
        if (due >= worker.wakes_at)
            return;
        worker.wakes_at = due;
        after(std::max<duration>(due - now_, 1us), worker, [this, &worker, due] {
            if (worker.wakes_at != due)
                return;
            worker.wakes_at = never;
            worker.tasks.on_deadline(now_);
        });
    }

    void record_start(model_worker& worker, permit_pool& pool) {
        const time_point until = pool.unrecorded_until(now_);
        if (until == never || std::exchange(worker.is_recording, true))
            return;
        after(latency(), worker, [this, &worker, &pool, until] {
            records_.push_back(until);
            after(latency(), worker, [this, &worker, &pool, until] {
                worker.is_recording = false;
                pool.on_recorded(until);
                worker.tasks.on_deadline(now_);
            });
        });
    }

    void execute(model_worker& worker, const any_action& next) {
        constexpr std::uint32_t ready = 100;
        if (std::holds_alternative<action::subscribe>(next))
            FAIL("a consumer would bring tasks without a permit");
        if (const auto* poll = std::get_if<action::poll>(&next)) {
            ++request_count_;
            after(latency(), worker, [this, &worker, queue = poll->queue] {
                worker.tasks.on_polled(queue, queue_counts{ready}, now_);
            });
        } else if (const auto* fetch = std::get_if<action::fetch>(&next)) {
            for (const permit_pool& each : worker.tasks.permit_pools())
                REQUIRE((has_lost_claims_ ||
                         each.room(now_) * worker.tasks.options().batch_size >= fetch->count));
            after(latency(), worker, [this, &worker, request = *fetch] {
                for (std::size_t count = 0; count < request.count; ++count)
                    worker.tasks.on_delivery({request.queue},
                                             {.identity = {.id = "task", .queue = request.queue}},
                                             now_);
                worker.tasks.on_fetched(request, std::uint32_t{ready}, now_);
            });
        } else if (const auto* copy = std::get_if<action::publish>(&next)) {
            ++handed_back_count_;
            after(latency(), worker, [this, &worker, number = copy->number] {
                worker.tasks.on_published(number, publish_result::confirmed, now_);
            });
        } else if (const auto* run = std::get_if<action::run>(&next)) {
            const duration wait = std::max(worker.loaded_at, now_) - now_;
            const std::size_t queue = worker.tasks.held_tasks().at(run->task).queue();
            second_queue_count_ += queue;
            after(wait, worker, [this, &worker, slot = run->slot] {
                starts_.push_back(now_);
                worker.tasks.on_run_started(slot, now_);
            });
            ++worker.start_count;
            ++worker.running;
            greatest_overlap_ = std::max(greatest_overlap_, ++running_);
            after(wait + (queue == 0 ? run_time_ : 0s), worker, [this, &worker, slot = run->slot] {
                --worker.running;
                --running_;
                worker.tasks.on_runs_ended({&slot, 1}, {.status = run_status::done}, now_);
            });
        }
    }

    void send(model_worker& worker, permit_pool& pool, permit_request request) {
        ++request_count_;
        after(latency(), worker, [this, &worker, &pool, request, epoch = worker.epoch] {
            const std::size_t limit = pool.limit().is_rate() ? 1 : 0;
            if (epoch != worker.epoch)
                return;
            if (now_ < worker.cut_off_until)
                return pool.on_failure(now_);
            const std::uint64_t number = answer(worker.held[limit], limit, request);
            after(latency(), worker, [this, &worker, &pool, epoch, number] {
                if (epoch == worker.epoch)
                    pool.on_answer(number, now_);
                worker.tasks.on_deadline(now_);
            });
        });
    }

    std::uint64_t answer(subscriptions& held, std::size_t limit, permit_request request) {
        using enum permit_request::kind;
        if (request.type == restore || request.type == hold)
            held.permits = request.count;
        if (request.type == count_line)
            held.places_in_line = request.count;
        std::uint64_t sum = request.type == count ? dead_[limit] : 0;
        for (const model_worker& each : workers_)
            sum += request.type == count_line ? each.held[limit].places_in_line
                                              : each.held[limit].permits;
        std::erase_if(records_, [this](time_point until) { return until <= now_; });
        return sum + (limit == 1 && request.type != count_line ? records_.size() : 0);
    }

    std::vector<permit_limit> limits_;
    duration run_time_;
    duration round_trip_;
    std::mt19937 random_;
    std::array<std::uint64_t, 2> dead_ = {}; // consumers on a dead node, by limit
    time_point now_{1h};
    std::multimap<time_point, std::function<void()>> events_;
    std::deque<model_worker> workers_;
    std::vector<time_point> starts_;
    std::vector<time_point> records_; // when each record of a start expires
    std::size_t second_queue_count_ = 0;
    std::uint64_t running_ = 0;
    std::uint64_t greatest_overlap_ = 0;
    std::uint64_t request_count_ = 0;
    std::uint64_t handed_back_count_ = 0;
    bool has_lost_claims_ = false;
};

} // namespace

TEST_SUITE("shared limits") {
    TEST_CASE("workers use a shared limit fully, and each gets a turn") {
        for (const std::uint64_t limit : {1U, 2U, 10U}) {
            for (const duration run_time : {200ms, 4'000ms}) {
                CAPTURE(limit);
                CAPTURE(run_time.count());
                world all({{limit}}, run_time);
                const duration time = limit == 10 ? 20s : 80s;
                CHECK(all.run_for(time) >=
                      limit * static_cast<std::uint64_t>(time / run_time) * 9 / 10);
                CHECK(all.greatest_overlap() == limit);
                CHECK(all.has_served_all());
            }
        }
    }

    TEST_CASE("a shared limit holds through kills, restarts and dead nodes") {
        for (std::uint32_t seed = 1; seed <= 6; ++seed) {
            CAPTURE(seed);
            const std::uint64_t limit = 1 + seed % 3;
            world all({{limit}}, seed % 2 == 0 ? 1s : 17s, seed, 4);
            all.run_for(1s * seed);
            for (const auto fault : {&world::replace_busy_worker, &world::restart_broker,
                                     &world::kill_node, &world::revive_node}) {
                (all.*fault)();
                CHECK(all.run_for(fault == &world::kill_node ? 50s : 20s) > 0);
                CHECK(all.greatest_overlap() == limit);
            }
        }
    }

    TEST_CASE("no window has more starts than the shared rate") {
        for (const auto& each : {std::pair(30, 60s), {10, 1s}, {37, 1s}, {200, 1s}}) {
            const int count = each.first;
            const int window_count = count == 30 ? 2 : 10;
            CAPTURE(count);
            world all({permits_for_rate(static_cast<std::uint64_t>(count), each.second)}, 20ms);
            CHECK(all.run_for(each.second * window_count) >= count * window_count * 9 / 10);
            all.restart_broker();
            CHECK(all.run_for(14s) > 0);
            CHECK(all.most_starts_in(each.second) <= count);
        }
    }

    TEST_CASE("a burst starts at once, and no window has more starts than the rate") {
        for (const std::uint32_t burst : {2U, 20U, 30U}) {
            CAPTURE(burst);
            world all({permits_for_burst(30, 1min, burst)}, 20ms, burst, 2);
            CHECK(all.run_for(2s) == burst);
            all.replace_busy_worker();
            CHECK(all.run_for(117s) + burst >= 2 * (30 - 30 % burst) - 2);
            all.restart_broker();
            CHECK(all.run_for(20s) > 0);
            CHECK(all.most_starts_in(1min) <= 30);
            CHECK(all.most_starts_in(4s) == burst);
        }
    }

    TEST_CASE("workers far from the broker do not keep each other from starting") {
        for (const duration round_trip : {60ms, 150ms, 300ms, 600ms}) {
            for (const permit_limit& limit :
                 {permits_for_rate(5, 1s), permits_for_burst(60, 1min, 4), permit_limit{1}}) {
                CAPTURE(round_trip.count());
                CAPTURE(limit.count);
                world all({limit}, 20ms, 1, 2, round_trip);
                CHECK(all.run_for(30 * round_trip) > 0);
                CHECK(all.run_for(30s) >= 10);
            }
        }
    }

    TEST_CASE("a start counts when the handler has loaded") {
        for (scheduler_options options :
             {scheduler_options{.rate = {500ms}},
              scheduler_options{.shared_limits = {permits_for_rate(2, 1s)}}}) {
            options.slot_count = options.prefetch = 8;
            options.weights = {1, 1};
            options.awaits_run_starts = true;
            world all({}, 20ms, 1, 0);
            all.add_worker(options, 5s);
            CHECK(all.run_for(15s) >= 19);
            CHECK(all.most_starts_in(1s) == 2);
        }
    }

    TEST_CASE("weights divide the starts while a rate leaves slots idle") {
        for (scheduler_options options :
             {scheduler_options{.rate = {600ms}},
              scheduler_options{.shared_limits = {permits_for_rate(100, 1min)}},
              scheduler_options{.shared_limits = {permits_for_rate(3, 1s)}},
              scheduler_options{.shared_limits = {permits_for_burst(100, 1min, 10)}}}) {
            options.slot_count = options.prefetch = 16;
            options.weights = {3, 1};
            world all({}, 4s, 1, 0);
            all.add_worker(options, {});
            const std::size_t count = all.run_for(1min);
            CHECK(all.second_queue_count() >= count / 5);
            CHECK(all.second_queue_count() <= count / 3);
        }
    }

    TEST_CASE("a batch that is still filling holds no permit") {
        world all({{1}}, 500ms, 1, 1);
        all.add_worker(
            {.batch_size = 200, .prefetch = 200, .batch_wait = 30s, .shared_limits = {{1}}}, {});
        CHECK(all.run_for(29s) >= 56);
        all.run_for(10s);
        CHECK(all.has_served_all());
    }

    TEST_CASE("a worker that needs no permit renews the limit's queues every hour") {
        permit_pool pool({1}, 1);
        for (int hour = 0; hour < 3; ++hour) {
            const time_point now{1h * hour};
            REQUIRE(pool.request_at() == now);
            CHECK(pool.next_request(now).value_or(permit_request{}).type ==
                  (hour == 0 ? permit_request::kind::restore : permit_request::kind::renew));
            pool.on_answer(0, now);
        }
    }

    TEST_CASE("both shared limits hold together") {
        for (const duration run_time : {10ms, 1'000ms}) {
            world all({{2}, permits_for_rate(5, 1s)}, run_time);
            CHECK(all.run_for(30s) >= (run_time == 1s ? 50 : 125));
            CHECK(all.greatest_overlap() <= 2);
            CHECK(all.most_starts_in(1s) <= 5);
        }
    }

    TEST_CASE("workers that wait for a slow rate leave the shared jobs to others") {
        world all({{1}, permits_for_rate(1, 1h)}, 500ms, 1, 3);
        all.add_worker_with_one_limit();
        CHECK(all.run_for(30s) >= 54);
    }

    TEST_CASE("workers that start together spread a shared rate over the second") {
        for (std::uint32_t seed = 1; seed <= 3; ++seed) {
            world all({permits_for_rate(10, 1s)}, 20ms, seed);
            CHECK(all.run_for(10s) >= 90);
            CHECK(all.most_starts_in(200ms) <= 5);
        }
    }

    TEST_CASE("fifty waiting workers make three requests a second each, at most") {
        world all({{1}}, 20min, 1, 51);
        all.run_for(160s); // until all are overdue
        const std::uint64_t before = all.request_count();
        all.run_for(10s);
        CHECK(all.request_count() - before <= 50 * 3 * 10);
    }

    TEST_CASE("the search for a redelivery hands other tasks back, and gives up") {
        world all({{1}}, 1h, 1, 1);
        all.run_for(1s);
        all.lose_claims();
        CHECK(all.run_for(10min) == 0);
        CHECK(all.handed_back_count() == 3);
    }

    TEST_CASE("a permit is not used while the broker is silent") {
        const time_point now{1h};
        permit_pool pool({1}, 1);
        pool.update({.wanted = 1}, now);
        for (const std::uint64_t answer : {0U, 0U, 0U, 1U}) { // restore, count, hold, count
            CHECK_FALSE(pool.may_start(now));
            REQUIRE(pool.next_request(now));
            pool.on_answer(answer, now);
        }
        CHECK(pool.may_start(now));
        CHECK_FALSE(pool.may_start(now + permit_pool::trust_time));
        CHECK(pool.room(now + permit_pool::trust_time) == 0);
    }
}

} // namespace taskwire::tools::scheduling::shared_simulation
