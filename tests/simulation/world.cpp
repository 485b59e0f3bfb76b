#include <simulation/world.hpp>

#include <algorithm>
#include <memory>
#include <vector>

#include <simulation/client.hpp>
#include <simulation/network.hpp>
#include <simulation/subscriber.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;

namespace {

/// Time after the last fault: open requests may time out and be repeated, and all tasks must be
/// published and worked on one after another.
constexpr duration settling_time_max = 120s;
constexpr duration closing_time_max = 30s;
constexpr std::uint32_t events_max = 100'000;

class world {
  public:
    world(std::uint64_t seed, bool tracing)
        : roll_(seed),
          options_(roll_),
          log_(tracing),
          net_(options_, roll_, log_),
          book_(options_.task_count) {
        const auto add = [&](bool produces, std::uint32_t workers) {
            clients_.push_back(std::make_unique<client>(net_, options_, roll_, log_, book_,
                                                        static_cast<unsigned>(clients_.size()),
                                                        produces, workers));
        };
        add(true, options_.one_connection ? options_.worker_count : 0);
        if (!options_.one_connection)
            add(false, options_.worker_count);
    }

    outcome live() {
        while (now_ < options_.faults_end)
            step();
        const auto settling_end = options_.faults_end + settling_time();
        while (!settled()) {
            step();
            check(now_ <= settling_end, "all settles once the faults have stopped");
        }
        for (auto& each : clients_)
            each->judge_topology();
        for (auto& each : clients_)
            each->shut_down(now_);
        const auto closing_end = now_ + closing_time_max;
        while (!over()) {
            step();
            check(now_ <= closing_end, "all closes in time");
        }
        if (roll_.chance(30))
            run_subscribers(roll_, log_);
        return {log_.hash(), events_, now_ - beginning, net_.host().rules.result()};
    }

    time_point now() const { return now_; }

  private:
    /// Every copy that the faults have caused is worked on, too.
    duration settling_time() const {
        std::uint32_t copy_count = 0;
        for (const auto& each : book_.tasks)
            copy_count += std::max(each.published, 1U) - 1;
        return settling_time_max + copy_count * options_.work_max +
               options_.task_count * 4 * (options_.work_max + options_.publish_pause + 1s);
    }

    bool settled() const {
        return book_.all_confirmed() && book_.all_worked() &&
               std::all_of(clients_.begin(), clients_.end(),
                           [&](const auto& each) {
                               return each->is_established() && net_.serves(&each->wire());
                           }) &&
               net_.connections() == clients_.size() && net_.is_quiet();
    }

    bool over() const {
        return std::all_of(clients_.begin(), clients_.end(),
                           [](const auto& each) { return each->is_over(); }) &&
               net_.connections() == 0;
    }

    void step() {
        auto next = net_.due();
        for (const auto& each : clients_)
            next = std::min(next, each->due());
        // When everything has settled early, nothing may be due until the faults' end.
        now_ = std::max(now_, next == never ? options_.faults_end : next);
        log_.add(now_);
        if (net_.due() <= now_)
            net_.step(now_);
        for (auto& each : clients_)
            if (each->due() <= now_)
                each->step(now_);
        net_.deliver(now_);
        check(++events_ < events_max, "nobody spins");
    }

    dice roll_;
    scenario options_;
    transcript log_;
    network net_;
    task_book book_;
    std::vector<std::unique_ptr<client>> clients_;
    time_point now_ = beginning;
    std::uint32_t events_ = 0;
};

} // namespace

outcome run(std::uint64_t seed, bool tracing) {
    world each{seed, tracing};
    return each.live();
}

} // namespace taskwire::simulation
