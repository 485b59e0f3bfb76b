#include <commands/producer/result_collector.hpp>

#include <commands/producer/results.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/console/progress.hpp>
#include <common/encoding/text.hpp>
#include <common/io/escalate.hpp>
#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>

#include <asio/co_spawn.hpp>

#include <unistd.h>

#include <charconv>
#include <format>
#include <utility>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t unread_size_max = std::size_t{1} << 20U;
constexpr std::size_t unread_count_max = 10'000;
constexpr std::size_t named_task_count_max = 20;

/// The task number in the reply's correlation_id; 0 if that is not a number.
std::uint64_t number_of(const delivery& reply) {
    const auto text = reply.properties().correlation_id.value_or("");
    std::uint64_t number = 0;
    const auto [stop, fault] = std::from_chars(text.begin(), text.end(), number);
    return fault == std::errc{} && stop == text.end() ? number : 0;
}

/// Returns the end of a hint: the `taskwire cancel` command for this run's tasks. The command comes
/// last so that it can be pasted.
std::string describe_cancel(const producer_options& options,
                            const std::set<std::string>& reply_queues) {
    std::string arguments;
    for (const std::string& each : reply_queues)
        arguments += "--reply-to=" + shell_word(each) + " ";
    arguments += options.exchange ? "QUEUE" : shell_operands({options.queue});
    return (options.shared.has_own_url ? " (add your --url): " : ": ") +
           command_without_url("cancel", arguments);
}

} // namespace

result_collector::result_collector(const strand& executor, const producer_options& options,
                                   connection_pool& pool, reporter& log, task_ledger& ledger,
                                   handlers callbacks)
    : strand_(executor),
      options_(options),
      log_(log),
      handlers_(std::move(callbacks)),
      replies_(executor, options, pool, log,
               {[this](const delivery& reply) { on_reply(reply); },
                [this](const advice& cause) { give_up(cause.problem, cause.remedy); },
                handlers_.on_change, std::bind_front(&task_ledger::is_awaited_up_to, &ledger)}),
      ledger_(ledger),
      out_(executor, STDOUT_FILENO),
      timeout_(executor),
      silence_(executor, options, pool, log, ledger, replies_,
               std::bind_front(&result_collector::on_missing, this)),
      rate_(clock::now()) {
    out_.on_taken([this] {
        last_read_at_ = clock::now();
        print();
    });
    out_.on_failure([this](std::error_code cause) {
        ledger_.abandon_results();
        give_up(cause == std::errc::broken_pipe ? "the reader of stdout has gone away"
                                                : "cannot write to stdout: " + cause.message());
    });
    if (log.line().enabled() && ::isatty(STDOUT_FILENO) == 1)
        log.line().share_terminal_with(out_);
}

void result_collector::start() {
    asio::co_spawn(strand_, silence_.run(), escalate);
    if (!options_.wait_timeout)
        return;
    timeout_.expires_after(*options_.wait_timeout);
    timeout_.async_wait([this](std::error_code cancelled) {
        if (!cancelled)
            give_up("--wait-timeout has expired", replies_.describe_outage());
    });
}

void result_collector::on_outcome(task_outcome outcome) {
    if (outcome != task_outcome::confirmed)
        print(); // later results may have waited for this task
    else
        silence_.on_confirmed();
}

/// Reports the awaited tasks as missing or lost. After a loss, the run goes on with the remaining
/// input, and prints the results that were held back behind these tasks.
void result_collector::on_missing(const std::string& likely_cause, bool is_lost) {
    std::vector<std::string> labels;
    ledger_.any_awaited([&](const tracked_task& task) {
        labels.push_back(label_of(task, options_.input));
        return labels.size() == named_task_count_max;
    });
    if (ledger_.awaited_count() > labels.size())
        labels.push_back(std::format("and {} more", ledger_.awaited_count() - labels.size()));
    // The key changes only after a loss. Otherwise, when a batch of tasks was moved to another
    // queue, the warning would be repeated after each of their results.
    if (!is_lost)
        return log_.warning_once(
            std::format("missing {}", lost_count_),
            std::format("missing from '{}': {}; {}; waiting another {} (--wait-grace)",
                        options_.queue, joined(labels, ", "), likely_cause,
                        spell_duration(options_.wait_grace)));
    log_.error(
        std::format("gone from '{}' without a result: {}", options_.queue, joined(labels, ", ")),
        likely_cause);
    lost_count_ += ledger_.awaited_count();
    ledger_.stop_waiting();
    print();
}

