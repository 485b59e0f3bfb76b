#include <commands/producer/run_report.hpp>

#include <common/console/progress.hpp>
#include <common/console/summary.hpp>

#include <format>
#include <utility>

namespace taskwire::tools::producer {

namespace {

constexpr std::uint64_t task_error_count_max = 10;
constexpr const char* run_again =
    "you can run the command again: nothing is lost, but some tasks may be published twice";

std::string count_of(std::uint64_t number) {
    return number == 1 ? "1 task" : std::format("{} tasks", number);
}

} // namespace

void run_report::on_started(std::optional<std::uint64_t> total) {
    started_at_ = clock::now();
    total_ = total;
}

void run_report::on_refused(const bad_record& cause) {
    end_.has_bad_lines = end_.has_bad_lines || cause.is_malformed;
    print_task_error(cause.problem, cause.remedy);
}

void run_report::on_returned(const tracked_task& task, std::string_view broker_text) {
    const bool has_own_key = options_.reading.format == input_format::jsonl;
    if (options_.exchange)
        on_unconfirmed(
            task, std::format("exchange '{}' routes key '{}' to no queue ({})", *options_.exchange,
                              has_own_key ? task.routing_key : options_.routing_key, broker_text));
    else
        on_unconfirmed(task,
                       std::format("there is no queue '{}' ({})",
                                   task.routing_key.empty() ? options_.queue : task.routing_key,
                                   broker_text));
}

/// The broker nacks a task if any of its queues refuses it, and the others keep their copies.
void run_report::on_nacked(const tracked_task& task) {
    const task_properties& properties = options_.properties;
    if (options_.exchange || !properties.cc.empty() || !properties.bcc.empty())
        on_unconfirmed(
            task, "the broker nacked it; one of its queues may be full, or on a node that is down; "
                  "other queues may have the task, so publishing it again can duplicate it");
    else
        on_unconfirmed(task,
                       "the broker nacked it; the queue may be full, or its node may be down");
}

void run_report::on_unconfirmed(const tracked_task& task, std::string_view cause,
                                std::string_view remedy) {
    print_task_error(std::format("{}: {}", label_of(task, options_.input), cause), remedy);
}

void run_report::print_task_error(std::string_view problem, std::string_view remedy) {
    ++task_error_count_;
    if (task_error_count_ <= task_error_count_max || log_.verbosity() >= 1)
        log_.error(problem, remedy);
    else if (task_error_count_ == task_error_count_max + 1)
        log_.error("… more tasks were not confirmed; -v lists them all");
}

void run_report::fail(const advice& cause) {
    end_.fault = cause.code;
    log_.error(cause.problem, cause.remedy);
}

void run_report::on_interrupted(advice cause, bool is_fatal) {
    cause.problem += std::format("; {} unconfirmed", count_of(ledger_.outstanding()));
    if (is_fatal)
        fail(cause);
    else
        log_.error(cause.problem, options_.rejects.empty() ? run_again : "");
}

void run_report::on_output_failure(std::string_view output, std::string_view cause,
                                   std::string_view remedy) {
    end_.output_failed = true;
    log_.error(std::format("cannot write to {}: {}", output, cause), remedy);
}

void run_report::on_rejects_failure(std::string_view cause, std::string_view remedy) {
    has_rejects_failed_ = true;
    on_output_failure("the --rejects file", cause, remedy);
}

void run_report::on_lost_rejects(std::uint64_t count) {
    log_.error(
        std::format("{} that were not confirmed are not in {}", count_of(count), options_.rejects));
}

void run_report::on_first_signal() {
    if (ledger_.outstanding() > 0)
        log_.info(std::format("waiting for {} to be confirmed; a second signal exits immediately",
                              count_of(ledger_.outstanding())));
}

std::string run_report::render_progress(bool is_connected, std::size_t width) {
    const auto now = clock::now();
    const auto done = ledger_.counts().settled();
    if (!rate_)
        rate_.emplace(now);
    rate_->add(done - std::exchange(shown_, done), now);
    const producer_progress progress{
        .done = done,
        .total = total_,
        .rate_per_s = rate_->rate_per_s(now),
        .unconfirmed = ledger_.outstanding(),
        .is_connected = is_connected,
    };
    return log_.line().enabled() || done > 0 ? render(progress, width) : "";
}

std::string run_report::describe_unread(std::uint64_t last_line) const {
    if (total_ && options_.input != input_kind::standard_input)
        return std::format("stopped; {} not sent", count_of(*total_ - last_line));
    return last_line > 0 ? std::format("stopped after line {}; the rest was not sent", last_line)
                         : "stopped before the first line; nothing was sent";
}

/// After an early stop, reports whether the --rejects file holds all of the unpublished input. If
/// some input is missing from the file, the user gets a warning, because publishing the file would
/// not finish the job.
void run_report::report_saved_rest(const input_loop& input, bool is_fed_again) {
    const std::string& file = options_.rejects;
    const std::uint64_t unsent = ledger_.counts().unsent;
    const std::uint64_t last_line = input.last_kept_line();
    if (has_rejects_failed_)
        log_.important_warning(std::format(
            "stopped; saving has failed, so the rest of the input is missing from {}", file));
    else if (input.is_all_read() && unsent > 0)
        log_.info(std::format("stopped; {} not sent, and saved in {}", count_of(unsent), file));
    else if (input.is_all_read())
        log_.info("stopped at the end of the input");
    else if (last_line == 0)
        log_.important_warning(
            std::format("stopped before the first task; none of the input was added to {}", file));
    else if (is_fed_again)
        log_.important_warning("stopped; all unpublished lines remain in " + file);
    else if (options_.input != input_kind::standard_input)
        log_.important_warning(
            std::format("{}, and missing from {}", describe_unread(last_line), file));
    else
        log_.important_warning(std::format("stopped; the unpublished lines up to line {} are saved "
                                           "in {}; any later ones are missing from it",
                                           last_line, file));
}

int run_report::finish(const input_loop& input, const result_counts& results, bool is_fed_again) {
    const task_counts& counts = ledger_.counts();
    end_.counts = counts;
    end_.input_finished = input.is_finished();
    end_.results = results;
    const int status = exit_status(end_);
    log_.line().erase();
    if (!input.is_finished() && !options_.rejects.empty())
        report_saved_rest(input, is_fed_again);
    else if (!input.is_finished() && started_at_)
        log_.info(describe_unread(input.last_line()));
    if (!started_at_)
        return status;
    if (repeated_count_ > 0)
        log_.warning(std::format("{} had to be published again, and may run twice",
                                 count_of(repeated_count_)));
    if (const std::uint64_t late = ledger_.confirmed_by_reply_count(); late > 0)
        log_.warning(std::format("{} had no confirm in time, but ran and returned a result",
                                 count_of(late)));
    const auto time_until = [start = *started_at_](clock::time_point end) {
        return std::chrono::duration_cast<std::chrono::milliseconds>(end - start);
    };
    log_.plain(
        render(producer_summary{.confirmed = counts.confirmed,
                                .returned = counts.returned,
                                .nacked = counts.nacked,
                                .unknown = counts.unknown,
                                .refused = counts.refused,
                                .unsent = counts.unsent,
                                .body_bytes = counts.confirmed_bytes,
                                .elapsed = time_until(published_at_.value_or(clock::now()))}),
        status != 0);
    if (options_.waits)
        log_.plain(render(results, time_until(clock::now())), status != 0);
    return status;
}

} // namespace taskwire::tools::producer
