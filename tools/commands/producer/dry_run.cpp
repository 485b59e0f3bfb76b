#include <commands/producer/dry_run.hpp>

#include <commands/producer/input_loop.hpp>
#include <commands/producer/results.hpp>
#include <common/console/repeat_filter.hpp>
#include <common/io/descriptor.hpp>
#include <common/io/escalate.hpp>
#include <common/task_format/task_line.hpp>

#include <taskwire/printable.hpp>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <format>
#include <system_error>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t preview_chunk_size = std::size_t{64} * 1024;

/// Prints the tasks that the producer would publish.
class task_preview {
  public:
    task_preview(const producer_options& options, reporter& log)
        : options_(options),
          log_(log),
          refusals_(log),
          messages_(defaults_of(options)),
          input_(io_.get_executor(), options, 0, log) {}

    int run() {
        asio::co_spawn(io_, show_input(), escalate);
        io_.run();
        if (!end_.input_finished && has_too_many_errors())
            log_.info("a real run would stop here");
        const task_counts& counts = end_.counts;
        log_.plain(
            std::format("{} would be published, {} refused", counts.confirmed, counts.refused),
            counts.refused > 0);
        return exit_status(end_);
    }

  private:
    /// True if --max-errors would stop a real run here.
    bool has_too_many_errors() const {
        return options_.errors_max && end_.counts.errors() >= *options_.errors_max;
    }

    asio::awaitable<void> show_input() {
        const task_sink sink{.take = [this](const input_task& task) { take(task); },
                             .end_batch = [this] { flush(); }};
        const std::optional<advice> error = co_await input_.run(sink);
        flush();
        refusals_.report_counts();
        end_.input_finished = input_.is_finished() || end_.output_failed;
        if (error) {
            log_.error(error->problem, error->remedy);
            end_.fault = error->code;
        }
    }

    void take(const input_task& task) {
        if (!task.refusal)
            return show(task.content);
        ++end_.counts.refused;
        end_.has_bad_lines = end_.has_bad_lines || task.refusal->is_malformed;
        if (refusals_.admit(task.refusal->problem))
            log_.error(task.refusal->problem, task.refusal->remedy);
        if (has_too_many_errors())
            input_.stop();
    }

    void show(const new_task& task) {
        ++end_.counts.confirmed;
        const std::string_view body = task.body;
        const task_message message = messages_.build(task, std::chrono::system_clock::now());
        if (options_.print == print_choice::json)
            append_task_line(text_, message.properties, body);
        else if (options_.print == print_choice::id)
            text_ += printable(message.id);
        else
            text_ += is_terminal_ ? printable(body) : body;
        const bool ends_in_null = options_.reading.records.cut == framing::null &&
                                  options_.print == print_choice::none && !is_terminal_;
        text_ += ends_in_null ? '\0' : '\n';
        if (text_.size() >= preview_chunk_size)
            flush();
    }

    void flush() {
        if (!end_.output_failed && !write_all(STDOUT_FILENO, text_)) {
            end_.output_failed = true;
            log_.error("cannot write to stdout: " + std::generic_category().message(errno));
            input_.stop();
        }
        text_.clear();
    }

    const producer_options& options_;
    reporter& log_;
    repeat_filter refusals_;
    message_builder messages_;
    asio::io_context io_;
    input_loop input_;
    bool is_terminal_ = ::isatty(STDOUT_FILENO) == 1;
    std::string text_;
    run_end end_{};
};

} // namespace

int dry_run(const producer_options& options, reporter& log) {
    // A dry run publishes nothing, so SIGPIPE may end the process, as with `| head`.
    std::ignore = std::signal(SIGPIPE, SIG_DFL);
    return task_preview(options, log).run();
}

} // namespace taskwire::tools::producer
