#include <commands/top/top.hpp>

#include <commands/top/top_view.hpp>
#include <common/cli/takes.hpp>
#include <common/console/full_screen.hpp>
#include <common/io/end_signals.hpp>
#include <common/units/time_point.hpp>
#include <queues/admin/session.hpp>

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <ctime>
#include <map>

namespace taskwire::tools::admin {

namespace {

struct top_options {
    shared_options shared;
    stats::reader_options reader;
    std::chrono::milliseconds interval{1'000};
    std::optional<std::uint64_t> sample_count;
};

command_table table_of(top_options& out) {
    command_help help{
        .summary = "watch queues and their workers, live",
        .usage = {"[OPTIONS] [QUEUE...]"},
        .examples = {{"taskwire top mails thumbs", "q quits"},
                     {"taskwire top -d 5s mails", "update every five seconds"},
                     {"taskwire top -d 1m mails >>mails.log", "log one line per minute"}},
        .description = {"This shows what taskwire status does, together with the rates at which "
                        "tasks arrive and finish, charts, the estimated time until each queue is "
                        "empty, and the running tasks. If stdout is not a terminal, it prints one "
                        "line per queue at each update. It keeps running if the broker restarts.",
                        "With --api-url and no QUEUE, it shows all queues."},
        .common_options = {"--interval", "--count", "--url", "--api-url"},
        .statuses = with_usual_statuses({{"0", "It was stopped, or --count was reached."}})};
    command_table table =
        make_table("top", std::move(help),
                   with_reader_options(
                       {{"-d,--interval", takes::time(out.interval, parse_positive_duration),
                         "Time between updates"},
                        {"-n,--count", takes::number(out.sample_count), "Exit after N updates"}},
                       out.reader),
                   out.shared);
    management::add_api_option(table, out.reader.api_url);
    return table;
}

/// *Lifetimes*: the session and the options are borrowed.
class live_view {
  public:
    live_view(session& session, const top_options& options, std::vector<std::string> queues)
        : session_(session),
          options_(options),
          queues_(std::move(queues)),
          reader_(session.pool(), options.reader),
          signals_(session.executor()),
          next_sample_(session.executor()) {
        state_.broker = session.context({}).hosts;
    }

    /// Samples and shows the queues until the command ends. An error in the first sample probably
    /// means a wrong setting, and ends the command. Later errors are shown as an outage.
    asio::awaitable<int> watch() {
        auto due_at = std::chrono::steady_clock::now();
        state_.queues = co_await reader_.read(queues_);
        if (!queues_.empty() &&
            std::ranges::all_of(state_.queues, &stats::queue_status::is_missing_or_forbidden))
            co_return session_.report_problems(state_.queues);
        open();
        for (std::uint64_t count = 1; !is_stopped_; ++count) {
            if (!show())
                co_return exit_by_signal(SIGPIPE);
            if (count == options_.sample_count)
                break;
            due_at = std::max(due_at + options_.interval, std::chrono::steady_clock::now());
            co_await next_sample_.wait_until(due_at);
            if (!is_stopped_)
                co_await sample();
        }
        co_return to_int(exit_code::ok);
    }

    void stop() {
        is_stopped_ = true;
        signals_.stop();
        next_sample_.now();
        reader_.close();
        if (screen_)
            screen_->close();
    }

  private:
    void open() {
        signals_.start([this](int /*number*/) { stop(); });
        const terminal out = examine_terminal(STDOUT_FILENO, options_.shared.color);
        if (!out.can_redraw)
            return;
        screen_.emplace(
            session_.executor(),
            [this, has_color = out.color](std::size_t width, std::size_t height) {
                return stats::render_screen(state_, {width, height}, has_color);
            },
            [this](char key) {
                if (key == 'q' || key == 'Q')
                    stop();
            });
    }

    asio::awaitable<void> sample() {
        try {
            state_.queues = co_await reader_.read(queues_);
            state_.outage.clear();
            co_return;
        } catch (const management::api_error& fault) {
            state_.outage = fault.what();
        } catch (const error& fault) {
            state_.outage = advise(fault, session_.context({})).problem;
        }
        for (stats::queue_status& each : state_.queues)
            each = {.queue = each.queue, .state = stats::queue_state::unavailable};
    }

    /// Returns false if the reader of stdout has gone.
    bool show() {
        state_.time = format_local_time(std::time(nullptr), "%T");
        std::map<std::string, stats::trend> before = std::exchange(trends_, {});
        state_.trends.clear();
        for (const stats::queue_status& each : state_.queues) {
            stats::trend& next = state_.trends.emplace_back(before[each.queue]);
            next.add(each, std::chrono::steady_clock::now());
            trends_[each.queue] = next;
        }
        if (screen_)
            screen_->redraw();
        return screen_ || print(stats::render_plain(state_));
    }

    session& session_;
    const top_options& options_;
    std::vector<std::string> queues_;
    stats::status_reader reader_;
    stats::top_state state_;
    /// Keyed by queue name, because the management API can list different queues in each sample.
    std::map<std::string, stats::trend> trends_;
    end_signals signals_;
    wake_up next_sample_;
    std::optional<full_screen> screen_;
    bool is_stopped_ = false;
};

} // namespace

int run_top(const invocation& call) {
    top_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 0, true);
    if (!queues)
        return to_int(exit_code::ok);
    require_queue_or_api(*queues, options.reader);
    session session(call, options.shared);
    live_view view(session, options, *queues);
    return session.run(view.watch(), [&] { view.stop(); });
}

command_table top_table() {
    static top_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin
