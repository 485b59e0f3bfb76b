#include <commands/worker/services/monitor.hpp>

#include <commands/worker/report/event_json.hpp>
#include <commands/worker/report/stderr_log.hpp>
#include <common/console/password_mask.hpp>
#include <common/console/progress.hpp>
#include <common/io/host_name.hpp>
#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <functional>

namespace taskwire::tools::worker {
namespace {

constexpr std::chrono::seconds slot_check_interval{1};
/// The worker counts as stuck only after this time. A healthy broker confirms a copy well within
/// it.
constexpr std::chrono::seconds stuck_time_max{3};
constexpr std::chrono::seconds plain_interval{10};
constexpr std::size_t plain_width = 1000;

/// True for the events that report a terminated command. With --to-stdout there is no command, so
/// these events are not logged.
bool is_about_commands(scheduling::event_kind which) {
    using enum scheduling::event_kind;
    return which == killed_on_loss || which == killed_unrecognizable || which == queue_deleted;
}

} // namespace

monitor::monitor(const service_context& context, queue_sampler& samples,
                 const std::deque<shared_limit>& limits)
    : service(context.executor),
      context_(context),
      options_(context.options),
      say_(context.log),
      samples_(samples),
      limits_(limits),
      counts_(clock::now()),
      ticker_(context.executor, context.log),
      next_report_(context.executor),
      shows_bodies_(!options_.logs_json && ::isatty(STDERR_FILENO) == 1) {
    for (const queue_choice& each : options_.queues)
        metrics_.add_queue(each.name);
    if (const auto& where = options_.health_address) {
        try {
            server_.emplace(context.executor, *where,
                            [this](const auto& asked) { return respond(asked); });
        } catch (const std::system_error& fault) {
            throw usage_error(health::explain_listen_error(*where, fault),
                              exit_code::configuration);
        }
    }
    report();
}

void monitor::on_working() {
    phase_ = health::service_phase::ready;
    report();
    const bool is_plain = options_.shared.progress == progress_choice::plain;
    ticker_.start({is_plain, plain_interval, plain_width},
                  [this, begin = clock::now() + redrawn_line::interval](std::size_t width) {
                      return clock::now() < begin ? "" : status(width);
                  });
}

bool monitor::shows_counts() const {
    return server_ || options_.shared.progress == progress_choice::plain || say_.line().enabled();
}

void monitor::on_draining() {
    say_.line().buffer().set_wait_max(log_wait_at_stop);
    if (std::exchange(phase_, health::service_phase::stopping) != health::service_phase::stopping)
        report();
}

void monitor::on_closing() {
    on_draining();
    ticker_.stop();
}

void monitor::close() {
    on_closing();
    is_closed_ = true;
    next_report_.cancel();
    if (server_)
        server_->stop();
}

// --- for people

void monitor::on_event(const scheduling::task_event& what) {
    metrics_.on_event(what);
    if (what.kind == scheduling::event_kind::over || what.kind == scheduling::event_kind::delayed)
        stuck_since_.reset();
    if (what.kind == scheduling::event_kind::over)
        counts_.add(what.end, clock::now());
    const queue_choice& queue = options_.queues[what.queue.value_or(0)];
    if (options_.runner() == runner_kind::print && is_about_commands(what.kind))
        return;
    const held_delivery* const task =
        shows_bodies_ && what.task_number ? context_.intake.find_task(*what.task_number) : nullptr;
    const event_line line =
        describe(what, {queue.failed, options_.ack_deadline,
                        options_.queues.size() > 1 ? std::string_view(queue.name) : "",
                        task != nullptr ? task->message->body() : ""});
    if (options_.logs_json) {
        const auto text = event_json(what, line, what.queue ? queue.name : "", say_.verbosity());
        if (!text.empty())
            say_.line().print(text);
        return;
    }
    say(line, what.remedy);
}

void monitor::say(const event_line& line, const std::string& remedy) {
    switch (line.level) {
    case event_level::silent:
        return;
    case event_level::detail:
        return say_.detail(line.text);
    case event_level::info:
        return say_.info(line.text);
    case event_level::warning:
        return say_.warning(line.text);
    case event_level::error:
        return say_.error(line.text, remedy);
    }
}

std::string monitor::status(std::size_t width) {
    worker_status now{.ok = counts_.done(),
                      .retried = counts_.retried(),
                      .next_retry_in = counts_.next_retry_in(clock::now()),
                      .failed = counts_.failed(),
                      .busy = std::min(context_.tasks.busy_count(), slot_count()),
                      .slots = slot_count(),
                      .rate_per_s = counts_.rate_per_s(clock::now()),
                      .paused =
                          context_.tasks.is_any_breaker_open() || context_.tasks.is_any_paused(),
                      .is_connected = context_.outages.is_connected()};
    for (const work_queue& each : context_.queues)
        if (const auto count = samples_.ready(each.number))
            now.ready = now.ready.value_or(0) + *count;
    return render(now, width);
}

void monitor::summarize(std::uint64_t written) {
    const auto now = clock::now();
    if (options_.runner() == runner_kind::print) {
        const auto elapsed = counts_.elapsed(now);
        const double s = static_cast<double>(std::max<std::int64_t>(elapsed.count(), 1)) / 1000.0;
        std::string line =
            std::format("{} written in {}", counts_.done(), format_duration(elapsed));
        if (counts_.done() > 0) {
            line += std::format(" ({}, {})", format_rate(static_cast<double>(counts_.done()) / s),
                                format_byte_rate(static_cast<double>(written) / s));
        }
        return say_.plain(line);
    }
    worker_summary summary = counts_.summarize(now, options_.jobs);
    if (options_.queues.size() == 1 && options_.retries.at_end == scheduling::failure_action::keep)
        summary.failed_queue = options_.queues.front().failed;
    if (context_.tasks.is_any_breaker_open())
        say_.warning(std::format(
            "exiting while every task{} is failing; fix the cause before you restart the worker",
            options_.queues.size() > 1 ? " of a queue" : ""));
    say_.plain(render(summary));
}

// --- for programs

asio::awaitable<void> monitor::run() {
    while ((server_ || manager_) && !is_stopped()) {
        if (!context_.tasks.is_stuck())
            stuck_since_.reset();
        else if (!stuck_since_)
            stuck_since_ = clock::now();
        co_await sleep_for(slot_check_interval);
    }
}

bool monitor::is_stuck() const {
    return stuck_since_ && clock::now() - *stuck_since_ >= stuck_time_max &&
           context_.tasks.is_stuck();
}

std::string monitor::why_not_live() const {
    return context_.outages.is_connected() ? "" : "no connection to the broker";
}

std::string monitor::why_not_ready(std::optional<std::size_t> only_for) const {
    if (!context_.outages.is_connected())
        return why_not_live();
    if (context_.tasks.is_draining())
        return "shutting down: it takes no more tasks";
    if (is_failing_to_start(context_.intake.task_runner()))
        return "the handler cannot start; see the log";
    if (is_stuck())
        return context_.pool.control().is_blocked()
                   ? "all slots are stuck: the broker has a memory or disk alarm"
                   : "all slots are stuck: their tasks cannot be started or moved to "
                     "another queue; see the log";
    for (std::size_t queue = 0; queue < options_.queues.size(); ++queue) {
        if (const auto& loss = context_.queues[queue].loss)
            return loss->problem;
        const std::string& name = options_.queues[queue].name;
        const std::string problem =
            context_.outages.awaits_queue(name) ? "is unavailable" : samples_.problem(queue);
        if (!problem.empty())
            return std::format("queue '{}' {}", name, problem);
    }
    if (!context_.outages.binding_problem().empty())
        return context_.outages.binding_problem();
    for (const shared_limit& each : limits_)
        if (!each.problem().empty())
            return each.problem();
    if (phase_ != health::service_phase::ready)
        return "starting";
    for (std::size_t queue = 0; queue < options_.queues.size(); ++queue) {
        if (only_for.value_or(queue) != queue)
            continue;
        if (context_.tasks.is_paused(queue))
            return std::format("queue '{}' is paused", options_.queues[queue].name);
        if (const std::string& problem = context_.queues[queue].pause_problem; !problem.empty())
            return problem;
        if (context_.tasks.is_breaker_open(queue)) {
            return options_.queues.size() == 1
                       ? "paused: every task fails"
                       : std::format("paused: every task of queue '{}' fails",
                                     options_.queues[queue].name);
        }
    }
    return {};
}

health::response monitor::respond(const health::request& asked) {
    const std::string_view path = asked.endpoint();
    if (path == "/live" || path == "/ready") {
        const std::string problem = path == "/live" ? why_not_live() : why_not_ready();
        return {problem.empty() ? 200 : 503, (problem.empty() ? "ok" : problem) + "\n"};
    }
    if (path != "/metrics")
        return {404, "not found; use /live, /ready or /metrics\n"};
    const auto now = clock::now();
    health::gauges state{.running = std::min(context_.tasks.busy_count(), slot_count()),
                         .slots = slot_count(),
                         .oldest_running = now - std::min(now, context_.tasks.oldest_start()),
                         .is_connected = context_.outages.is_connected(),
                         .is_ready = why_not_ready().empty()};
    samples_.on_scraped();
    for (const work_queue& each : context_.queues)
        state.tasks.push_back(samples_.counts(each.number));
    if (!limits_.empty())
        state.is_shared_limit_reached = std::ranges::any_of(limits_, &shared_limit::is_reached);
    return {200, metrics_.render(state)};
}

worker_report monitor::report_on(std::size_t queue) const {
    using scheduling::task_outcome;
    const work_queue& of = context_.queues[queue];
    worker_report result{.host = host_name(),
                         .pid = static_cast<std::uint64_t>(::getpid()),
                         .version = version_number(),
                         .slots = slot_count(),
                         .busy = std::min(context_.tasks.busy_count(), slot_count()),
                         .not_ready = why_not_ready(queue),
                         .consumers = context_.intake.consumer_count(queue) +
                                      context_.intake.lingering_consumer_count(queue),
                         .done = metrics_.count_of(queue, task_outcome::done),
                         .retried = metrics_.count_of(queue, task_outcome::retried),
                         .failed = metrics_.count_of(queue, task_outcome::failed),
                         .is_paused = context_.tasks.is_paused(queue),
                         .is_queue_unavailable = of.loss || context_.outages.awaits_queue(of.name),
                         .retry_delays = options_.retries.delays.times,
                         .failed_queue = of.failed,
                         .lease_queues = of.leases.queues(),
                         .replies = options_.replies,
                         .unanswered = of.unanswered};
    for (const shared_limit& each : limits_)
        if (result.waiting_for.empty() && each.is_reached())
            result.waiting_for = each.setting();
    const auto now = clock::now();
    for (const auto& [number, each] : context_.tasks.held_tasks()) {
        if (each.queue() != queue)
            continue;
        ++(each.is_in_progress() ? result.running : result.prefetched);
        const auto age = each.ran_for(now);
        if (!age || !each.is_in_progress())
            continue;
        result.oldest_tasks.push_back({each.facts.id, *age});
        if (const auto slot = each.slot(); slot && options_.shares_stderr)
            result.oldest_tasks.back().stderr_line = progress_line_of(
                mask_passwords(recent_stderr(context_.intake.task_runner(), *slot)));
    }
    std::ranges::sort(result.oldest_tasks, std::greater{}, &worker_report::running_task::age);
    result.oldest_tasks.resize(std::min(result.oldest_tasks.size(), worker_report::task_count_max));
    return result;
}

void monitor::report() {
    if (!manager_ || is_closed_)
        return;
    const std::string problem = why_not_ready();
    if (context_.outages.is_in_outage())
        manager_.on_outage();
    manager_.report(phase_, problem.empty() ? status(plain_width) : problem,
                    context_.tasks.has_tasks_in_progress());
    next_report_.expires_after(manager_.interval());
    next_report_.async_wait([this](std::error_code replaced) {
        if (!replaced)
            report();
    });
}

} // namespace taskwire::tools::worker
