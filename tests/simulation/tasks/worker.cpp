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
using tools::scheduling::destination;
using tools::scheduling::publish_result;
namespace action = tools::scheduling::action;

namespace {

constexpr std::array<const char*, std::variant_size_v<tools::scheduling::any_action>> action_names{
    "subscribe", "cancel", "poll",   "fetch", "drain",        "run",  "terminate",
    "publish",   "settle", "forget", "lease", "delete_lease", "event"};

/// For a trace.
template <class Action>
std::string details_of(const Action& what) {
    std::string result;
    if constexpr (requires { what.queue + 1; })
        result += " queue " + std::to_string(what.queue);
    if constexpr (requires { what.consumer; })
        result += " consumer " + std::to_string(what.consumer);
    if constexpr (requires { what.is_probe; })
        result += what.is_probe ? " probe" : " count " + std::to_string(what.count);
    if constexpr (requires { what.task; })
        result += " delivery " + std::to_string(what.task);
    if constexpr (requires { what.delivery; })
        result += " delivery " + std::to_string(what.delivery);
    return result;
}

std::string queue_of(const tools::scheduling::outgoing& what) {
    return what.to == destination::retry_queue  ? rung_of(what.retry_queue)
           : what.to == destination::work_queue ? broker::tasks
                                                : broker::failed;
}

} // namespace

std::string describe(const worker_options& how) {
    const auto& scheduling = how.scheduling;
    std::string result = how.has_command ? "starts:" : "starts without a command:";
    const auto add = [&result](const char* name, auto value) {
        if (value != decltype(value){})
            result += std::string(" ") + name + "=" + std::to_string(value);
    };
    add("slots", scheduling.slot_count);
    add("batch", scheduling.batch_size);
    add("batch_wait_ms", scheduling.batch_wait.count());
    add("stay_open", how.stays_open);
    add("prefetch", scheduling.prefetch);
    add("queues", scheduling.weights.size());
    add("strict", scheduling.is_strict);
    add("poll", scheduling.always_polls);
    add("rate_ms", std::chrono::ceil<milliseconds>(scheduling.rate.interval).count());
    for (const auto& each : scheduling.shared_limits)
        add(each.is_rate() ? "shared_rate" : "shared_jobs", each.count);
    add("max_crashes", scheduling.retries.lost_run_count_max);
    add("breaker", scheduling.breaker_threshold);
    add("every_failure", scheduling.counts_every_failure);
    add("tasks", scheduling.task_count_max.value_or(0));
    add("empty", how.lifecycle.ends_when_empty);
    add("idle_ms", how.lifecycle.idle_time_max.value_or(0ms).count());
    add("time_ms", how.lifecycle.time_max.value_or(0ms).count());
    add("drain_ms", how.lifecycle.drain_time_max.value_or(0ms).count());
    return result;
}

worker::worker(surroundings& all, broker& host, task_book& book, shared_limits& limits,
               worker_options options, timeline::action on_death)
    : all_(all),
      host_(host),
      book_(book),
      limits_(limits),
      options_(std::move(options)),
      on_death_(std::move(on_death)),
      self_(all.time),
      input_(
          all, self_, host, [this] { on_open(); }, [this] { on_lost(); }, [this] { note_fault(); }),
      output_(all, self_, host, {}, {}, [this] { note_fault(); }),
      permit_line_(connect_for_permits()),
      scheduler_(options_.scheduling),
      lifecycle_(scheduler_, options_.lifecycle, all.time.now()),
      end_judge_(all.time, options_.lifecycle, options_.scheduling),
      judge_(all, book, options_.scheduling, end_judge_),
      rules_(all, book, host, input_, limits, permit_line_.get(), options_.scheduling),
      fetch_channels_(options_.scheduling.queue_count()) {
    open_children();
    if (options_.paused_queue)
        set_paused(*options_.paused_queue, true);
}

void worker::suspend(duration pause) {
    self_.suspend(pause);
    note_fault();
    input_.note_fault(self_.awake_since());
    output_.note_fault(self_.awake_since());
}

void worker::on_process_end() {
    if (!has_exited_ || !input_.is_intact() || !output_.is_intact())
        note_fault();
    if (!has_exited_ && rules_.has_pinned_consumer_beside_lease())
        for (const auto& [number, each] : consumers_)
            host_.on_foreign_crash(each.channel.session);
}

void worker::note_fault() {
    for (const auto& [number, each] : taken_)
        book_.on_fault(each.what.task);
    for (const std::string& each : leases_)
        if (host_.has(each))
            book_.on_fault(book_.leases().at(each));
}

