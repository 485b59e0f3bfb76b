#include <commands/schedule/driver.hpp>

#include <common/cli/usage_error.hpp>
#include <common/io/escalate.hpp>
#include <queues/broker/errors.hpp>

#include <taskwire/printable.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <algorithm>
#include <csignal>

namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

/// The pause between attempts to reconnect is short, because runs are missed while disconnected.
constexpr std::chrono::seconds reconnect_pause_max{1};
constexpr std::chrono::seconds stop_time_max{5};

} // namespace

driver::driver(asio::io_context& io, const schedule_options& options,
               const connect_options& connection, reporter& log)
    : io_(io),
      options_(options),
      connection_(connection),
      log_(log),
      strand_(asio::make_strand(asio::any_io_executor(io.get_executor()))),
      pool_(strand_, connection, options.shared, log),
      watch_(strand_, log, make_advice_context(log.tool(), connection, {}),
             options.shared.reconnect.value_or(reconnect_choice{})),
      run_log_(log, options.logs_json),
      timer_(strand_),
      stop_signals_(strand_),
      reload_signal_(strand_) {
    if (const auto& address = options.health_address) {
        try {
            health_.emplace(strand_, *address, std::bind_front(&driver::respond, this));
        } catch (const std::system_error& fault) {
            throw usage_error(health::explain_listen_error(*address, fault),
                              exit_code::configuration);
        }
    }
}

int driver::run() {
    const bool reloads = !options_.file.empty();
    if (reloads)
        std::signal(SIGHUP, SIG_IGN); // keeps stop_signals_ from handling SIGHUP
    stop_signals_.start([this](int) { stop(); });
    if (reloads) {
        reload_signal_.add(SIGHUP);
        await_reload();
    }
    load(options_.table, true);
    advance();
    asio::co_spawn(strand_, connect(), escalate);
    io_.run();
    return to_int(status_);
}

// --- the entries

void driver::load(const crontab& table, bool is_start) {
    for (const std::string& each : table.errors)
        log_.error(each, "this entry is skipped; the others run");
    skipped_entry_ = table.errors.empty() ? "" : "an entry is skipped: " + table.errors.front();
    observe_clock();
    const instant now = corrected_time();
    std::map<std::string, std::vector<entry>> by_queue;
    for (const entry& each : table.entries) {
        by_queue[each.queue].push_back(each);
        if (const auto [added, is_new] = lanes_.try_emplace(each.queue, options_.catch_up); is_new)
            added->second.is_starting = is_start;
    }
    for (auto& [queue, work] : lanes_)
        work.runs.set_entries(by_queue[queue], now, is_start);
    run_log_.on_loaded(table.entries, now);
}

void driver::await_reload() {
    reload_signal_.async_wait([this](std::error_code cancelled, int) {
        if (cancelled || stop_deadline_)
            return;
        try {
            std::vector<std::string> warnings;
            const crontab table = read_crontab(options_, warnings);
            log_.info("reloaded " + options_.file);
            for (const std::string& each : warnings)
                log_.warning(each);
            zone::forget_rules();
            load(table, false);
            has_reload_failed_ = false;
        } catch (const usage_error& mistake) {
            has_reload_failed_ = true;
            log_.error(mistake.what(), "the old entries keep running; fix the file and reload it");
        }
        await_reload();
        advance();
    });
}

// --- the connection

asio::awaitable<void> driver::connect() {
    pool_.on_blocked(purpose::main, [this](bool is_blocked, std::string_view reason) {
        const std::string text = describe_blocked(is_blocked, reason);
        log_.warning(text);
        alarm_ = is_blocked ? text : "";
        for (auto& [queue, work] : lanes_)
            work.active_since = clock::now(); // an alarm does not count towards turn_time_max
    });
    client_options settings;
    settings.recovery.reconnect_for =
        options_.shared.reconnect.value_or(reconnect_choice{}).at_most;
    settings.recovery.pause_max = reconnect_pause_max;
    settings.on_event = std::bind_front(&driver::on_connection_event, this);
    const advice_context context = make_advice_context(log_.tool(), connection_, {});
    try {
        const client opened = co_await pool_.open_client(purpose::main, settings);
        if (stop_deadline_)
            co_return;
        broker_ = opened;
        watch_.on_opened();
        on_connected();
        const close_reason reason = co_await broker_.wait_closed();
        watch_.on_ended();
        fail(advise(reason, context));
    } catch (const error& fault) {
        if (!stop_deadline_)
            fail(advise(fault, context));
    }
}

