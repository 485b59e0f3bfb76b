#include <commands/wait/wait.hpp>

#include <common/cli/suggested_command.hpp>
#include <common/cli/takes.hpp>
#include <queues/admin/session.hpp>
#include <queues/stats/completion.hpp>
#include <queues/stats/hidden_tasks.hpp>
#include <queues/stats/status_text.hpp>

#include <asio/steady_timer.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <map>

namespace taskwire::tools::admin {

namespace {

constexpr std::chrono::milliseconds sample_pause{250};
/// A stall is reported only after this time, because a worker may be starting along with this
/// command.
constexpr std::chrono::seconds stall_time_min{3};

struct wait_options {
    shared_options shared;
    stats::reader_options reader = {.retries = {}, .follows_workers = true};
    std::optional<std::chrono::milliseconds> timeout;
};

command_table table_of(wait_options& out) {
    command_help help{
        .summary = "wait until queues have no work left",
        .usage = {"[OPTIONS] QUEUE..."},
        .examples = {{"taskwire wait mails", "until all tasks have finished"},
                     {"taskwire wait resize upload && publish", "all stages of a pipeline"},
                     {"taskwire wait --timeout 1h mails", "give up after an hour"}},
        .description = {"This returns when no task of the queues is ready, running, delayed or "
                        "waiting for a retry. A task that moves from one of them to another is not "
                        "missed. Start it after your producers have finished.",
                        "If a consumer does not answer the roll call, or the broker becomes "
                        "unreachable, it cannot know. It then says so, and keeps waiting.",
                        "If a worker has ended before this command starts, repeat its "
                        "--failed-queue. From RabbitMQ 4.3 on, a quorum queue can hold back tasks "
                        "that only --api-url reveals."},
        .common_options = {"--timeout", "--url", "--api-url"},
        .statuses =
            with_usual_statuses({{"0", "The work is done."},
                                 {"1", "The work is done, but a failed queue is not empty."},
                                 {"75", "--timeout has passed."}})};
    command_table table = make_table(
        "wait", std::move(help),
        with_reader_options(
            {{"--timeout", takes::time(out.timeout, parse_positive_duration), "Give up after TIME",
              "Only the command line sets this option, because the worker has one of the same "
              "name."}},
            out.reader),
        out.shared);
    management::add_api_option(table, out.reader.api_url);
    table.typed_only = {"--timeout"};
    return table;
}

/// Returns a line such as "7 ready, 2 running, 0 waiting, 1 failed; mails is paused".
std::string describe_progress(const std::vector<stats::queue_status>& queues) {
    const auto total = [&queues](auto count_in) {
        stats::count sum = 0;
        for (const stats::queue_status& each : queues) {
            const stats::count part = std::invoke(count_in, each);
            sum = sum && part ? stats::count(*sum + *part) : std::nullopt;
        }
        return stats::spell_count(sum);
    };
    std::string result = std::format(
        "{} ready, {} running, {} waiting, {} failed", total(&stats::queue_status::ready),
        total([](const auto& each) { return each.total(&worker_report::running); }),
        total(&stats::queue_status::waiting), total(&stats::queue_status::failed));
    for (const stats::queue_status& each : queues)
        if (each.is_paused == true)
            result += std::format("; {} is paused", each.queue);
        else if (each.ready > 0U && each.total(&worker_report::slots) == 0U)
            result += std::format("; {} has no worker", each.queue);
        else if (each.held_back > 0)
            result += std::format("; {} has {} held back", each.queue, each.held_back);
        else if (each.may_have_lost_lease())
            result += std::format("; {} may have a task in a lease", each.queue);
    return result;
}

/// *Lifetimes*: the session and the options are borrowed.
class waiter {
  public:
    waiter(session& session, const wait_options& options, std::vector<std::string> names)
        : session_(session),
          options_(options),
          names_(std::move(names)),
          reader_(session.pool(), options.reader),
          next_sample_(session.executor()),
          deadline_(session.executor()) {}

    asio::awaitable<int> wait() {
        start_deadline();
        while (!is_stopped_) {
            co_await sample();
            if (std::ranges::any_of(queues_, &stats::queue_status::is_missing_or_forbidden))
                co_return session_.report_problems(queues_);
            if (completion_.is_done())
                co_return report_end();
            if (!is_stopped_)
                co_await next_sample_.wait_for(sample_pause);
        }
        const std::string silence =
            reader_.api() ? "the broker or its management API has not answered yet" : "";
        const advice timeout{"--timeout has passed, so the outcome is unknown",
                             queues_.empty() ? silence : "last seen: " + describe_progress(queues_),
                             exit_code::temporary};
        co_return session_.fail(timeout);
    }