void worker::on_delivery(const task_channel& by, const delivery& next) {
    idle_since_.reset();
    message what = next.what;
    const bool has_waited_for_worker = self_.now() == self_.awake_since();
    if (has_waited_for_worker || is_lost_ || !input_.is_intact() || !output_.is_intact())
        book_.on_fault(what.task);
    const bool is_cancelled = is_selected_for_cancel(what.task);
    tools::scheduling::task_facts facts{
        .id = options_.has_command ? std::to_string(what.task) : "",
        .identity = {.id = book_.plan(what.task).has_id ? std::to_string(what.task) : "",
                     .body_hash = what.task,
                     .attempt = what.attempt},
        .marks = {.is_redelivered = what.is_redelivered,
                  .noted = what.lost_runs + (what.lease.empty() ? 0 : 1),
                  // As RabbitMQ 4.3 tells it: one return costs nothing.
                  .counted = std::max(what.delivery_count,
                                      std::max<std::uint64_t>(what.acquired_count, 1) - 1)},
        .is_again = what.is_redelivered || what.is_marked,
        .lease = what.lease,
        .fits_batch = book_.plan(what.task).fits_batch,
        .wants_reply = book_.plan(what.task).wants_reply,
        .extends_timeout = extends_timeout(by),
        .is_cancelled = is_cancelled};
    if (what.not_before) {
        const auto by_clock =
            std::chrono::ceil<milliseconds>(*what.not_before - self_.now() - options_.clock_error);
        facts.delay = tools::remaining_delay(
            by_clock, options_.is_of_format_1 ? std::nullopt : what.delay, what.death);
        what.record.on_delivery(book_.plan(what.task), what.death ? what.death->time : 0ms,
                                by_clock, self_.now());
    }
    if (!options_.counts_deliveries)
        facts.marks.counted.reset();
    const auto task = scheduler_.on_delivery(by.from, std::move(facts), self_.now());
    if (all_.log.printing()) {
        all_.tell(options_.name, "gets task " + std::to_string(what.task) + " of queue " +
                                     std::to_string(by.from.queue) + " as " + std::to_string(task));
    }
    const bool is_probed = by.over == &output_;
    judge_.on_delivery(task, by.from, what, is_probed);
    rules_.on_delivery(task, by.from, what, is_probed, is_cancelled);
    if (is_cancelled) {
        judge_.on_cancel_request(task, true);
        book_.on_cancel_accepted(what.task);
    }
    taken_.emplace(task, taken_task{what, by, next.number});
    carry_out();
}

void worker::carry_out() {
    while (const auto next = lifecycle_.next_event())
        execute(*next);
    if (std::exchange(is_busy_, true))
        return;
    while (const auto next = scheduler_.next_action()) {
        std::visit(
            [&](const auto& what) {
                if (all_.log.printing())
                    all_.tell(options_.name, action_names[next->index()] + details_of(what));
                judge_.see(what);
                rules_.see(what);
                execute(what);
            },
            *next);
    }
    is_busy_ = false;
    request_permits();
    wake_at(scheduler_.deadline(), scheduler_armed_for_,
            [this] { scheduler_.on_deadline(self_.now()); });
    watch_lifecycle();
    judge_quiet();
}

/// Only when nothing is due: a worker that was suspended has much to catch up on.
void worker::judge_quiet() {
    if (std::min(scheduler_.deadline(), lifecycle_.deadline()) <= self_.now() ||
        !lifecycle_.is(tools::scheduling::lifecycle::phase::working))
        return;
    judge_.on_quiet(takes_tasks() || input_.session() == 0);
    rules_.on_quiet();
    const bool waits = taken_.empty() && !judge_.is_draining() && !scheduler_.expects_tasks();
    idle_since_ = waits ? std::optional(idle_since_.value_or(self_.now())) : std::nullopt;
    end_judge_.on_quiet(idle_since_);
}

bool worker::takes_tasks() const {
    const auto is_cancelling = [](const auto& each) { return each.second.is_cancelling; };
    return rules_.must_poll() || rules_.consumer_count() > 0 || request_count_ > 0 ||
           std::ranges::any_of(consumers_, is_cancelling);
}

