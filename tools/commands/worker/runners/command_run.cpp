#include <commands/worker/runners/command_run.hpp>

#include <commands/worker/runners/child_protocol.hpp>
#include <commands/worker/runners/metadata.hpp>
#include <commands/worker/runners/substitution.hpp>
#include <commands/worker/runners/task_environment.hpp>
#include <commands/worker/runners/verdict.hpp>
#include <common/process/descendants.hpp>
#include <common/process/environment.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/broker/file_name.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <system_error>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

namespace {

/// Returns the newline that follows the body, or "". A batch has its own terminators.
std::string_view end_of_body(const delivery& task, const worker_options& options, bool as_line) {
    const bool needs_newline = (as_line || options.final_newline) && !options.batch_size;
    return needs_newline && !task.body().ends_with('\n') ? "\n" : "";
}

} // namespace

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
    const char terminator = context_.options.terminator();
    std::string input;
    for (const held_delivery* each : request.tasks) {
        input += each->message->body();
        if (!each->message->body().ends_with(terminator))
            input += terminator;
    }
    for (const held_delivery* each : request.tasks.subspan(1))
        metadata += metadata_json(info_of(*each, request));
    return input;
}

std::vector<std::string> command_run::variables_for(std::string_view metadata) {
    std::vector<std::string> variables = task_environment(info_, [this](std::string_view text) {
        context_.log.warning_once("header variables", text);
    });
    if (const system_failure why =
            add_metadata_variables(metadata, context_.options.batch_size.has_value(),
                                   context_.family->file_prefix(), metadata_file_, variables)) {
        context_.log.warning_once(std::format(
            "cannot write $TASK_METADATA_FILE: {}: {}; set $TMPDIR, or read descriptor 3", why.call,
            std::generic_category().message(why.error)));
    }
    return variables;
}

/// Returns the result of the run if it cannot start.
std::optional<scheduling::run_result> command_run::make_arguments(const delivery& task,
                                                                  child_spec& spec) {
    const worker_options& options = context_.options;
    const auto unfit = [](std::string error) {
        return scheduling::run_result{.status = scheduling::run_status::failed,
                                      .error = std::move(error),
                                      .exit_status = status_not_executable,
                                      .may_succeed = false};
    };
    if (options.reads_fields) {
        const auto warn = [this](const std::string& text) {
            context_.log.warning_once("field variables", text);
        };
        auto fields =
            read_fields(task.body(), options.command, !options.body_placeholder.empty(), warn);
        if (!fields)
            return unfit("unfit for --fields: " + fields.error());
        fields_ = *std::move(fields);
    }
    if (wants_file(options.command, options.body_placeholder)) {
        if (const system_failure why = file_.write(context_.family->file_prefix(), spec.body,
                                                   end_of_body(task, options, false))) {
            return to_run_result({.how = ending::could_not_start,
                                  .error = why.error,
                                  .failed_call = std::string(why.call)},
                                 options.stop_codes);
        }
    }
    const std::string id = file_name_of(info_.id);
    const placeholder_values values{task.body(),   file_.path(), id,
                                    info_.attempt, info_.slot,   fields_.placeholders};
    auto argv = substitute(options.command, options.body_placeholder, values);
    if (!argv)
        return unfit("unfit as an argument: " + argv.error());
    spec.argv = *std::move(argv);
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
    const bool as_line = (is_line(task) || options.reads_lines) && !options.keeps_exact_body;
    spec.body_end = end_of_body(task, options, as_line);
    if (const auto failure = make_arguments(task, spec))
        return on_end_(*failure);
    std::vector<std::string> variables = variables_for(metadata);
    if (options.batch_size)
        variables.push_back("TASK_BATCH_SIZE=" + std::to_string(request.tasks.size()));
    if (options.passed_url)
        variables.push_back("AMQP_URL=" + *options.passed_url);
    spec.environment = child_environment(environ, variables);
    if (options.reads_fields)
        set_field_variables(fields_, spec.environment);
    spec.source = options.input;
    spec.metadata = metadata;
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
    else // only its output is unread
        on_end_({});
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
    if (captured_ && result.output_abandoned && !has_stdout_ended_)
        captured_->on_left_open();
    if (captured_)
        how = captured_->finish(std::move(how));
    child_ = {}; // it owns the result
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
