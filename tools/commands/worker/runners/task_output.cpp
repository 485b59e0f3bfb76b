#include <commands/worker/runners/task_output.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

namespace {

output_shape shape_for(const worker_options& options, const run_label& label,
                       const terminal& screen, std::size_t held_max) {
    const output_mode mode = options.printing;
    const bool is_crowded = screen.is_tty && options.jobs > 1;
    const auto tag = [&] {
        return tag_of(label.task_id.empty() ? std::format("slot{}", label.slot + 1) : label.task_id,
                      label.slot, screen.color);
    };
    if (mode == output_mode::tag || (mode == output_mode::automatic && is_crowded))
        return output_shape(output_mode::tag, tag());
    return output_shape(mode, is_crowded ? tag() : "", label.task_id.empty() ? 0 : held_max);
}

} // namespace

command_streams::command_streams(const runner_context& context)
    : merged(context.executor, context.out, context.log.line()),
      out_screen(examine_terminal(STDOUT_FILENO, context.options.shared.color)),
      err_screen(examine_terminal(STDERR_FILENO, context.options.shared.color)) {
    const worker_options& options = context.options;
    const bool is_raw =
        options.printing == output_mode::raw || options.printing == output_mode::automatic;
    if (options.jobs > 1 || !is_raw || options.logs_json)
        return;
    if (out_screen.is_tty)
        merged.show_redraws(output_stream::standard_output);
    if (err_screen.is_tty)
        merged.show_redraws(output_stream::standard_error);
}

task_output::task_output(const runner_context& context, command_streams& streams,
                         const run_label& label, const std::function<void()>& resume_reading) {
    const worker_options& options = context.options;
    const std::size_t held_max = options.group_size_max;
    printed_ =
        streams.merged.open(resume_reading, shape_for(options, label, streams.out_screen, held_max),
                            shape_for(options, label, streams.err_screen,
                                      std::min(held_max, redrawn_line::backlog_max / 4)));
    if (options.logs_json && options.printing != output_mode::discard) {
        const auto log_line = [&context, label](std::string line) {
            context.on_event(label.event(scheduling::event_kind::printed, std::move(line)));
        };
        logged_ = std::make_shared<stderr_log>(context.executor, context.log.line().buffer(),
                                               log_line, resume_reading);
    }
}

bool task_output::may_take(output_stream stream) {
    const bool is_logged = logged_ && stream == output_stream::standard_error;
    return is_logged ? !logged_->is_waiting() : printed_->may_take(stream);
}

void task_output::take(output_stream stream, std::string_view bytes) {
    if (logged_ && stream == output_stream::standard_error)
        return logged_->take(bytes);
    printed_->take(stream, bytes);
}

/// Works on copies of the pointers, because a write error on stdout terminates the run, which can
/// destroy this object inside part::end().
void task_output::end(bool awaits_stdout, std::function<void()> on_ended) {
    const auto finish = [printed = printed_, awaits_stdout, on_ended = std::move(on_ended)] {
        printed->end();
        awaits_stdout ? printed->when_written(on_ended) : on_ended();
    };
    const auto logged = logged_;
    if (!logged)
        return finish();
    logged->end();
    logged->when_logged(finish);
}

void task_output::stop_waiting() {
    if (logged_)
        logged_->stop_waiting();
}

} // namespace taskwire::tools::worker