void driver::on_connection_event(const any_client_event& event) {
    watch_.on_event(event);
    if (std::holds_alternative<client_event::recovered>(event))
        on_connected();
    if (const auto* waiting = std::get_if<client_event::waiting>(&event))
        check_channel_limit(to_error(waiting->why));
    if (const auto* lost = std::get_if<client_event::lost>(&event)) {
        alarm_.clear();
        for (auto& [queue, work] : lanes_)
            if (work.active)
                work.active->revoke();
        check_channel_limit(to_error(lost->why));
    }
}

void driver::on_connected() {
    observe_clock();
    clock_.on_connected();
    for (auto& [queue, work] : lanes_)
        work.runs.on_connected(corrected_time());
    advance();
}

void driver::check_channel_limit(const error& fault) {
    const bool is_limit = is_channel_limit(fault) || fault.code() == errc::channels_exhausted;
    if (is_limit && !pool_.make_room(fault) && !has_had_turn_)
        fail(advise(fault, make_advice_context(log_.tool(), connection_, {})));
}

// --- the clock

void driver::observe_clock() {
    const std::chrono::seconds step =
        clock_.observe(std::chrono::system_clock::now(), clock::now());
    if (step != 0s)
        for (auto& [queue, work] : lanes_)
            work.runs.on_clock_corrected(step);
}

/// Runs after each event, and at each full second: a longer sleep would miss a step of the clock.
void driver::advance() {
    if (is_closed_)
        return;
    observe_clock();
    // Forget queues that have no entries left, after one turn to record the removal in the history.
    std::erase_if(lanes_, [now = corrected_time()](const auto& each) {
        const lane& work = each.second;
        return work.runs.is_empty() && !work.active &&
               (work.backoff > 0s || !work.runs.needs_turn(now));
    });
    const auto into_second = std::chrono::system_clock::now().time_since_epoch() % 1s;
    timer_.ring_by(clock::now() + std::min<clock::duration>(1s - into_second, manager_.interval()),
                   [this] { advance(); });

    const std::string problem = obstacle();
    if (phase_ == health::service_phase::starting && problem != "starting")
        // Report readiness even if there is a problem, so that an outage does not delay the boot.
        phase_ = health::service_phase::ready;
    const char* const ready = has_reload_failed_ ? "ready, but the last reload failed" : "ready";
    if (manager_)
        manager_.report(phase_, problem.empty() ? ready : printable(problem), false);

    if (stop_deadline_)
        close();
    else if (watch_.is_connected() && alarm_.empty())
        start_turns();
}

// --- the end

void driver::fail(const advice& problem) {
    if (stop_deadline_)
        return;
    log_.error(problem.problem, problem.remedy);
    status_ = problem.code;
    stop();
}

void driver::stop() {
    stop_deadline_ = clock::now() + stop_time_max;
    phase_ = health::service_phase::stopping;
    stop_signals_.stop();
    stop_signals_.release();
    advance();
}

/// Closes the connection and stops the timers, so that the event loop ends. Before the stop
/// deadline, this does nothing while a turn has published runs that are not yet in the history.
void driver::close() {
    const bool is_recording = std::ranges::any_of(lanes_, [](const auto& each) {
        return each.second.active && each.second.active->has_unrecorded_runs();
    });
    if (is_recording && clock::now() < stop_deadline_)
        return;
    if (is_recording && status_ == exit_code::ok) {
        log_.warning("stopping before the broker has confirmed all runs; they may be repeated");
        status_ = exit_code::temporary;
    }
    is_closed_ = true;
    timer_.stop();
    reload_signal_.cancel();
    if (health_)
        health_->stop();
    pool_.close(); // ends the turns that still wait
    log_.line().detach();
}

// --- health

std::string driver::obstacle() const {
    if (stop_deadline_)
        return "stopping";
    if (watch_.is_in_outage())
        return "not connected to the broker";
    if (!alarm_.empty())
        return alarm_;
    bool is_starting = !watch_.is_connected();
    for (const auto& [queue, work] : lanes_) {
        if (!work.problem.empty())
            return work.problem;
        is_starting = is_starting || work.is_starting;
    }
    return is_starting ? "starting" : skipped_entry_;
}

health::response driver::respond(const health::request& request) const {
    const std::string problem = obstacle();
    const std::string_view path = request.endpoint();
    if (path == "/metrics")
        return {200, run_log_.metrics(watch_.is_connected(), problem.empty(), has_reload_failed_)};
    if (path != "/live" && path != "/ready")
        return {404, "not found; use /live, /ready or /metrics\n"};
    if (path == "/ready" && !problem.empty())
        return {503, printable(problem) + "\n"};
    return {200, "ok\n"};
}

} // namespace taskwire::tools::schedule