    void stop() {
        is_stopped_ = true;
        deadline_.cancel();
        next_sample_.now();
        reader_.close();
        session_.log().line().erase();
    }

  private:
    void start_deadline() {
        if (!options_.timeout)
            return;
        deadline_.expires_after(*options_.timeout);
        deadline_.async_wait([this](std::error_code cancelled) {
            if (!cancelled)
                stop();
        });
    }

    asio::awaitable<void> sample() {
        try {
            auto found = co_await reader_.read(names_, completion_.next_rigor());
            if (is_stopped_)
                co_return;
            queues_ = std::move(found);
            completion_.add(queues_);
            await_hidden_tasks();
            show();
        } catch (const management::api_error& fault) {
            if (!tolerates(fault.reason()))
                throw;
        } catch (const error& fault) {
            for (auto& each : hidden_)
                each.second.on_outage(std::chrono::steady_clock::now());
            if (!tolerates(advise(fault, session_.context({}))))
                throw;
        }
    }

    /// Returns true if the command should keep waiting after this error. An error before the first
    /// sample probably means a wrong setting, and ends the command.
    bool tolerates(const advice& outage) {
        completion_.reset();
        if (!is_stopped_ && !queues_.empty())
            session_.log().warning_once(outage.problem + "; still waiting");
        return is_stopped_ || !queues_.empty();
    }

    void await_hidden_tasks() {
        for (const stats::queue_status& each : queues_) {
            hidden_[each.queue].add(each, std::chrono::steady_clock::now());
            if (hidden_[each.queue].size() == 0 || !completion_.is_empty())
                continue;
            completion_.reset();
            session_.log().warning_once(std::format(
                "tasks came due, but did not return to '{}'; if it was full or unavailable, the "
                "broker tries again within three minutes; still waiting",
                each.queue));
        }
    }

    void report_stall(const stats::queue_status& queue) {
        const std::string reason = stats::why_stalled(queue);
        const auto now = redrawn_line::clock::now();
        if (reason.empty())
            stalled_since_.erase(queue.queue);
        else if (now >= stalled_since_.try_emplace(queue.queue, now).first->second + stall_time_min)
            session_.log().warning_once(reason);
    }

    void show() {
        reporter& log = session_.log();
        for (const stats::queue_status& each : queues_) {
            report_stall(each);
            if (const std::string reason = stats::why_uncertain(each);
                !reason.empty() && !each.is_missing_or_forbidden())
                log.warning_once(std::format("cannot know whether '{}' is done: {}; still waiting",
                                             each.queue, reason));
        }
        std::string line = describe_progress(queues_);
        cut_to_width(line, examine_terminal(STDERR_FILENO, options_.shared.color).width - 1);
        log.line().update(line, redrawn_line::clock::now());
    }

    int report_end() {
        session_.report_unchecked(queues_);
        exit_code result = exit_code::ok;
        for (const stats::queue_status& each : queues_) {
            for (const auto& [name, count] : each.failed_queues) {
                if (count == 0)
                    continue;
                const std::string option = name == failed_queue_of(each.queue)
                                               ? ""
                                               : "--failed-queue=" + shell_word(name) + " ";
                session_.log().error(
                    std::format("'{}' holds {}", name, stats::count_of(count, "failed task")),
                    "see: " + suggested_command("failed", option + shell_operands({each.queue})));
                result = exit_code::failed_tasks;
            }
        }
        return to_int(result);
    }

    session& session_;
    const wait_options& options_;
    std::vector<std::string> names_;
    stats::status_reader reader_;
    std::vector<stats::queue_status> queues_;                              // the last sample
    std::map<std::string, redrawn_line::clock::time_point> stalled_since_; // by queue
    stats::completion completion_;
    std::map<std::string, stats::hidden_tasks> hidden_; // by queue
    wake_up next_sample_;
    asio::steady_timer deadline_;
    bool is_stopped_ = false;
};

} // namespace

int run_wait(const invocation& call) {
    wait_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, true);
    if (!queues)
        return to_int(exit_code::ok);
    session session(call, options.shared);
    std::vector<std::string> distinct;
    for (const std::string& each : *queues)
        if (std::ranges::count(distinct, each) == 0)
            distinct.push_back(each);
    waiter watch(session, options, distinct);
    return session.run(watch.wait(), [&] { watch.stop(); });
}

command_table wait_table() {
    static wait_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin
