#include <commands/schedule/status.hpp>

#include <commands/schedule/turn.hpp>
#include <common/console/text_table.hpp>
#include <queues/broker/connection_pool.hpp>

#include <taskwire/printable.hpp>

#include <nlohmann/json.hpp>

#include <cstdio>
#include <format>
#include <set>

namespace taskwire::tools::schedule {

namespace {

/// The time limit for reading one queue. The timeouts inside a turn are shorter.
constexpr std::chrono::seconds read_time_max{60};

struct entry_status {
    std::string_view state = "unknown";
    std::optional<instant> last_run = {};
    std::optional<instant> next_run = {}; // in the past while a run is due
};

entry_status status_of(const entry& source, history& queue_history, instant now,
                       std::chrono::milliseconds grace) {
    const entry_history past(queue_history, source, now);
    entry_status result{"unscheduled", past.last_run()};
    const instant next = source.when.next(past.is_scheduled() ? past.end().value_or(now) : now);
    if (next != instant::max())
        result.next_run = next;
    if (past.is_scheduled())
        result.state = next < now && now - next > grace ? "overdue" : "ok";
    return result;
}

std::string status_json(const entry& source, const entry_status& status) {
    using json = nlohmann::ordered_json;
    const auto time = [](std::optional<instant> run) {
        return run ? json(format_utc(*run)) : json();
    };
    const json object{{"name", source.name.empty() ? json() : json(source.name)},
                      {"line", source.line == 0 ? json() : json(source.line)},
                      {"when", source.when_text},
                      {"queue", source.queue},
                      {"last_run", time(status.last_run)},
                      {"next_run", time(status.next_run)},
                      {"state", status.state}};
    return object.dump(-1, ' ', true, json::error_handler_t::replace);
}

text_row status_row(const entry& source, const entry_status& status) {
    const auto time = [](std::optional<instant> run) { return run ? format_utc(*run) : "-"; };
    const std::string place = source.line == 0 ? "-" : std::format("line {}", source.line);
    return {printable(source.name.empty() ? place : source.name),
            source.when_text,
            printable(source.queue),
            time(status.last_run),
            time(status.next_run),
            std::string(status.state)};
}

/// Implements --status. Only the active consumer of a state queue can read the history, so the
/// check takes a turn for each queue, as a scheduler does.
class status_check {
  public:
    status_check(admin::session& session, const schedule_options& options)
        : session_(session),
          options_(options),
          pool_(session.pool()),
          deadline_(session.executor()) {}

    asio::awaitable<void> read();
    exit_code print();

  private:
    asio::awaitable<void> read_queue(std::string queue);
    void fail(const advice& reason);
    void give_up(const std::string& problem);

    admin::session& session_;
    const schedule_options& options_;
    connection_pool& pool_;
    publisher publisher_;
    asio::steady_timer deadline_;
    std::optional<std::chrono::seconds> clock_offset_;
    std::map<std::string, entry_status> statuses_; // by entry::key
    exit_code status_ = exit_code::ok;
    bool has_given_up_ = false;
};

asio::awaitable<void> status_check::read() {
    pool_.on_blocked(purpose::main, [this](bool, std::string_view reason) {
        give_up(std::format("the broker has paused publishers: {}", reason));
    });
    std::set<std::string> queues;
    for (const entry& each : options_.table.entries)
        queues.insert(each.queue);
    try {
        co_await pool_.open_main();
        for (const std::string& queue : queues)
            if (!has_given_up_ && !pool_.main().reason())
                co_await read_queue(queue);
    } catch (const error& fault) {
        fail(advise(fault, session_.context({})));
    }
    deadline_.cancel();
}

asio::awaitable<void> status_check::read_queue(std::string queue) {
    deadline_.expires_after(read_time_max);
    deadline_.async_wait([this, queue](std::error_code cancelled) {
        if (!cancelled)
            give_up(std::format("the broker does not answer for queue '{}'", queue));
    });
    turn reader(pool_.main(), publisher_, queue);
    try {
        history queue_history;
        if (co_await reader.find_state_queue()) {
            queue_history = co_await reader.acquire(turn_wait_max);
            if (!clock_offset_) {
                const std::optional<clock_reading> reading = co_await reader.read_clock();
                clock_offset_ = reading ? clock_offset(*reading, {}) : std::chrono::seconds{};
            }
            // Store the history again instead of requeueing it, because a requeue would count
            // towards a delivery limit.
            co_await reader.release(queue_history);
        }
        const instant now = current_time() + clock_offset_.value_or(std::chrono::seconds{});
        for (const entry& each : options_.table.entries)
            if (each.queue == queue)
                statuses_[each.key] = status_of(each, queue_history, now, options_.grace);
    } catch (const advice_error& failed) {
        fail(failed.reason());
    } catch (const error& fault) {
        fail(advise(fault, session_.context(reader.state_queue())));
    }
    co_await reader.close();
}

void status_check::fail(const advice& reason) {
    if (has_given_up_)
        return;
    session_.fail(reason);
    status_ = std::max(status_, reason.code);
}

void status_check::give_up(const std::string& problem) {
    fail({problem, "check the broker; the schedulers are held up, too", exit_code::temporary});
    has_given_up_ = true;
    pool_.close();
}

exit_code status_check::print() {
    std::vector<text_row> rows{{"ENTRY", "WHEN", "QUEUE", "LAST RUN", "NEXT RUN", "STATE"}};
    std::vector<std::string> objects;
    for (const entry& each : options_.table.entries) {
        const entry_status& status = statuses_[each.key];
        rows.push_back(status_row(each, status));
        objects.push_back(status_json(each, status));
        if (status.state != "ok")
            status_ = std::max(status_, exit_code::failed_tasks);
    }
    const std::string text =
        join_lines(options_.prints_json ? objects : align_rows(rows, "<<<<<<"));
    std::fputs(text.c_str(), stdout);
    return status_;
}

} // namespace

int print_status(admin::session& session, const schedule_options& options) {
    status_check check(session, options);
    session.run(check.read()); // print() returns the exit status
    return to_int(check.print());
}

} // namespace taskwire::tools::schedule
