#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <thread>

#include <doctest/doctest.h>

#include <support/long_run.hpp>

#include "driver.hpp"
#include "ledger.hpp"

/// Random consumer lives on the broker of AMQP_URL. TASKWIRE_TEST_SEED is the first seed, and
/// TASKWIRE_TEST_RUNS the number of seeds.
namespace taskwire::test::lives {
namespace {

constexpr std::uint64_t fixed_seed_count = seed_block_size + 16;
constexpr std::uint64_t fresh_seed_count = 6;
constexpr std::uint64_t long_seed_count = 2000;
/// A life mostly waits.
constexpr int thread_count = 10;

std::optional<std::uint64_t> number_in(const char* variable) {
    const char* const text = std::getenv(variable);
    return text != nullptr ? std::optional<std::uint64_t>{std::stoull(text)} : std::nullopt;
}

/// Each rotation of CI has seeds of its own, so that a run can be repeated.
std::uint64_t first_fresh_seed() {
    const auto rotation = number_in("TASKWIRE_TEST_ROTATION");
    return rotation ? (*rotation + 1) << 24U : std::random_device{}();
}

/// The outages come first, because they take longest.
std::vector<plan> chosen_plans() {
    std::vector<plan> plans;
    const auto add = [&plans](std::uint64_t first, std::uint64_t count) {
        std::cout << count << " seeds from " << first << " on" << std::endl;
        for (std::uint64_t index = 0; index < count; ++index)
            plans.push_back(draw_plan(first + index));
    };
    const auto first = number_in("TASKWIRE_TEST_SEED");
    const auto count = number_in("TASKWIRE_TEST_RUNS");
    if (first || count) {
        add(first.value_or(1), count.value_or(1));
    } else {
        add(1, fixed_seed_count);
        add(first_fresh_seed(),
            is_long_run() ? long_seed_count - fixed_seed_count : fresh_seed_count);
    }
    std::ranges::partition(plans,
                           [](const plan& life) { return life.count({operation::outage}) != 0; });
    return plans;
}

/// Prints each failure at once, and counts the findings of all threads.
class report {
  public:
    void add(const plan& life, const std::vector<finding>& findings) {
        const std::scoped_lock lock{mutex_};
        const bool has_failed = std::ranges::any_of(findings, &finding::is_broken);
        if (has_failed)
            std::cout << "TASKWIRE_TEST_SEED=" << life.seed << " fails\n" << life;
        failed_count_ += has_failed ? 1 : 0;
        for (const auto& result : findings) {
            if (result.is_broken()) {
                ++promises_[result.promise].broken;
                std::cout << "  broken: " << result.promise << ": " << result.evidence << std::endl;
            } else if (result.evidence.empty()) {
                ++promises_[result.promise].kept;
            } else {
                excused_seeds_[result.exemption].push_back(life.seed);
            }
        }
    }

    void print_counts() const {
        for (const auto& [promise, counts] : promises_)
            std::cout << "broken in " << counts.broken << " of " << counts.broken + counts.kept
                      << " lives: " << promise << '\n';
        for (const auto& [exemption, seeds] : excused_seeds_)
            std::cout << "excused in " << seeds.size() << " lives, such as " << seeds.back() << ": "
                      << exemption << '\n';
    }
    int failed_count() const { return failed_count_; }

  private:
    struct tally {
        int kept = 0;
        int broken = 0;
    };

    std::mutex mutex_;
    std::map<std::string_view, tally> promises_;
    std::map<std::string_view, std::vector<std::uint64_t>> excused_seeds_;
    int failed_count_ = 0;
};

std::vector<finding> run_and_judge(const plan& life, const broker_under_test& broker) {
    if (const auto defect = broker_defect(life, broker.version); !defect.empty())
        return {{"the broker survives the plan", "it is not run", defect}};
    return judge(life, run_life(life, broker));
}

TEST_SUITE("lives") {
    TEST_CASE("random consumer lives keep the promises of the manual") {
        const char* const url = std::getenv("AMQP_URL");
        REQUIRE(url != nullptr);
        const auto broker = find_broker(url);
        const auto plans = chosen_plans();
        REQUIRE(!plans.empty());

        report results;
        std::atomic<std::size_t> next_index = 0;
        std::vector<std::thread> threads(thread_count);
        for (auto& thread : threads)
            thread = std::thread{[&] {
                for (auto index = next_index++; index < plans.size(); index = next_index++)
                    results.add(plans[index], run_and_judge(plans[index], broker));
            }};
        for (auto& thread : threads)
            thread.join();
        results.print_counts();
        CHECK(results.failed_count() == 0);
    }
}

} // namespace
} // namespace taskwire::test::lives
