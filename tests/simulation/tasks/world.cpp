#include <simulation/world.hpp>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <common/task_format/format.hpp>

#include <simulation/tasks/plans.hpp>
#include <simulation/tasks/regressions.hpp>
#include <simulation/tasks/worker_choices.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {

std::string describe_traits(const tools::queue_traits& traits) {
    if (!traits.is_complete)
        return "has unknown traits";
    return std::string(traits.is_quorum ? "is quorum" : "is classic") +
           (traits.is_auto_delete ? ", auto-delete" : "") + (traits.expires ? ", expiring" : "") +
           (traits.has_single_active_consumer ? ", single active" : "");
}

/// Workers, their tasks and all that befalls them.
class task_world {
  public:
    task_world(std::uint64_t seed, bool tracing)
        : all_{.time = {}, .roll = dice{seed}, .log = transcript{tracing}} {
        auto& roll = all_.roll;
        all_.latency_max =
            roll.chance(30) ? duration{0} : roll.between(duration{1ms}, duration{300ms});
        fault_count_ = roll.chance(35) ? 0 : roll.between(1, 8);
        has_thief_ = roll.chance(15);
        has_stops_only_ = !has_thief_ && roll.chance(25);
        has_wrong_clocks_ = roll.chance(20);
        // An alarm that outlasts the ack deadline costs tasks their runs.
        has_alarms_ = roll.chance(20);
        const milliseconds ack_deadline =
            has_alarms_ ? 30min : milliseconds{roll.between(20'000, 60'000)};
        auto& scheduling = options_.scheduling;
        scheduling.slot_count = scheduling.consumer_count =
            roll.chance(50) ? 1 : roll.between(2, 8);
        scheduling.lease_time = milliseconds{roll.between(5'000, 40'000)};
        scheduling.ack_deadline = ack_deadline;
        scheduling.retries.delays.times = {1s, 10s, 60s};
        scheduling.retries.delays.times.resize(roll.below(4));
        scheduling.breaker_threshold = roll.chance(50) ? 0 : roll.between(1, 5);
        scheduling.counts_every_failure = seed % 3 == 1; // a roll would change the regressions
        scheduling.always_polls = seed % 23 == 5;
        if (roll.chance(10))
            scheduling.retries.at_end = tools::scheduling::failure_action::drop;
        draw_scheduling(options_, roll);
        if (!has_thief_ && roll.chance(15))
            leave_out_command(options_, seed % 2 == 0);
        else if (seed % 5 == 2)
            stay_open(options_, roll);
        options_.counts_deliveries = roll.chance(50);
        options_.is_broker_patient = roll.chance(20);
        options_.stumble_percent = roll.chance(80) ? 0 : 20;
        auto plans = tasks::draw_plans(roll, all_.time.now(), ack_deadline, is_peace(),
                                       has_thief_ || has_stops_only_ || has_wrong_clocks_,
                                       may_end(), scheduling.weights.size());
        if (options_.has_command && scheduling.batch_size == 1 && seed % 4 == 3)
            tasks::add_results(plans, roll, is_peace());
        if (scheduling.batch_size > 1 && scheduling.prefetch <= 8 &&
            !scheduling.has_several_queues() && seed % 3 == 0)
            tasks::add_short_backlog(plans, roll, all_.time.now(), 8 * scheduling.prefetch);
        if (tasks::are_short(plans, scheduling.retries.delays))
            scheduling.polling = {}; // the real intervals are affordable
        book_ = std::make_unique<tasks::task_book>(all_,
                                                   options_.has_command ? plans : as_bodies(plans));
        const bool has_pause = seed % 7 == 4;
        const auto is_deadly = &tasks::task_plan::is_deadly;
        is_calm_ = fault_count_ == 0 && !has_pause && std::ranges::none_of(plans, is_deadly) &&
                   (options_.has_command || options_.stumble_percent == 0);
        tasks::broker::settings site{roll.chance(50), ack_deadline, draw_rung_time_max(),
                                     draw_traits()};
        tasks::shared_limits::settings limits;
        if (std::ranges::count(unvaried_seeds, seed, &regression::seed) == 0)
            vary(seed, site.traits, limits);
        for (const auto& each : site.traits)
            all_.tell("a queue", describe_traits(each));
        host_ = std::make_unique<tasks::broker>(all_.time, *book_, site);
        limits_ = std::make_unique<tasks::shared_limits>(all_, *host_, limits);
        const auto rungs = declare_delay_queues();
        workers_.resize(roll.between(1, 3));
        for (std::size_t number = 0; number < workers_.size(); ++number)
            start(number);
        for (std::uint32_t task = 0; task < book_->size(); ++task)
            plan(book_->plan(task).published_at - all_.time.now(), [this, task] { publish(task); });
        draw_faults();
        draw_troubles();
        draw_questions(rungs);
        if (has_pause)
            draw_pause();
    }

