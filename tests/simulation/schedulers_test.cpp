// Several planners of `taskwire schedule` share a history, in virtual time and with skewed clocks.
#include <commands/schedule/planner.hpp>
#include <support/long_run.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

namespace taskwire::tools::schedule {
namespace {

using namespace std::chrono_literals;

constexpr instant simulation_start{1'800'000'000s};
constexpr instant simulation_end = simulation_start + 6min;

struct cluster_scenario {
    std::size_t catch_up = catch_up_max;
    bool has_crashes = false;
    // If this is not 0, there is an extra scheduler whose clock is off by this much.
    std::chrono::seconds wrong_clock{0};
    bool has_names = false; // each process names a random part of the entries
};

class scheduler_cluster {
  public:
    scheduler_cluster(unsigned seed, const cluster_scenario& scenario)
        : scenario_(scenario), random_(seed) {
        for (auto count = 2 + random_() % 3; count > 0; --count)
            machines_.push_back({std::chrono::seconds{random_() % 51} - 25s});
        if (scenario.wrong_clock != 0s)
            machines_.push_back({scenario.wrong_clock});
    }

    /// The first and the last minute have no crashes.
    void run() {
        for (now_ = simulation_start; now_ < simulation_end + 1min; now_ += 1s) {
            std::ranges::shuffle(machines_, random_);
            for (machine& each : machines_)
                step(each);
        }
    }

    /// Each run is published, and is repeated only if a crash kept it out of the history.
    void check_exactly_once() {
        for_each_run([](const run_record& run) {
            REQUIRE(run.recorded <= 1);
            REQUIRE(run.recorded + run.unrecorded >= 1);
        });
    }

    /// Each run is published at about its time. A wrong clock repeats it, but causes no flood.
    void check_punctual() {
        for_each_run([](const run_record& run) {
            REQUIRE(run.is_punctual);
            REQUIRE(run.recorded <= 3);
        });
    }

  private:
    struct machine {
        std::chrono::seconds skew;
        std::unique_ptr<planner> process = {};
        instant down_until = {};
    };

    struct run_record {
        int recorded = 0;
        int unrecorded = 0;
        bool is_punctual = false;
    };

    void for_each_run(void (*check)(const run_record&)) {
        for (const entry& each : entries_) {
            for (instant run = each.when.next(simulation_start + 25s); run <= simulation_end;
                 run = each.when.next(run)) {
                INFO(each.label(), " at ", format_utc(run));
                check(ledger_[{each.times_hash, run}]);
            }
        }
    }

    bool strikes(unsigned one_in) {
        return scenario_.has_crashes && now_ > simulation_start + 1min && now_ < simulation_end &&
               random_() % one_in == 0;
    }

    /// The scheduler is killed, or only loses its connection.
    void interrupt(machine& victim) {
        victim.down_until = now_ + std::chrono::seconds{1 + random_() % 50};
        if (random_() % 2 == 0)
            victim.process.reset();
        else
            victim.process->on_connected(victim.down_until + victim.skew);
    }

    std::vector<entry> deployed_entries() {
        std::vector<entry> result = entries_;
        for (entry& each : result)
            if (scenario_.has_names && random_() % 2 == 0)
                each = parse_entry(each.when_text, {}, "q", "", each.times_hash);
        return result;
    }

    void step(machine& host) {
        if (now_ < host.down_until)
            return;
        const instant clock = now_ + host.skew;
        if (!host.process) {
            host.process = std::make_unique<planner>(scenario_.catch_up);
            host.process->set_entries(deployed_entries(), clock, true);
            host.process->on_connected(clock);
        }
        if (strikes(60))
            interrupt(host);
        else if (host.process->needs_turn(clock) && random_() % 4 != 0) // else another has the turn
            take_turn(host, clock);
    }

    void take_turn(machine& host, instant clock) {
        history shared = stored_;
        turn_plan turn = host.process->plan(shared, clock);
        const bool is_stored = !strikes(10);
        for (entry_plan& each : turn.entries) {
            for (; each.confirmed < each.runs.size() && !strikes(20); ++each.confirmed) {
                const instant time = each.runs[each.confirmed];
                run_record& run = ledger_[{each.source->times_hash, time}];
                ++(is_stored ? run.recorded : run.unrecorded);
                run.is_punctual = run.is_punctual || std::chrono::abs(now_ - time) <= 1min;
            }
        }
        host.process->record(turn, shared);
        if (is_stored)
            stored_ = std::move(shared);
        if (!is_stored || strikes(10))
            interrupt(host);
        else
            host.process->commit(turn);
    }

    cluster_scenario scenario_;
    std::mt19937 random_;
    std::vector<entry> entries_{parse_entry("@every 7s", {}, "q", ""),
                                parse_entry("* * * * *", {}, "q", "")};
    std::vector<machine> machines_;
    history stored_;
    std::map<std::pair<std::string, instant>, run_record> ledger_;
    instant now_;
};

void simulate_schedulers(const cluster_scenario& scenario, unsigned seed_count) {
    for (unsigned seed = 1; seed <= seed_count * (taskwire::test::is_long_run() ? 20 : 1); ++seed) {
        INFO("seed ", seed, ", catch-up ", scenario.catch_up, ", clock ",
             scenario.wrong_clock.count());
        scheduler_cluster cluster(seed, scenario);
        cluster.run();
        if (scenario.wrong_clock == 0s)
            cluster.check_exactly_once();
        else
            cluster.check_punctual();
    }
}

TEST_CASE("schedulers with skewed clocks publish each run exactly once") {
    for (const std::size_t catch_up : {std::size_t{0}, std::size_t{1}, catch_up_max})
        simulate_schedulers({.catch_up = catch_up}, 15);
}

TEST_CASE("schedulers that crash miss no run") {
    simulate_schedulers({.has_crashes = true}, 100);
}

TEST_CASE("schedulers with and without names for their entries share the runs") {
    simulate_schedulers({.has_crashes = true, .has_names = true}, 40);
}

TEST_CASE("a scheduler with a wrong clock does not silence the others") {
    for (const std::size_t catch_up : {std::size_t{0}, std::size_t{1}, catch_up_max})
        for (const std::chrono::minutes wrong : {-500'000min, -3min, 3min, 60min, 500'000min})
            simulate_schedulers({.catch_up = catch_up, .wrong_clock = wrong}, 3);
}

} // namespace
} // namespace taskwire::tools::schedule
