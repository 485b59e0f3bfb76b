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
using tools::scheduling::copy_result;
using tools::scheduling::verdict;
using tools::scheduling::order::copy_place;
namespace order = tools::scheduling::order;

namespace {

constexpr std::array<const char*, std::variant_size_v<tools::scheduling::any_order>> order_names{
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
      shift_(desk_, options_.shift, all.time.now()),
      end_judge_(all.time, options_.shift, options_.desk),
      judge_(all.time, book, options_.desk, end_judge_, options_.is_undisturbed ? &host : nullptr),
      channels_(options_.desk.channel_count) {
    const tools::scheduling::desk_options& rules = options_.desk;
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        channels_[number] = {.is_wanted = !rules.needs_rota(),
                             .prefetch_count = rules.prefetch_of(rules.queue_of(number))};
        set_phase(number, resting_phase(number));
    }
}

// --- what happens

void worker::on_delivery(std::size_t channel, broker::session by, const delivery& next) {
    idle_since_.reset();
    if (pass(channel, by, next))
        return;
    message what = next.what;
    tools::scheduling::task_facts facts{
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
        facts.delay = tools::remaining_delay(
            by_clock, options_.is_of_format_1 ? std::nullopt : what.delay, what.death);
        what.record.on_delivery(book_.plan(what.task), what.death ? what.death->time : 0ms,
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
    reader_.pending += is_reader_stalled_ ? 1 : 0;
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
            return end_run(task, {.what = verdict::failed, .exit_status = plan.exit_status});
    }
    if (is_reader_stalled_) {
        unread_runs_.insert(task);
        return;
    }
    const bool asks_for_end = std::ranges::any_of(members, [this](task_number each) {
        return book_.plan(taken_.at(each).what.task).asks_for_end;
    });
    if (!asks_for_end || members.size() == 1) // a stop code leaves open how far a batch has come
        for (const task_number each : members)
            book_.on_done(taken_.at(each).what.task);
    end_run(task, {.what = asks_for_end ? verdict::done_then_drain : verdict::done});
}

void worker::end_run(task_number task, tools::scheduling::run_result how) {
    runs_.erase(task);
    unread_runs_.erase(task);
    end_judge_.on_task();
    const auto& members = taken_.at(task).run_with;
    for (const task_number each : members) {
        if (how.died_of_stop ||
            (members.size() > 1 && how.what != verdict::done && how.what <= verdict::failed))
            book_.on_stopped(taken_.at(each).what.task);
        judge_.on_ended(each, how);
    }
    desk_.ended(task, std::move(how), self_.now());
    carry_out();
}

// --- what the desk orders

void worker::carry_out() {
    while (const auto next = shift_.poll())
        obey(*next);
    if (std::exchange(is_busy_, true))
        return;
    while (const auto next = desk_.poll()) {
        all_.tell("desk", order_names[next->index()]);
        std::visit([this](const auto& what) { see_and_obey(what); }, *next);
    }
    is_busy_ = false;
    wake_at(desk_.deadline(), desk_armed_for_, [this] { desk_.on_deadline(self_.now()); });
    watch_shift();
    judge_quiet();
}

/// Only when nothing is due: a worker that was suspended has much to catch up on.
void worker::judge_quiet() {
    if (std::min(desk_.deadline(), shift_.deadline()) <= self_.now() ||
        !shift_.is(tools::scheduling::shift::phase::working))
        return;
    // A channel rests for a moment to change its prefetch.
    const bool may_resume = options_.desk.prefetch_count > 1 &&
                            std::ranges::count(channels_, tools::scheduling::channel_phase::changing,
                                               &task_channel::phase) > 0;
    const bool must_fail =
        !judge_.is_cancelled() && std::ranges::any_of(channels_, &task_channel::has_ended);
    if (!may_resume && !must_fail)
        judge_.on_quiet(consumer_count());
    const bool waits = taken_.empty() && !judge_.is_cancelled() && !desk_.is_throttled();
    idle_since_ = waits ? std::optional(idle_since_.value_or(self_.now())) : std::nullopt;
    end_judge_.on_quiet(idle_since_);
}

/// As the real worker's alarm_clock does.
void worker::wake_at(time_point when, time_point& armed_for, timeline::action what) {
    if (when >= armed_for)
        return;
    armed_for = when;
    self_.after(std::max(when - self_.now(), duration{0}),
                [this, when, &armed_for, what = std::move(what)] {
                    if (armed_for != when)
                        return;
                    armed_for = never;
                    what();
                    carry_out();
                });
}

std::size_t worker::consumer_count() const {
    return static_cast<std::size_t>(std::ranges::count(channels_, true, &task_channel::is_wanted));
}

void worker::obey(const order::run& what) {
    const auto run = ++last_number_;
    runs_.insert_or_assign(what.task, run);
    auto& members = taken_.at(what.task).run_with = what.batch;
    members.insert(members.begin(), what.task);
    if (!options_.has_command_file)
        return end_run(what.task, {.what = verdict::stop_worker});
    if (all_.roll.chance(options_.stumble_percent))
        return end_run(what.task, {.what = options_.desk.has_commands ? verdict::start_again
                                                                      : verdict::not_now});
    if (!options_.desk.has_commands) {
        runs_.erase(what.task);
        return write(what.task, what.lost_runs);
    }
    end_judge_.on_task();
    duration work{};
    for (const task_number each : members) {
        const message& task = taken_.at(each).what;
        book_.on_begun(task.task, task.attempt, what.lost_runs);
        work = std::max(work, book_.plan(task.task).work);
    }
    self_.after(work, [this, task = what.task, run] { on_command_end(task, run); });
}

void worker::obey(const order::terminate& what) {
    if (!options_.desk.has_commands)
        return forget_body(what.task);
    self_.after(all_.roll.between(duration{0}, duration{500ms}),
                [this, task = what.task, run = runs_.at(what.task) = ++last_number_] {
                    if (const auto found = runs_.find(task);
                        found != runs_.end() && found->second == run)
                        end_run(task, {.what = verdict::failed, .died_of_stop = true});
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
    const bool has_way = options_.may_publish && (options_.has_rungs || !what.retry_in);
    const auto is_routed = std::make_shared<bool>(false);
    output_.call(
        [&host = host_, queue = queue_of(what), copy, is_routed, has_way] {
            *is_routed =
                has_way && (queue == broker::tasks || !host.is_full()) && host.publish(queue, copy);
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
            const copy_result result = is_kept       ? copy_result::kept
                                       : is_answered ? why_not_kept(what)
                                                     : copy_result::not_kept;
            if (result == copy_result::no_rung)
                judge_.on_missing_rung(what.task);
            if (result == copy_result::forbidden)
                fail(77);
            desk_.copied(what.task, result, self_.now());
            carry_out();
        });
}

copy_result worker::why_not_kept(const order::copy& what) const {
    if (!options_.may_publish && what.to != copy_place::own_queue)
        return copy_result::forbidden;
    return !options_.has_rungs && what.retry_in ? copy_result::no_rung : copy_result::not_kept;
}

void worker::obey(const order::tell& what) {
    using tools::scheduling::task_fate;
    using kind = tools::scheduling::task_event::kind;
    const tools::scheduling::task_event& event = what.what;
    shift_.on_event(event);
    if (event.what == kind::dropped)
        book_.on_dropped(static_cast<std::uint32_t>(std::stoul(event.task)));
    if (event.what == kind::over && event.end.fate == task_fate::failed)
        end_judge_.on_failed();
    if (event.what == kind::over && event.end.fate > task_fate::failed)
        end_judge_.on_unfinished(judge_.is_cancelled());
    if (event.what == kind::ack_lost)
        end_judge_.on_unfinished(true);
    if (event.what == kind::command_unusable)
        fail(78);
}

} // namespace taskwire::simulation::tasks