    outcome live() {
        const auto begin = all_.time.now();
        std::uint32_t events = 0;
        // Under a shared limit, long tasks run one after another while workers ask for permits.
        const std::uint32_t events_max =
            options_.scheduling.shared_limits.empty() ? 200'000 : 1'000'000;
        while (!is_at_rest() && all_.time.step()) {
            all_.log.add(all_.time.now());
            check(++events < events_max, "nobody spins");
        }
        const auto& scheduling = options_.scheduling;
        check(host_->is_idle(), "all tasks leave their queues");
        // A worker that polls can lose its connection to a queue without a leader, which is a
        // fault.
        const bool are_alone = scheduling.prefetch == 1 && !scheduling.fetches_on_demand();
        book_->judge(is_peace() && are_alone, scheduling.retries);
        if (scheduling.has_several_queues() && !scheduling.is_strict && scheduling.slot_count == 1)
            tasks::check_first_turns(scheduling, all_.coverage);
        for (const auto& each : workers_)
            each->judge();
        for (const auto& [name, task] : book_->leases())
            if (!book_->has_met_fault(task))
                all_.coverage.check(tasks::rule::lease_is_deleted, !host_->has(name));
        return {all_.log.hash(), events, all_.time.now() - begin, all_.coverage.result()};
    }

  private:
    std::vector<std::string> declare_delay_queues() {
        const auto& retry_times = options_.scheduling.retries.delays.times;
        std::vector<std::string> names;
        for (const auto each : tools::with_delay_queue_times(retry_times)) {
            names.push_back(tasks::rung_of(each));
            host_->declare(names.back(), each);
        }
        return names;
    }

    bool is_peace() const { return fault_count_ == 0 || has_stops_only_; }
    /// Workers that poll never run out of events.
    bool is_at_rest() const {
        return all_.time.now() > planned_until_ && host_->is_idle() &&
               std::ranges::all_of(workers_,
                                   [](const auto& each) { return each && each->is_at_rest(); });
    }
    void plan(duration pause, tasks::timeline::action what) {
        planned_until_ = std::max(planned_until_, all_.time.now() + pause);
        all_.time.after(pause, std::move(what));
    }
    /// With a thief only a worker has its task.
    bool may_end() const { return !has_thief_ && fault_count_ > 0; }

    std::vector<tools::queue_traits> draw_traits() {
        std::vector<tools::queue_traits> result(options_.scheduling.queue_count());
        const bool has_traits = all_.roll.chance(25);
        for (auto& each : result)
            if (has_traits)
                each = {all_.roll.chance(25), all_.roll.chance(25), all_.roll.chance(35),
                        all_.roll.chance(50)};
        return result;
    }

    /// These choices have their own generator, so they leave the other ones of a seed as they are.
    void vary(std::uint64_t seed, std::vector<tools::queue_traits>& traits,
              tasks::shared_limits::settings& limits) {
        dice roll{~seed};
        auto& scheduling = options_.scheduling;
        const bool is_quorum =
            roll.chance(80) && std::ranges::none_of(traits, &tools::queue_traits::is_auto_delete);
        // Few seeds have a prefetch, and they should also mix consumers with polled queues.
        const bool is_restricted = roll.chance(scheduling.prefetches() ? 40 : 15);
        options_.counts_deliveries = is_quorum;
        for (auto& each : traits) {
            each.is_quorum = false;
            const bool is_plain = each == tools::queue_traits{};
            each.is_complete = !(is_restricted && is_plain && roll.chance(60));
            each.is_quorum = is_quorum && each.is_complete;
        }
        if (roll.chance(30))
            scheduling.retries.lost_run_count_max =
                roll.chance(70) ? roll.between(1, 2) : roll.between(4, 6);
        if (roll.chance(8))
            limits = draw_shared_limits(options_, roll);
        if (scheduling.has_several_queues() && roll.chance(5)) { // long enough for a probe
            const std::size_t queue = roll.below(traits.size());
            plan(roll.between(duration{0}, duration{2s}),
                 [this, queue] { lose_leader(queue, 50s); });
        }
        if (roll.chance(20) &&
            std::ranges::count(seeds_without_cancel, seed, &regression::seed) == 0)
            draw_cancel(roll);
    }

