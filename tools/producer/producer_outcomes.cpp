#include <producer/producer.hpp>

#include <console/progress.hpp>
#include <console/summary.hpp>
#include <units/duration.hpp>
#include <units/number.hpp>
#include <units/size.hpp>

#include <fmt/format.h>

#include <unistd.h>

#include <csignal>

/// Outcomes, signals and the broker's notices; and the end of a run.
namespace taskwire::tools::producer {

namespace {

constexpr std::uint64_t complaints_max = 10;
constexpr std::chrono::seconds plain_interval{5};
constexpr const char* run_again =
    "you can run the command again: nothing is lost, but some tasks may be published twice";

std::string count_of(std::uint64_t number) {
    return number == 1 ? "1 task" : fmt::format("{} tasks", number);
}

bool is_overdue(const publish_outcome& outcome) {
    return outcome.code() == errc::request_timed_out;
}

} // namespace

std::uint64_t producer::track(tracked_task task) {
    if (results_)
        results_->add(task);
    return tracker_.add(std::move(task));
}

/// Settles a task that cannot be sent.
void producer::refuse(std::string_view text, tracked_task task) {
    complain(fmt::format("{}: {}", label_of(task, options_.input), text));
    settle_unsubmitted(std::move(task), task_fate::refused);
    check_errors();
}

void producer::refuse_record(const bad_record& why, tracked_task task) {
    has_bad_lines_ = has_bad_lines_ || why.is_malformed;
    complain(why.problem, why.remedy);
    settle_unsubmitted(std::move(task), task_fate::refused);
    check_errors();
}

void producer::settle_unsubmitted(tracked_task task, task_fate fate) {
    last_line_ = task.line;
    tracker_.settle(track(std::move(task)), fate);
}

void producer::check_errors() {
    if (options_.errors_max && tracker_.counts().errors() >= *options_.errors_max)
        stop();
}

void producer::on_outcome(std::uint64_t key, const publish_outcome& outcome,
                          doubtful_tasks::attempt which) {
    if (is_doubtful(key, outcome))
        return doubtful_.add(client_, {key, outcome, which});
    if (outcome.confirmed() && which != doubtful_tasks::attempt::first)
        watch_.on_queue_back();
    settle(key, outcome.confirmed() ? task_fate::confirmed : explain(key, outcome));
}

/// While a queue is away, the broker returns its tasks or cannot take them.
bool producer::is_doubtful(std::uint64_t key, const publish_outcome& outcome) const {
    using kind = publish_outcome::kind;
    return (outcome.what() == kind::returned || outcome.what() == kind::nacked) &&
           !options_.exchange && tracker_.find(key)->routing_key.empty();
}

void producer::on_found(const doubtful_tasks::task& task, doubtful_tasks::finding found,
                        doubtful_tasks::attempt next) {
    switch (found) {
    case doubtful_tasks::finding::try_again:
        publisher_.publish_again(task.outcome,
                                 [this, key = task.key, next](const publish_outcome& outcome) {
                                     on_outcome(key, outcome, next);
                                 });
        return changed_.now();
    case doubtful_tasks::finding::was_meant:
        return settle(task.key, explain(task.key, task.outcome));
    case doubtful_tasks::finding::unknown:
        return settle(task.key, task_fate::unknown);
    }
}

void producer::settle(std::uint64_t key, task_fate fate) {
    tracker_.settle(key, fate);
    check_errors();
    changed_.now();
}

task_fate producer::explain(std::uint64_t key, const publish_outcome& outcome) {
    using kind = publish_outcome::kind;
    const tracked_task& task = *tracker_.find(key);
    const std::string who = label_of(task, options_.input);
    switch (outcome.what()) {
    case kind::confirmed:
        return task_fate::confirmed;
    case kind::returned:
        if (options_.exchange)
            complain(fmt::format(
                "{}: exchange '{}' routes key '{}' to no queue ({})", who, *options_.exchange,
                is_jsonl() ? task.routing_key : options_.routing_key, outcome.text()));
        else
            complain(fmt::format("{}: there is no queue '{}' ({})", who,
                                 task.routing_key.empty() ? options_.queue : task.routing_key,
                                 outcome.text()));
        return task_fate::returned;
    case kind::nacked:
        complain(fmt::format(
            "{}: the broker nacked it; the queue may be full, or its node may be down", who));
        return task_fate::nacked;
    case kind::unknown:
    case kind::refused:
        break;
    }
    if (is_overdue(outcome)) {
        on_overdue();
        complain(fmt::format("{}: not confirmed within {}", who,
                             spell_duration(options_.confirm_timeout)));
        return task_fate::unknown;
    }
    if (outcome.what() == kind::refused && refused_size(outcome.text())) {
        const advice what = advise(outcome.code(), outcome.text(), context_);
        complain(fmt::format("{}: {}", who, what.problem), what.remedy);
        return task_fate::refused;
    }
    if (is_message_refused(outcome) || outcome.code() == errc::window_full) {
        const std::string header = !is_jsonl() && outcome.code() == errc::header_exceeds_frame_max
                                       ? messages_.describe_largest_header()
                                       : std::string{};
        complain(fmt::format("{}: {}", who, header.empty() ? outcome.text() : header));
        return task_fate::refused;
    }
    if (link_ == link_state::needed)
        on_lost(advise(outcome.code(), outcome.text(), context_));
    return task_fate::unknown;
}

/// A task that was given up still fills the publisher's window; ready() tells when there is room.
void producer::on_overdue() {
    if (!std::exchange(overdue_, true))
        publisher_.ready([this](std::error_code) {
            overdue_ = false;
            changed_.now();
        });
}

/// Reports the first of many outcomes that have the same cause.
void producer::on_lost(advice why) {
    if (link_ != link_state::needed)
        return;
    link_ = link_state::lost;
    why.problem += fmt::format("; {} unconfirmed", count_of(tracker_.outstanding()));
    // Another run helps only against these two; any other fault decides the exit status.
    if (why.code == exit_code::unavailable || why.code == exit_code::temporary)
        why.remedy = run_again;
    else
        fault_ = why.code;
    says_.error(why.problem, why.remedy);
    stop();
}

/// In input order.
void producer::on_settled(const tracked_task& task, task_fate fate) {
    const bool is_confirmed = fate == task_fate::confirmed;
    if (results_) // it settles the task in the --rejects file
        return results_->on_published(task, is_confirmed);
    if (is_confirmed && output_)
        output_->write(print_line(options_.print, task));
    rejects_.settle(task, is_confirmed);
}

void producer::on_closed(const close_reason& why) {
    watch_.on_ended();
    if (link_ != link_state::needed)
        return;
    link_ = link_state::lost;
    const advice what = advise(why, context_);
    if (!started_) {
        fail(what);
    } else if (input_ != input_state::finished || tracker_.outstanding() > 0) {
        says_.error(
            fmt::format("{}; {} unconfirmed", what.problem, count_of(tracker_.outstanding())),
            run_again);
    }
    stop();
}

void producer::on_blocked(bool blocked, std::string_view reason) {
    blocked_ = blocked;
    says_.warning(describe_blocked(blocked, reason));
    changed_.now();
}

/// Tasks matter more than their ids: publishing goes on without a reader of stdout.
void producer::on_stdout_failure(std::error_code fault) {
    if (fault != std::errc::broken_pipe)
        return on_output_failure("stdout", fault.message());
    says_.warning("the reader of stdout has gone away; publishing continues");
    changed_.now();
}

void producer::on_output_failure(const char* what, const std::string& why,
                                 const std::string& remedy) {
    output_failed_ = true;
    says_.error(fmt::format("cannot write to {}: {}", what, why), remedy);
    changed_.now();
}

void producer::complain(const std::string& text, const std::string& remedy) {
    ++complaints_;
    if (complaints_ <= complaints_max || says_.verbosity() >= 1)
        says_.error(text, remedy);
    else if (complaints_ == complaints_max + 1)
        says_.error("… more tasks were not confirmed; -v lists them all");
}

void producer::fail(const advice& what) {
    fault_ = what.code;
    says_.error(what.problem, what.remedy);
}

void producer::on_signal(int number) {
    if (signals_.count() > 1 || !started_) {
        second_signal_ = signals_.count() > 1 ? number : 0;
        stop();
        io_.stop();
        return;
    }
    if (tracker_.outstanding() > 0)
        says_.info(fmt::format("waiting for {} to be confirmed; a second signal exits immediately",
                               count_of(tracker_.outstanding())));
    if (results_)
        results_->stop_waiting();
    stop();
}

/// Stops reading; outstanding tasks can still be confirmed.
void producer::stop() {
    if (input_ == input_state::reading)
        input_ = input_state::stopped;
    if (stdin_)
        stdin_->cancel();
    changed_.now();
}

void producer::show_progress() {
    progress_.start({options_.shared.progress == progress_choice::plain, plain_interval},
                    [this](std::size_t width) {
                        if (results_)
                            return results_->is_waiting() ? results_->render_progress(total_, width)
                                                          : "";
                        return link_ == link_state::released ? "" : render_progress(width);
                    });
}

std::string producer::render_progress(std::size_t width) {
    const auto now = clock::now();
    const auto done = tracker_.counts().settled();
    if (!rate_)
        rate_.emplace(now);
    rate_->add(done - std::exchange(shown_, done), now);
    const producer_progress progress{
        .done = done,
        .total = total_,
        .rate_per_s = rate_->rate_per_s(now),
        .unconfirmed = tracker_.outstanding(),
        .is_connected = watch_.is_connected(),
    };
    return says_.line().enabled() || done > 0 ? render(progress, width) : "";
}

std::string producer::describe_unread() const {
    if (total_ && options_.input != input_kind::standard_input)
        return fmt::format("stopped; {} not sent", count_of(*total_ - last_line_));
    const std::uint64_t complete = last_line_ - (is_line_cut_ ? 1 : 0);
    if (const std::uint64_t unsent = tracker_.counts().unsent; unsent > 0)
        return fmt::format("stopped; {} that had been read can be found in {}; the input after "
                           "line {} was not read",
                           count_of(unsent), options_.rejects, complete);
    return complete > 0 ? fmt::format("stopped after line {}; the rest was not sent", complete)
                        : "stopped before the first line; nothing was sent";
}

/// True if what the file of --rejects held before may still be to come, through a pipe, or if there
/// is nothing to put in its place.
bool producer::needs_old_rejects() const {
    const bool is_all_read = input_ == input_state::finished || is_stdin_read_;
    return !is_all_read && (stdin_ || tracker_.counts().settled() == 0);
}

void producer::finish_outputs() {
    const char* const nobody = "it is not being read, so the remaining output is lost";
    if (output_) {
        output_->finish(std::chrono::milliseconds::zero());
        if (output_->pending() > 0)
            on_output_failure("stdout", nobody);
    }
    rejects_.finish(needs_old_rejects());
    if (rejects_.pending() > 0)
        on_output_failure("the --rejects file", nobody);
    if (rejects_.lost() > 0)
        says_.error(fmt::format("{} that were not confirmed are not in {}",
                                count_of(rejects_.lost()), options_.rejects));
}

int producer::finish() {
    signals_.release();
    tracker_.abandon();
    const result_counts results = results_ ? results_->finish() : result_counts{};
    finish_outputs();
    const task_counts& counts = tracker_.counts();
    const bool is_complete = input_ == input_state::finished;
    const int status = exit_status({.counts = counts,
                                    .input_finished = is_complete,
                                    .output_failed = output_failed_,
                                    .second_signal = second_signal_,
                                    .fault = fault_,
                                    .has_bad_lines = has_bad_lines_,
                                    .results = results});
    says_.line().erase();
    if (!started_)
        return status;
    if (!is_complete)
        says_.info(describe_unread());
    const auto time_until = [start = *started_](clock::time_point end) {
        return std::chrono::duration_cast<std::chrono::milliseconds>(end - start);
    };
    says_.plain(render(producer_summary{.confirmed = counts.confirmed,
                                        .returned = counts.returned,
                                        .nacked = counts.nacked,
                                        .unknown = counts.unknown,
                                        .refused = counts.refused,
                                        .unsent = counts.unsent,
                                        .body_bytes = counts.confirmed_bytes,
                                        .elapsed = time_until(released_.value_or(clock::now()))}),
                status != 0);
    if (results_)
        says_.plain(render(results, time_until(clock::now())), status != 0);
    return status;
}

} // namespace taskwire::tools::producer
