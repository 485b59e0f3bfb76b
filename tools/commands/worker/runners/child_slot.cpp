#include <commands/worker/runners/child_slot.hpp>

#include <commands/worker/runners/child_protocol.hpp>
#include <commands/worker/runners/task_command.hpp>
#include <commands/worker/runners/task_environment.hpp>
#include <commands/worker/runners/verdict.hpp>
#include <common/process/descendants.hpp>
#include <common/process/environment.hpp>
#include <common/process/error_line.hpp>
#include <common/process/session_probe.hpp>
#include <common/units/duration.hpp>
#include <common/units/size.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <format>
#include <utility>
#include <variant>

namespace taskwire::tools::worker {

using scheduling::child_supervisor;
using scheduling::event_kind;
namespace child_action = scheduling::child_action;

namespace {

/// A child's memory is not measured after every task, because measuring takes longer than a short
/// task, and longer still for a large child. The time between two measurements is at least the
/// interval, and at least the factor times the duration of the last measurement.
constexpr std::chrono::milliseconds size_check_interval{10};
constexpr int size_check_cost_factor = 20;
/// The worker warns after this many consecutive checks, over some seconds, have found a child
/// reading stdin. It only warns, because the child may still be working.
constexpr unsigned suspicious_reading_count = 4;
constexpr std::size_t kept_request_size_max = std::size_t{1} << 20U;

scheduling::child_limits limits_of(const worker_options& options) {
    return {.timeout = options.timeout,
            .start_timeout = options.start_timeout,
            .exit_timeout = options.kill_after,
            .task_count_max = options.child_task_count_max,
            .start_allowance = options.start_allowance};
}

} // namespace

child_slot::child_slot(shared_state& shared, std::size_t number)
    : shared_(shared),
      context_(shared.context),
      number_(number),
      supervisor_(limits_of(context_.options)),
      alarm_(context_.executor),
      input_(context_.executor) {}

// --- runs

void child_slot::start(const held_delivery& task) {
    if (const auto unfit = check_fitness(*task.message, context_.options))
        return context_.on_ended({&number_, 1}, *unfit);
    ++run_count_;
    run_ = run_state{task.message, label_of(task, number_)};
    context_.watchdog.on_command_start();
    context_.on_event(start_event(task, context_.options));
    call(&child_supervisor::start_run);
}

void child_slot::terminate() {
    if (!run_)
        return;
    run_->is_terminated = true;
    if (const auto unread = run_->last_output) {
        unread->stop_waiting();
        return report_end({});
    }
    if (output_)
        output_->stop_waiting();
    call(&child_supervisor::abort_run);
}

void child_slot::execute(const child_action::end_run& request) {
    if (!run_)
        return;
    const worker_options& options = context_.options;
    child_result end = request.fault ? child_end_ : child_result{};
    end.wall_time = request.wall_time;
    end.stderr_tail = stderr_tail_.take();
    end.stderr_last_line = error_line(end.stderr_tail);
    if (request.fault && !run_->diagnosis.empty())
        end.stderr_last_line = run_->diagnosis;
    const child_answer answer = std::exchange(run_->answer, {}).value_or(child_answer{});
    scheduling::run_result result =
        request.fault ? judge_fault(*request.fault, std::move(end), answer.message, options)
                      : judge_answer(answer, std::move(end), options);
    if (run_->captured)
        result = run_->captured->finish(std::move(result));
    context_.watchdog.on_command_end();
    const auto printed = std::exchange(run_->is_sent, false) ? std::move(output_) : nullptr;
    if (!printed)
        return report_end(result);
    run_->last_output = printed;
    child_.read_on();
    printed->end(!run_->is_terminated && is_success(result), [this, result, run = run_count_] {
        if (run_ && run == run_count_)
            report_end(result);
    });
}

void child_slot::execute(const child_action::fail_start& request) {
    const std::string problem = explain_failed_start(request.fault, child_end_, context_.options);
    end_output();
    if (request.ends_run) {
        context_.watchdog.on_command_end();
        using enum scheduling::run_status;
        report_end({.status = request.restart_in ? start_again : stop_worker, .error = problem});
    } else if (request.restart_in) {
        context_.log.warning(std::format("slot {}: {}; restarting it in {}", number_ + 1, problem,
                                         format_duration(*request.restart_in)));
    } else {
        context_.on_event({.kind = event_kind::command_unusable, .error = problem});
    }
}

void child_slot::report_end(const scheduling::run_result& result) {
    run_.reset();
    context_.on_ended({&number_, 1}, result);
}

// --- the supervisor's other actions

/// Executing an action can call the supervisor, and so re-enter this function. The outermost call
/// executes all actions.
void child_slot::execute_actions() {
    if (std::exchange(is_executing_, true))
        return;
    while (const auto next = supervisor_.next_action())
        std::visit([this](const auto& each) { execute(each); }, *next);
    is_executing_ = false;
    alarm_.ring_by(supervisor_.deadline(), [this] { call(&child_supervisor::on_deadline); });
}

void child_slot::execute(child_action::spawn /*request*/) {
    spawned_at_ = clock::now();
    child_ = child::start(context_.executor, make_spec(),
                          [this](const child_result& result) { on_child_end(result); });
}

child_spec child_slot::make_spec() {
    const worker_options& options = context_.options;
    child_spec spec;
    std::vector<std::string> variables =
        slot_environment(number_ + 1, options.queues.size() == 1 ? options.queues.front().name : "",
                         options.timeout);
    if (options.passed_url)
        variables.push_back("AMQP_URL=" + *options.passed_url);
    // Start-up output that stays in a buffer would become part of the first result.
    if ((options.replies || !options.next_queue.empty()) &&
        std::getenv("PYTHONUNBUFFERED") == nullptr)
        variables.emplace_back("PYTHONUNBUFFERED=1");
    task_command command = make_task_command(options, {.slot = std::to_string(number_ + 1)},
                                             child_environment(environ, variables))
                               .value(); // only a task's text could cause an error
    spec.argv = std::move(command.argv);
    spec.environment = std::move(command.environment);
    spec.input = &input_;
    spec.kill_after = options.kill_after;
    spec.family = context_.family;
    spec.sink = [this](output_stream stream, std::string_view bytes) {
        if (stream == output_stream::standard_output)
            return on_stdout(scanner_.feed(bytes));
        stderr_tail_.feed(bytes);
        output().take(stream, bytes);
    };
    spec.may_read = std::bind_front(&child_slot::may_read, this);
    spec.on_stdout_end = [this] {
        on_stdout(scanner_.end());
        call(&child_supervisor::on_output_closed);
    };
    spec.on_exit = [this] { call(&child_supervisor::on_exiting); };
    spec.ends_session = true;
    spec.notice = [this](child_notice notice) {
        context_.on_event(label().event(event_kind::noticed, describe(notice, child_.pid())));
    };
    return spec;
}

/// True while the first request should be held back, because the child is not yet waiting for
/// input. A child that is never seen waiting gets the request after half of the start timeout.
bool child_slot::is_still_starting() {
    const auto timeout = context_.options.start_timeout;
    const auto delay_max = (timeout.count() > 0 ? timeout : start_timeout_default) / 2;
    return clock::now() < spawned_at_ + delay_max &&
           !may_await_pipe(child_.pid(), input_.descriptor());
}

/// A child's start-up output must not become part of a result. It cannot be distinguished from the
/// output for a request that is already in the pipe, so the first request is held back until the
/// child waits for input.
void child_slot::execute(child_action::send_request /*request*/) {
    if (!run_)
        return;
    run_state& run = *run_;
    if (!supervisor_.has_answered() && output_capture::is_needed(context_.options, *run.task)) {
        run.is_sent = false;
        if (is_still_starting())
            return; // each check_request tries again
        child_.drain(output_stream::standard_output);
    }
    end_output();
    stderr_tail_.take();
    const std::string ticket = make_ticket(shared_.random);
    const worker_options& options = context_.options;
    request_.clear();
    append_request(request_, *run.task, ticket, options.queues[run.label.queue.value_or(0)].name,
                   options);
    scanner_.expect(ticket);
    run.is_sent = true;
    if (output_capture::is_needed(options, *run.task))
        run.captured.emplace(options);
    input_.send(request_);
    if (request_.capacity() > kept_request_size_max)
        std::string().swap(request_);
    if (supervisor_.has_answered()) // a new child may still be starting
        context_.on_started(number_);
}

void child_slot::execute(child_action::check_request /*request*/) {
    using enum scheduling::request_state;
    if (run_ && !run_->is_sent)
        execute(child_action::send_request{});
    // Check this first, because the child may read the request and then close its stdin.
    const bool has_reader = input_.has_reader();
    const bool is_read = is_request_read();
    call(&child_supervisor::on_request_checked, is_read ? read : (has_reader ? unread : refused));
    if (is_read)
        context_.on_started(number_);
}

/// No deadlock is reported while stdout is paused, because the answer may be waiting in the pipe.
/// Nor is one reported while there may be orphaned processes, which could be working for any child.
void child_slot::execute(child_action::check_deadlock /*request*/) {
    const auto reader =
        is_stdout_paused_ ? std::nullopt : find_pipe_reader(child_.pid(), input_.descriptor());
    const bool is_deadlocked =
        reader && reader->is_deadlocked && !context_.family->may_have_orphans();
    if (run_) {
        run_->diagnosis = is_deadlocked ? diagnose(*reader) : "";
        const bool may_be_starting =
            context_.options.start_allowance.count() > 0 && !supervisor_.has_answered();
        run_->reading_count = reader && !may_be_starting ? run_->reading_count + 1 : 0;
        if (reader && run_->reading_count == suspicious_reading_count) {
            context_.log.warning_once("reads stdin",
                                      diagnose(*reader) +
                                          ". Ignore this if it works in another thread or process");
        }
    }
    call(&child_supervisor::on_deadlock_checked, is_deadlocked);
}

void child_slot::execute(child_action::close_input request) {
    if (request.breaks_deadlock && run_) {
        context_.on_event(run_->label.event(
            event_kind::noticed, run_->diagnosis + ". Closing its stdin, and replacing it"));
    }
    input_.close();
}

void child_slot::execute(child_action::terminate request) {
    if (request.fault == scheduling::child_fault::exited) {
        context_.log.warning_once(
            std::format("a child did not exit within --kill-after ({}) of the end of its stdin; "
                        "terminating it",
                        spell_duration(context_.options.kill_after)));
    } else if (request.fault == scheduling::child_fault::timed_out && !supervisor_.has_answered() &&
               context_.options.start_allowance.count() == 0) {
        context_.log.warning_once(
            "a child has timed out in its first task; if it was still starting, as it can be "
            "behind ssh or docker, give it time for that with --start-timeout");
    }
    child_.terminate();
}

// --- what the child does

void child_slot::on_stdout(const answer_scanner::result& scanned) {
    output_capture* const captured =
        run_ && run_->is_sent && run_->captured ? &*run_->captured : nullptr;
    if (captured && (supervisor_.has_answered() || input_.descriptor() < 0 || is_request_read())) {
        if (!captured->take(scanned.output))
            return call(&child_supervisor::abort_run);
    } else if (!scanned.output.empty()) {
        output().take(output_stream::standard_output, scanned.output);
    }
    if (scanned.answer && run_) {
        // What the child wrote to stderr before the answer belongs to this run.
        child_.drain(output_stream::standard_error);
        run_->answer = scanned.answer;
        if (is_too_large())
            call(&child_supervisor::recycle);
        call(&child_supervisor::on_answer, scanned.answer->status.has_value());
    }
    if (!scanned.rest.empty())
        output().take(output_stream::standard_output, scanned.rest);
}

bool child_slot::is_too_large() {
    const std::optional<std::uint64_t> size_max = context_.options.child_size_max;
    if (!size_max || !child_.running() || clock::now() < size_check_at_)
        return false;
    const clock::time_point start = clock::now();
    const std::uint64_t size = resident_size_of(child_.pid());
    size_check_at_ =
        start + std::max<clock::duration>(size_check_interval,
                                          (clock::now() - start) * size_check_cost_factor);
    if (size > *size_max) {
        context_.log.info(std::format("slot {}: the child uses {}, more than --child-max-memory; "
                                      "replacing it",
                                      number_ + 1, format_size(size)));
    }
    return size > *size_max;
}

void child_slot::on_child_end(const child_result& result) {
    child_end_ = result;
    child_ = {};               // child_ owns `result`, hence the copy
    on_stdout(scanner_.end()); // in case a background process keeps stdout open
    const bool has_read_request = is_request_read();
    input_.close();
    is_stdout_paused_ = false;
    const bool has_exited = child_end_.how == ending::exited;
    if (!run_ || !run_->is_sent) {
        end_output();
        const std::string text =
            std::format("slot {}: the child ended with {}", number_ + 1, describe(child_end_));
        if (has_exited && child_end_.exit_code != 0 && supervisor_.has_answered())
            context_.log.warning(text);
        else
            context_.log.detail(text);
    }
    call(&child_supervisor::on_exit, has_read_request, has_exited && child_end_.exit_code == 0);
    shared_.on_child_exit();
}

// --- what the child prints

run_label child_slot::label() const {
    return run_ && run_->is_sent ? run_->label : run_label{.slot = number_};
}

task_output& child_slot::output() {
    if (!output_)
        output_ = std::make_shared<task_output>(context_, shared_.streams, label(),
                                                [this] { child_.read_on(); });
    return *output_;
}

bool child_slot::may_read(output_stream stream) {
    const bool has_room = !output_ && context_.out.pending() < command_output::unread_max;
    const bool result = has_room || output().may_take(stream);
    if (stream == output_stream::standard_output)
        is_stdout_paused_ = !result;
    return result;
}

/// Ends output that no task waits for, such as what the child prints between tasks.
void child_slot::end_output() {
    if (const auto printed = std::move(output_)) {
        printed->stop_waiting();
        printed->end(false, [] {});
        child_.read_on();
    }
}

} // namespace taskwire::tools::worker