    /// `taskwire cancel` repeats its request for a while. Here it leaves the queues alone, so only
    /// the tasks that a worker holds or receives meanwhile are cancelled.
    void draw_cancel(dice& roll) {
        std::set<std::uint32_t> selection;
        for (std::uint32_t task = 0; task < book_->size(); ++task)
            if (roll.chance(50))
                selection.insert(task);
        duration pause = roll.between(duration{0}, duration{roll.chance(70) ? 6s : 100s});
        for (auto request_count = roll.between(1, 5); request_count > 0; --request_count) {
            plan(pause, [this, selection] {
                all_.tell("somebody", "cancels tasks");
                for (const auto& each : workers_)
                    if (each)
                        each->request_cancel(selection);
            });
            pause += roll.between(duration{10ms}, duration{2s});
        }
    }

    void lose_leader(std::size_t queue, duration time) {
        all_.tell("queue " + std::to_string(queue), "loses its leader");
        host_->make_unavailable(queue, time);
    }

    /// What befalls the broker even when no worker crashes, stops or loses a connection.
    void draw_troubles() {
        auto& roll = all_.roll;
        const auto draw_time = [&roll] { return roll.between(duration{0}, duration{20s}); };
        // A task that is handed back during an alarm can end up in its queue twice.
        if (has_alarms_ && (is_calm_ || !is_peace()))
            plan(draw_time() / 4, [this, time = draw_time()] {
                all_.tell("the broker", "has an alarm");
                host_->raise_alarm(time);
            });
        if (roll.chance(20))
            plan(draw_time() / 4, [this, queue = roll.below(options_.scheduling.queue_count()),
                                   time = draw_time()] { lose_leader(queue, 3 * time); });
    }

    /// Workers that start meanwhile find the queue paused.
    void draw_pause() {
        const std::size_t queue = all_.roll.below(options_.scheduling.queue_count());
        const duration begin = all_.roll.between(duration{0}, duration{10s});
        for (const bool is_paused : {true, false})
            plan(is_paused ? begin : begin + all_.roll.between(duration{1ms}, duration{100s}),
                 [this, queue, is_paused] {
                     all_.tell("queue " + std::to_string(queue), is_paused ? "pauses" : "resumes");
                     options_.paused_queue = is_paused ? std::optional(queue) : std::nullopt;
                     for (const auto& each : workers_)
                         if (each)
                             each->announce_pause(queue, is_paused);
                 });
    }

    duration draw_clock_error() {
        return !has_wrong_clocks_ || all_.roll.chance(50) ? 0h : all_.roll.chance(50) ? 1h : -1h;
    }

    /// By so much a worker's clock is behind besides, on both sides of what the worker can tell.
    duration draw_clock_lag() {
        return has_wrong_clocks_ && all_.roll.chance(25)
                   ? all_.roll.between(duration{0}, duration{10min})
                   : 0s;
    }

    /// Only a right clock tells that a rung was too short.
    milliseconds draw_rung_time_max() {
        return !has_wrong_clocks_ && all_.roll.chance(20)
                   ? milliseconds{all_.roll.between(500, 30'000)}
                   : milliseconds::max();
    }

    /// As the producer does.
    void publish(std::uint32_t task) {
        const milliseconds delay = book_->plan(task).delay;
        const tools::delay_step first = tools::next_delay_step(delay);
        const bool has_rung = first.kind == tools::delay_step_kind::retry_queue;
        const milliseconds rung = has_rung ? first.time : 0s;
        tasks::message what{.task = task, .lease = {}};
        if (delay > 0s) {
            what.not_before = all_.time.now() + delay + draw_clock_error();
            what.delay = tools::delay_note{delay - rung};
            what.record.on_rung(book_->plan(task), rung, all_.time.now());
        }
        host_->publish(has_rung ? tasks::rung_of(rung) : tasks::broker::tasks, what);
    }

    /// Workers of one queue differ in their versions and in some options.
    void start(std::size_t number) {
        auto& roll = all_.roll;
        tasks::worker_options own = options_;
        own.name = "worker " + std::to_string(number);
        own.scheduling.seed = roll.next();
        own.clock_error = draw_clock_error() - draw_clock_lag();
        own.is_of_format_1 = !has_wrong_clocks_ && roll.chance(30);
        own.scheduling.kills_on_loss = !has_thief_ && roll.chance(15);
        if (may_end())
            draw_ends(own, roll, is_peace());
        if (may_end() && !is_peace())
            draw_restrictions(own, roll);
        if (all_.log.printing())
            all_.tell(own.name, describe(own));
        workers_[number] =
            std::make_unique<tasks::worker>(all_, *host_, *book_, *limits_, own, [this, number] {
                all_.time.after(0s, [this, number] { kill(number); });
            });
    }

    void kill(std::size_t number) {
        if (!workers_[number])
            return;
        all_.tell("worker " + std::to_string(number), "dies");
        workers_[number]->on_process_end();
        workers_[number].reset();
        all_.time.after(all_.roll.between(duration{100ms}, duration{3s}),
                        [this, number] { start(number); });
    }

    void draw_faults() {
        auto& roll = all_.roll;
        for (std::uint64_t each = 0; each < fault_count_; ++each)
            plan(roll.between(duration{0}, duration{roll.chance(50) ? 10s : 200s}),
                 [this] { strike(); });
    }

    /// Somebody asks whether the rungs are empty, to delete them or to end: as `queue_survey` does.
    void draw_questions(const std::vector<std::string>& rungs) {
        auto& roll = all_.roll;
        const auto count = roll.chance(70) ? 0 : roll.between(1, 20);
        for (std::uint64_t each = 0; each < count; ++each)
            all_.time.after(roll.between(duration{0}, duration{100s}),
                            [this, name = rungs[roll.below(rungs.size())]] {
                                if (all_.roll.chance(50))
                                    host_->lose_leader(
                                        name, all_.roll.between(duration{1ms}, duration{20s}));
                                ask(name);
                            });
    }

    void ask(const std::string& name) {
        const auto says = host_->count(name);
        if (tools::may_lack_leader(says) && !host_->has_leader(name))
            return; // then basic.get gets no answer
        check(says.ready > 0 || host_->ready_count(name) == 0,
              "a queue is called empty only if it is");
    }

    /// How soon an end of a connection learns that it is lost: at once, or by its heartbeats.
    duration draw_notice() {
        return all_.roll.between(duration{0},
                                 all_.roll.chance(60) ? duration{50ms} : duration{15s});
    }

    void strike() {
        auto& roll = all_.roll;
        const auto number = roll.below(workers_.size());
        if (!workers_[number])
            return;
        auto& victim = *workers_[number];
        switch (has_stops_only_ ? 4 : has_thief_ ? 2 + roll.below(2) : roll.below(8)) {
        case 7:
            return strike_seldom(number);
        case 6:
            all_.tell("the broker", "is full");
            return host_->fill_up(roll.between(duration{1s}, duration{120s}));
        case 0:
            return kill(number);
        case 2:
            if (has_thief_) {
                all_.tell("somebody", "deletes the leases");
                return host_->lose_leases();
            }
            [[fallthrough]];
        default:
            all_.tell("worker " + std::to_string(number), "loses a connection");
            return victim.any_line(roll).cut(draw_notice(), draw_notice());
        case 4:
            all_.tell("worker " + std::to_string(number), "is told to end");
            return victim.stop(roll.chance(50) ? 1 : 2);
        case 1: {
            const auto pause = roll.between(duration{100ms}, duration{60s});
            all_.tell("worker " + std::to_string(number), "is suspended");
            victim.suspend(pause);
            if (pause > 15s)
                victim.any_line(roll).cut(0s, 15s);
        }
        }
    }

    void strike_seldom(std::size_t number) {
        auto& roll = all_.roll;
        auto& victim = *workers_[number];
        switch (roll.below(4)) {
        case 0:
            all_.tell("somebody", "deletes a queue");
            return host_->replace_queue(roll.below(options_.scheduling.weights.size()));
        case 1:
            all_.tell("worker " + std::to_string(number), "loses its reader");
            return victim.lose_output();
        case 2:
            all_.tell("worker " + std::to_string(number), "gets three signals");
            return victim.stop(3);
        default:
            all_.tell("worker " + std::to_string(number), "is told to end; the broker is silent");
            victim.any_line(roll).cut(10min, draw_notice());
            return victim.stop(1);
        }
    }

    tasks::surroundings all_;
    tasks::worker_options options_;
    std::unique_ptr<tasks::task_book> book_;
    std::unique_ptr<tasks::broker> host_;
    std::unique_ptr<tasks::shared_limits> limits_;
    std::vector<std::unique_ptr<tasks::worker>> workers_;
    std::uint64_t fault_count_ = 0;
    time_point planned_until_;
    bool is_calm_ = false; ///< no task is handed back
    bool has_alarms_ = false;
    bool has_thief_ = false;
    bool has_stops_only_ = false;
    bool has_wrong_clocks_ = false;
};

} // namespace

outcome run(std::uint64_t seed, bool tracing) {
    task_world each{seed, tracing};
    return each.live();
}

std::span<const regression> regressions() {
    return regression_seeds;
}

} // namespace taskwire::simulation