bool worker::is_at_rest() const {
    return taken_.empty() && input_.is_intact() && !is_signalled_ && !scheduler_.is_draining() &&
           !scheduler_.has_leases() && !scheduler_.expects_tasks() &&
           lifecycle_.deadline() == never && !options_.lifecycle.ends_when_empty && takes_tasks();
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

void worker::execute(const action::settle& what) {
    const taken_task& task = taken_.at(what.delivery);
    line& over = *task.by.over;
    const bool is_valid = std::ranges::count(over.channels(), task.by.session) > 0;
    const auto which = what.delivery;
    const bool is_blocked = &over == &output_ && host_.has_alarm(); // perhaps beyond the exit
    if (is_blocked || (what.requeues && !options_.may_publish))
        book_.on_fault(task.what.task);
    if (unnamed_drop_count_ > 0 && !what.requeues && !task.has_run_or_copy) {
        --unnamed_drop_count_;
        book_.on_dropped(task.what.task);
    }
    if (is_valid)
        over.send([&host = host_, by = task.by.session, tag = task.tag, what] {
            what.requeues ? host.requeue(by, tag) : host.ack(by, tag);
        });
    if (what.reports_sent)
        self_.after(0s, [this, which, is_valid, &over, session = over.session()] {
            // The library never reports a lost connection ahead of an ack that it has sent.
            const bool is_sent = is_valid && over.session() == session;
            scheduler_.on_ack_sent(which, is_sent, is_valid, self_.now());
            carry_out();
        });
    if (what.reports_received)
        over.call([] {},
                  [this, which, is_valid](bool is_answered) {
                      scheduler_.on_ack_received(which, is_answered && is_valid, self_.now());
                      carry_out();
                  });
}

/// The channel of a probe closes with its delivery.
void worker::execute(const action::forget& what) {
    const auto forgotten = taken_.extract(what.delivery);
    if (forgotten && forgotten.mapped().by.over == &output_)
        output_.send([&host = host_, by = forgotten.mapped().by.session] { host.close(by); });
}

void worker::execute(const action::publish& request) {
    const tools::scheduling::outgoing& what = request.message;
    // The worker does not wait for the end of the alarm, but the message still arrives then.
    if (host_.has_alarm() && (what.to == destination::work_queue || judge_.is_draining()))
        book_.on_fault(taken_.at(request.task).what.task);
    if (what.result)
        return send_result(request);
    message copy = taken_.at(request.task).what;
    const auto attempt = copy.attempt;
    const bool is_crash = options_.scheduling.retries.is_worn_out(what.lost_runs);
    copy.lease.clear();
    copy.is_marked = copy.is_marked || copy.is_redelivered || what.ran_for;
    copy.delay = what.delay;
    if (what.to == destination::retry_queue && !what.failure)
        copy.record.on_rung(book_.plan(copy.task), what.retry_queue, self_.now());
    if (what.lost_runs > 0)
        copy.lost_runs = what.lost_runs;
    if (what.retry_in)
        copy.expiration = *what.retry_in;
    if (what.retry_in)
        ++copy.attempt;
    if (what.to == destination::work_queue && judge_.is_cancelled(request.task))
        book_.on_cancel_abandoned(copy.task);
    if (what.failure && !is_crash && !judge_.is_cancelled(request.task))
        book_.on_failed(copy.task, attempt, copy.expiration);
    const bool has_way = options_.may_publish && (options_.has_retry_queues || !what.retry_in);
    const auto is_routed = std::make_shared<bool>(false);
    output_.block_until(host_.alarm_end());
    output_.call(
        [&host = host_, queue = queue_of(what), copy, is_routed, has_way] {
            *is_routed =
                has_way && (queue == broker::tasks || !host.is_full()) && host.publish(queue, copy);
        },
        [=, this](bool is_answered) {
            const bool is_kept = is_answered && *is_routed;
            if (!is_kept)
                book_.on_fault(copy.task);
            if (!scheduler_.awaits_confirm(request.number))
                return;
            if (is_kept && what.to == destination::failed_queue)
                book_.on_kept(copy.task, attempt, what.lost_runs);
            taken_.at(request.task).has_run_or_copy |= is_kept;
            judge_.on_copied(request.task, is_kept);
            if (is_kept && what.to == destination::retry_queue && !what.failure)
                rules_.on_postponed(request.task);
            const publish_result result = is_kept       ? publish_result::confirmed
                                          : is_answered ? why_not_kept(what)
                                                        : publish_result::failed;
            if (result == publish_result::no_retry_queue)
                judge_.on_missing_retry_queue(request.task);
            if (result == publish_result::forbidden)
                fail(77);
            scheduler_.on_published(request.number, result, self_.now());
            carry_out();
        });
}

publish_result worker::why_not_kept(const tools::scheduling::outgoing& what) const {
    if (!options_.may_publish && what.to != destination::work_queue)
        return publish_result::forbidden;
    return !options_.has_retry_queues && what.retry_in ? publish_result::no_retry_queue
                                                       : publish_result::failed;
}

void worker::execute(const tools::scheduling::task_event& event) {
    using tools::scheduling::task_outcome;
    using kind = tools::scheduling::event_kind;
    lifecycle_.on_event(event);
    if (const auto queue = event.queue)
        rules_.on_breaker(*queue, judge_.is_breaker_open(*queue));
    if (event.kind == kind::dropped && event.task_id.empty())
        ++unnamed_drop_count_;
    else if (event.kind == kind::dropped)
        book_.on_dropped(static_cast<std::uint32_t>(std::stoul(event.task_id)));
    const bool stops_at_failure =
        event.kind == kind::over && event.end.outcome == task_outcome::handed_back &&
        options_.scheduling.retries.at_end == tools::scheduling::failure_action::stop;
    if (options_.has_command && (event.kind == kind::overdue || stops_at_failure))
        book_.on_fault(static_cast<std::uint32_t>(std::stoul(event.task_id)));
    if (event.kind == kind::over && event.end.outcome == task_outcome::failed)
        end_judge_.on_failed();
    if (event.kind == kind::over && !is_finished(event.end.outcome))
        end_judge_.on_unfinished(judge_.is_draining());
    if (event.kind == kind::ack_lost)
        end_judge_.on_unfinished(true);
    if (event.kind == kind::command_unusable)
        fail(78);
}

} // namespace taskwire::simulation::tasks
