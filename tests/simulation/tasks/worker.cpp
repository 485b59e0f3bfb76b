#include <simulation/tasks/worker.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using std::chrono::milliseconds;
using tools::desk::copy_result;
using tools::desk::order::copy_place;
namespace order = tools::desk::order;

namespace {

constexpr std::array<const char*, std::variant_size_v<tools::desk::any_order>> order_names{
    "run",    "terminate", "settle", "forget", "copy", "drop_copy", "rest",
    "resume", "cancel",    "lease",  "remove", "tell", "look",      "settle_row"};

std::string queue_of(const order::copy& what) {
    return what.to == copy_place::rung        ? rung_of(what.rung)
           : what.to == copy_place::own_queue ? broker::tasks
                                              : broker::failed;
}

} // namespace

worker::worker(surroundings& all, broker& host, task_book& book, worker_options options,
               timeline::action on_death)
    : all_(all),
      host_(host),
      book_(book),
      options_(std::move(options)),
      on_death_(std::move(on_death)),
      self_(all.time),
      input_(
          all, self_, host, [this] { on_open(); }, [this] { on_lost(); }),
      output_(all, self_, host, {}, {}),
      desk_(options_.desk),
      judge_(all.time, book, options_.desk, options_.is_undisturbed ? &host : nullptr),
      channels_(options_.desk.channel_count, {.is_wanted = !options_.desk.needs_rota(),
                                              .prefetch_count = options_.desk.prefetch_count}) {
    for (std::size_t number = 0; number < channels_.size(); ++number)
        set_phase(number, resting_phase(number));
}

void worker::stop() {
    if (!std::exchange(is_stopped_, true))
        self_.after(0s, [this] { on_stop(); });
}

/// A service manager sends its signal to the commands, too, before or after.
void worker::on_stop() {
    const auto signal_commands = [this] {
        for (const auto& [task, run] : std::map(runs_))
            end_run(task, {.what = tools::desk::verdict::failed, .died_of_stop = true});
    };
    if (all_.roll.chance(20))
        signal_commands();
    judge_.on_stop();
    desk_.stop(self_.now());
    carry_out();
    if (all_.roll.chance(20))
        signal_commands();
    self_.after(10s, [this] {
        desk_.give_up(self_.now());
        carry_out();
        await_end(5);
    });
}

/// While it is suspended, no time passes for it.
void worker::await_end(int steps_left) {
    check(steps_left > 0 || is_dead_, "a stop always ends");
    if (!is_dead_)
        self_.after(10s, [this, steps_left] { await_end(steps_left - 1); });
}

// --- what happens

void worker::on_delivery(std::size_t channel, broker::session by, const delivery& next) {
    message what = next.what;
    tools::desk::task_facts facts{
        .id = std::to_string(what.task),
        .identity = {.id = book_.plan(what.task).has_id ? std::to_string(what.task) : "",
                     .body_hash = what.task,
                     .attempt = what.attempt},
        .told = {.is_redelivered = what.is_redelivered,
                 .noted = what.lost_runs + (what.lease.empty() ? 0 : 1),
                 // As RabbitMQ 4.3 tells it: one return costs nothing.
                 .counted = std::max(what.delivery_count,
                                     std::max<std::uint64_t>(what.acquired_count, 1) - 1)},
        .is_again = what.is_redelivered || what.is_marked,
        .lease = what.lease,
        .fits_batch = book_.plan(what.task).fits_batch};
    if (what.not_before) {
        const auto by_clock =
            std::chrono::ceil<milliseconds>(*what.not_before - self_.now() - options_.clock_error);
        facts.delay = tools::reckon_delay(
            by_clock, options_.is_of_format_1 ? std::nullopt : what.delay, what.death);
        what.record.on_delivery(book_.plan(what.task), what.death ? what.death->rung : 0ms,
                                by_clock, self_.now());
    }
    if (!options_.counts_deliveries)
        facts.told.counted.reset();
    const auto task = desk_.delivered(channel, std::move(facts), self_.now());
    judge_.on_delivery(task, channel, what);
    taken_.emplace(task, taken_task{what, by, next.number});
    carry_out();
}

void worker::on_command_end(task_number task, std::uint64_t run) {
    const auto found = runs_.find(task);
    if (found == runs_.end() || found->second != run)
        return;
    const auto& members = taken_.at(task).run_with;
    for (const task_number each : members) {
        const message& what = taken_.at(each).what;
        const auto& plan = book_.plan(what.task);
        if (plan.is_deadly) {
            for (const std::string& lease : leases_)
                host_.orphan(lease);
            return on_death_();
        }
        if (what.attempt <= plan.failure_count)
            return end_run(task,
                           {.what = tools::desk::verdict::failed, .exit_status = plan.exit_status});
    }
    for (const task_number each : members)
        book_.on_done(taken_.at(each).what.task);
    end_run(task, {});
}

void worker::end_run(task_number task, tools::desk::run_result how) {
    runs_.erase(task);
    const auto& members = taken_.at(task).run_with;
    for (const task_number each : members) {
        if (how.died_of_stop || (members.size() > 1 && how.what == tools::desk::verdict::failed))
            book_.on_stopped(taken_.at(each).what.task);
        judge_.on_ended(each, how);
    }
    desk_.ended(task, std::move(how), self_.now());
    carry_out();
}