void result_collector::on_reply(const delivery& reply) {
    const std::uint64_t number = number_of(reply);
    if (!ledger_.on_reply(number, reply.headers().bytes(), reply.body()))
        return;
    const reply_status status = parse_reply_headers(reply.headers());
    silence_.on_reply(status.error.has_value());
    ++(status.error ? counts_.failed : counts_.done);
    if (status.error)
        log_.error(std::format("{} failed: {}", label_of(ledger_.task(number), options_.input),
                               *status.error));
    if (ledger_.fault()) {
        give_up("cannot write results to a temporary file: " + ledger_.fault().message(),
                "set $TMPDIR to a folder with enough space");
    }
    print();
}

void result_collector::print() {
    settle_printed();
    while (out_.pending() < unread_size_max && unread_.size() < unread_count_max &&
           !out_.is_closed()) {
        const std::optional<task_ledger::result> next = ledger_.next_result();
        if (!next)
            break;
        const reply_status status = parse_reply_headers(table_view::of_validated(next->headers));
        if (options_.print == print_choice::json)
            out_.write(result_line(next->task, status, next->output));
        else
            out_.write(next->output);
        unread_.push_back({next->task.number, out_.queued(), status.error.has_value()});
        settle_printed();
    }
    if (ledger_.is_settled())
        handlers_.on_change();
}

void result_collector::settle_printed() {
    for (; !unread_.empty() && unread_.front().end <= out_.written(); unread_.pop_front())
        if (ledger_.on_printed(unread_.front().number))
            ++(unread_.front().has_failed ? printed_.failed : printed_.done);
}

void result_collector::give_up(const std::string& problem, const std::string& remedy) {
    if (is_waiting_)
        log_.error(problem, remedy);
    stop_waiting();
    handlers_.on_given_up();
}

void result_collector::stop_waiting() {
    is_waiting_ = false;
    timeout_.cancel();
    silence_.stop();
    ledger_.stop_waiting();
    print();
    handlers_.on_change();
}

void result_collector::stop() {
    is_waiting_ = false;
    timeout_.cancel();
    silence_.stop();
    out_.detach();
}

result_counts result_collector::finish() {
    print(); // results that have waited for a task whose outcome was abandoned
    out_.on_taken({});
    out_.finish(std::chrono::milliseconds::zero());
    settle_printed();
    ledger_.abandon_results();
    printed_.missing = ledger_.missing_count();
    if (const std::optional<tracked_task>& first = ledger_.first_missing()) {
        const std::string label = label_of(*first, options_.input);
        std::vector<std::string> notes;
        if (!options_.rejects.empty())
            notes.push_back(options_.rejects + " has these tasks");
        if (printed_.missing > lost_count_)
            notes.emplace_back(
                "tasks that are still in the queue will run anyway, unless you cancel them" +
                describe_cancel(options_, replies_.names()));
        log_.error(printed_.missing == 1 ? std::format("the result of {} is missing", label)
                                         : std::format("{} results are missing, starting with {}",
                                                       printed_.missing, label),
                   joined(notes, "; "));
    }
    return printed_;
}

std::string result_collector::render_progress(std::optional<std::uint64_t> total,
                                              std::size_t width) {
    const auto now = clock::now();
    const std::uint64_t count = counts_.done + counts_.failed;
    rate_.add(count - std::exchange(shown_count_, count), now);
    const std::uint64_t unread_count =
        total > ledger_.added_count() ? total.value_or(0) - ledger_.added_count() : 0;
    return render(result_progress{.done = counts_.done,
                                  .failed = counts_.failed,
                                  .remaining = ledger_.awaited_count() + unread_count,
                                  .rate_per_s = rate_.rate_per_s(now),
                                  .is_connected = replies_.is_connected()},
                  width);
}

} // namespace taskwire::tools::producer
