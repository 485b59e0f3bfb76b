#include <commands/worker/runners/command_run.hpp>

#include <commands/worker/runners/child_protocol.hpp>
#include <commands/worker/runners/metadata.hpp>
#include <commands/worker/runners/task_command.hpp>
#include <commands/worker/runners/task_environment.hpp>
#include <commands/worker/runners/verdict.hpp>
#include <common/process/descendants.hpp>
#include <common/process/environment.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <system_error>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

task_info command_run::info_of(const held_delivery& task, const run_request& request) const {
    const worker_options& options = context_.options;
    task_info result = describe_task(*task.message, task.id);
    result.queue = options.queues[task.from.queue].name;
    result.slot = request.slot + 1;
    result.max_attempts = options.retries.attempt_limit();
    if (options.timeout.count() > 0)
        result.timeout = options.timeout;
    result.redelivered = request.is_again;
    return result;
}

/// Returns the input of a batch, and adds the metadata of all but its first task.
std::string command_run::join_batch(const run_request& request, std::string& metadata) const {
    std::string input;
    for (const held_delivery* each : request.tasks)
        append_to_batch(input, *each->message, context_.options);
    for (const held_delivery* each : request.tasks.subspan(1))
        metadata += metadata_json(info_of(*each, request));
    return input;
}

std::vector<std::string> command_run::environment_for(const run_request& request,
                                                      std::string_view metadata) {
    const worker_options& options = context_.options;
    std::vector<std::string> variables = task_environment(info_, [this](std::string_view text) {
        context_.log.warning_once("header variables", text);
    });
    if (const system_failure why =
            add_metadata_variables(metadata, options.batch_size.has_value(),
                                   context_.family->file_prefix(), metadata_file_, variables)) {
        context_.log.warning_once(std::format(
            "cannot write $TASK_METADATA_FILE: {}: {}; set $TMPDIR, or read descriptor 3", why.call,
            std::generic_category().message(why.error)));
    }
    if (options.batch_size)
        variables.push_back("TASK_BATCH_SIZE=" + std::to_string(request.tasks.size()));
    if (options.passed_url)
        variables.push_back("AMQP_URL=" + *options.passed_url);
    return child_environment(environ, variables);
}

/// Returns the result of the run if it cannot start.
std::optional<scheduling::run_result> command_run::make_command(const run_request& request,
                                                                child_spec& spec) {
    const worker_options& options = context_.options;
    const delivery& task = *request.tasks.front()->message;
    if (options.parsed_command.has_file()) {
        if (const system_failure failure = file_.write(context_.family->file_prefix(), spec.body,
                                                       end_of_file(task, options))) {
            return to_run_result({.how = ending::could_not_start,
                                  .error = failure.error,
                                  .failed_call = std::string(failure.call)},
                                 options.stop_codes);
        }
    }
    auto command =
        make_task_command(options, values_of(info_, task.body(), file_.path()),
                          environment_for(request, spec.metadata), [this](const std::string& text) {
                              context_.log.warning_once("field variables", text);
                          });
    if (!command) {
        return scheduling::run_result{.status = scheduling::run_status::failed,
                                      .error = command.error(),
                                      .exit_status = status_not_executable,
                                      .may_succeed = false};
    }
    spec.argv = std::move(command->argv);
    spec.environment = std::move(command->environment);
    return std::nullopt;
}

void command_run::start(const run_request& request) {
    const held_delivery& first = *request.tasks.front();
    const delivery& task = *first.message;
    if (const auto unfit = check_headers(task))
        return on_end_(*unfit);
    const worker_options& options = context_.options;
    info_ = info_of(first, request);
    for (const held_delivery* each : request.tasks)
        context_.on_event(start_event(*each, options));
    std::string metadata = metadata_json(info_);
    const std::string batch = options.batch_size ? join_batch(request, metadata) : "";
    child_spec spec;
    spec.body = options.batch_size ? batch : task.body();
    may_echo_answer_ = ends_with_answer(spec.body);
    spec.body_end = end_of_input(task, options);
    spec.metadata = metadata;
    if (const auto failure = make_command(request, spec))
        return on_end_(*failure);
    spec.source = options.input;
    if (request.tasks.size() > 1)
        spec.input_copy = &batch_input_;
    spec.timeout = options.timeout;
    spec.kill_after = options.kill_after;
    if (output_capture::is_needed(options, task))
        captured_.emplace(options);
    open_output(spec, label_of(first, request.slot));
    spec.family = context_.family;
    context_.watchdog.on_command_start();
    child_ = child::start(context_.executor, std::move(spec),
                          [this](const child_result& result) { on_child_end(result); });
}

void command_run::terminate() {
    is_terminated_ = true;
    if (output_)
        output_->stop_waiting();
    if (child_.running())
        child_.terminate();
    else // the command has exited, and the run only waits for its output to be written
        on_end_({});
}

/// True if the command has read only a part of its batch. An offset of 0 does not count, because
/// the command may have reopened /dev/stdin, or mapped it into memory.
bool command_run::has_left_input() const {
    struct stat input{};
    if (!batch_input_ || ::fstat(batch_input_.get(), &input) != 0)
        return false;
    const off_t offset = ::lseek(batch_input_.get(), 0, SEEK_CUR);
    return offset > 0 && offset < input.st_size;
}

void command_run::on_child_end(const child_result& result) {
    context_.watchdog.on_command_end();
    if (result.output_abandoned) {
        context_.log.warning_once(
            "a command left a background process that keeps its stdout or stderr open; redirect "
            "that output, or each such task takes longer");
    }
    scheduling::run_result how = to_run_result(result, context_.options.stop_codes);
    if (is_success(how) && !may_echo_answer_ && ends_with_answer(stdout_tail_.view()))
        how = judge_unrequested_answer(result);
    if (how.status == scheduling::run_status::done && has_left_input())
        how = judge_partial_read(result);
    if (captured_ && result.output_abandoned && !has_stdout_ended_)
        captured_->on_left_open();
    if (captured_)
        how = captured_->finish(std::move(how));
    child_ = {}; // this invalidates `result`, which child_ owns
    // A terminated command can still exit with 0, but its task is not acknowledged, and its output
    // may never be written.
    output_->end(!is_terminated_ && is_success(how), [weak = weak_from_this(), how] {
        if (const auto self = weak.lock())
            self->on_end_(how);
    });
}

void command_run::open_output(child_spec& spec, const run_label& label) {
    output_ = std::make_unique<task_output>(context_, streams_, label, [weak = weak_from_this()] {
        if (const auto self = weak.lock())
            self->child_.read_on();
    });
    spec.sink = [this](output_stream stream, std::string_view bytes) {
        if (stream == output_stream::standard_output)
            stdout_tail_.feed(
                bytes.substr(bytes.size() - std::min(bytes.size(), output_tail::size_max)));
        else if (context_.options.shares_stderr)
            stderr_tail_.feed(bytes);
        if (!captured_ || stream != output_stream::standard_output)
            output_->take(stream, bytes);
        else if (!captured_->take(bytes))
            child_.terminate();
    };
    spec.on_stdout_end = [this] { has_stdout_ended_ = true; };
    spec.may_read = std::bind_front(&task_output::may_take, output_.get());
    spec.notice = [this, label](child_notice notice) {
        context_.on_event(
            label.event(scheduling::event_kind::noticed, describe(notice, child_.pid())));
    };
}

} // namespace taskwire::tools::worker