// --- what the desk orders

void worker::carry_out() {
    if (std::exchange(is_busy_, true))
        return;
    while (const auto next = desk_.poll()) {
        all_.tell("desk", order_names[next->index()]);
        std::visit(
            [this](const auto& what) {
                judge_.see(what);
                obey(what);
            },
            *next);
    }
    is_busy_ = false;
    // A channel rests for a moment to change its prefetch.
    const bool may_resume = options_.desk.has_batches() &&
                            std::ranges::count(channels_, tools::desk::channel_phase::changing,
                                               &task_channel::phase) > 0;
    if (desk_.deadline() > self_.now() && !may_resume)
        judge_.on_quiet(consumer_count());
    if (desk_.deadline() < armed_for_) {
        armed_for_ = desk_.deadline();
        self_.after(std::max(armed_for_ - self_.now(), duration{0}), [this] {
            armed_for_ = never;
            desk_.on_deadline(self_.now());
            carry_out();
        });
    }
    if (desk_.is_at_end() && !std::exchange(is_dead_, true))
        close(5);
}

/// It ends in order: its leases are deleted, and the broker has its acknowledgements.
void worker::close(int steps_left) {
    if (!desk_.has_removed_leases() && steps_left > 0)
        return self_.after(1s, [this, steps_left] { close(steps_left - 1); });
    judge_.on_exit(status_.value(desk_));
    input_.call([] {}, [this](bool) { on_death_(); });
}

std::size_t worker::consumer_count() const {
    return static_cast<std::size_t>(std::ranges::count(channels_, true, &task_channel::is_wanted));
}

void worker::obey(const order::run& what) {
    const auto run = ++last_number_;
    runs_.insert_or_assign(what.task, run);
    auto& members = taken_.at(what.task).run_with = what.batch;
    members.insert(members.begin(), what.task);
    if (all_.roll.chance(options_.stumble_percent))
        return end_run(what.task, {.what = tools::desk::verdict::start_again});
    duration work{};
    for (const task_number each : members) {
        const message& task = taken_.at(each).what;
        book_.on_begun(task.task, task.attempt, what.lost_runs);
        work = std::max(work, book_.plan(task.task).work);
    }
    self_.after(work, [this, task = what.task, run] { on_command_end(task, run); });
}

void worker::obey(const order::terminate& what) {
    self_.after(all_.roll.between(duration{0}, duration{500ms}),
                [this, task = what.task, run = runs_.at(what.task) = ++last_number_] {
                    if (const auto found = runs_.find(task);
                        found != runs_.end() && found->second == run)
                        end_run(task, {.what = tools::desk::verdict::failed, .died_of_stop = true});
                });
}

void worker::obey(const order::settle& what) {
    const taken_task& task = taken_.at(what.delivery);
    const auto& sessions = input_.channels();
    const bool is_valid = std::find(sessions.begin(), sessions.end(), task.by) != sessions.end();
    const auto which = what.delivery;
    const auto tell_sent = [this, which, is_valid] {
        desk_.settled(which, is_valid, is_valid, self_.now());
        carry_out();
    };
    if (is_valid)
        input_.send([&host = host_, by = task.by, tag = task.tag, how = what.by] {
            how == order::settle::how::ack ? host.ack(by, tag) : host.requeue(by, tag);
        });
    if (what.is_answered)
        self_.after(0s, tell_sent);
    if (what.is_proven)
        input_.call([] {},
                    [this, which, is_valid](bool is_answered) {
                        desk_.proven(which, is_answered && is_valid, self_.now());
                        carry_out();
                    });
}

void worker::obey(const order::copy& what) {
    message copy = taken_.at(what.task).what;
    const auto attempt = copy.attempt;
    const bool is_crash = options_.desk.retries.is_worn_out(what.lost_runs);
    copy.lease.clear();
    copy.is_marked = copy.is_marked || copy.is_redelivered || what.ran_for;
    copy.delay = what.delay;
    if (what.is_vital)
        copy.record.on_rung(book_.plan(copy.task), what.rung, self_.now());
    if (what.lost_runs > 0)
        copy.lost_runs = what.lost_runs;
    if (what.retry_in)
        copy.expiration = *what.retry_in;
    if (what.retry_in)
        ++copy.attempt;
    if (what.failure && !is_crash)
        book_.on_failed(copy.task, attempt, copy.expiration);
    const auto number = ++last_number_;
    copies_.insert_or_assign(what.task, number);
    const auto is_routed = std::make_shared<bool>(false);
    output_.call(
        [&host = host_, queue = queue_of(what), copy, is_routed] {
            *is_routed = (queue == broker::tasks || !host.is_full()) && host.publish(queue, copy);
        },
        [=, this](bool is_answered) {
            const auto found = copies_.find(what.task);
            if (found == copies_.end() || found->second != number)
                return; // nobody waits for it any longer
            copies_.erase(found);
            const bool is_kept = is_answered && *is_routed;
            if (is_kept && what.to == copy_place::failed_queue)
                book_.on_kept(copy.task, attempt, what.lost_runs);
            judge_.on_copied(what.task, is_kept);
            desk_.copied(what.task, is_kept ? copy_result::kept : copy_result::not_kept,
                         self_.now());
            carry_out();
        });
}

} // namespace taskwire::simulation::tasks
