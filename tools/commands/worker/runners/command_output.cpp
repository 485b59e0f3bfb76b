#include <commands/worker/runners/command_output.hpp>

namespace taskwire::tools::worker {

command_output::command_output(const strand& executor, output& out, redrawn_line& err,
                               std::chrono::milliseconds pause_max)
    : out_(out),
      status_line_(err),
      pause_max_(pause_max),
      merged_out_{line_merger([&out](std::string_view lines) { out.write(lines); }),
                  command_timer(executor)},
      merged_err_{line_merger([&err](std::string_view lines) { err.forward(lines); }),
                  command_timer(executor)} {}

void command_output::show_redraws(output_stream stream) {
    (stream == output_stream::standard_output ? merged_out_ : merged_err_).lines.pass_redraws();
}

std::shared_ptr<command_output::part> command_output::open(std::function<void()> read_on,
                                                           output_shape out, output_shape err) {
    const auto opened = std::make_shared<part>(*this, std::move(read_on));
    const auto on_turn = [weak = std::weak_ptr(opened)] { // its last lines may wait for longer
        if (const auto found = weak.lock())
            found->on_turn();
    };
    opened->out_ = std::make_shared<line_merger::source>(on_turn);
    opened->err_ = std::make_shared<line_merger::source>(on_turn);
    opened->out_shape_ = std::move(out);
    opened->err_shape_ = std::move(err);
    return opened;
}

/// `has_moved`: the long line, or whose it is.
void command_output::watch(merged_stream& what, bool has_moved) {
    if (!what.lines.is_blocked()) {
        what.is_watched = false;
        what.pause.cancel();
        return;
    }
    if (what.is_watched && !has_moved)
        return;
    what.is_watched = true;
    what.pause.expires_after(pause_max_);
    what.pause.async_wait([this, &what](std::error_code stopped) {
        if (stopped || !what.lines.is_blocked())
            return;
        if (out_.pending() < unread_max) // else its command has to wait for the reader
            what.lines.cut();
        watch(what, true);
    });
}

bool command_output::part::may_take(output_stream which) {
    if (which == output_stream::standard_error)
        return !err_->is_waiting();
    if (all_.out_.pending() < unread_max)
        return !out_->is_waiting();
    if (!std::exchange(awaits_room_, true)) {
        all_.out_.when_written([weak = weak_from_this()] {
            if (const auto self = weak.lock()) {
                self->awaits_room_ = false;
                self->read_on_();
            }
        });
    }
    return false;
}

void command_output::part::take(output_stream which, std::string_view bytes) {
    feed(which, (which == output_stream::standard_output ? out_shape_ : err_shape_).take(bytes));
}

void command_output::part::feed(output_stream which, std::string_view bytes) {
    if (bytes.empty())
        return;
    const bool is_stdout = which == output_stream::standard_output;
    merged_stream& to = is_stdout ? all_.merged_out_ : all_.merged_err_;
    const auto& from = is_stdout ? out_ : err_;
    if (to.lines.passes_redraws())
        all_.status_line_.lend();
    to.lines.feed(from, bytes);
    all_.watch(to, to.lines.is_long(from));
}

void command_output::part::end() {
    feed(output_stream::standard_output, out_shape_.end());
    all_.merged_out_.lines.end(out_);
    if (const std::string_view rest = err_shape_.end(); !rest.empty()) {
        all_.out_.flush(); // on a terminal the two streams of a group stay together
        feed(output_stream::standard_error, rest);
    }
    all_.merged_err_.lines.end(err_);
    if (all_.merged_out_.lines.passes_redraws())
        all_.out_.flush(); // the end of a redrawn line must come before the status line
    all_.status_line_.reclaim();
    all_.watch(all_.merged_out_, true);
    all_.watch(all_.merged_err_, true);
}

void command_output::part::when_written(std::function<void()> handler) {
    if (out_->is_waiting())
        written_ = std::move(handler);
    else
        all_.out_.when_written(std::move(handler));
}

void command_output::part::on_turn() {
    if (written_ && !out_->is_waiting())
        all_.out_.when_written(std::exchange(written_, nullptr));
    read_on_();
}

} // namespace taskwire::tools::worker
