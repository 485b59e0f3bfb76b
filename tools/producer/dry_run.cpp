#include <producer/dry_run.hpp>

#include <input/json_task.hpp>
#include <io/descriptor.hpp>
#include <producer/listed_tasks.hpp>
#include <producer/results.hpp>
#include <task_format/task_line.hpp>

#include <taskwire/printable.hpp>

#include <fmt/format.h>

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <system_error>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t preview_chunk_size = std::size_t{64} * 1024;

/// Like the producer, but without a broker, and so without an event loop.
class task_preview {
  public:
    task_preview(const producer_options& options, reporter& log)
        : options_(options),
          log_(log),
          messages_(defaults_of(options)),
          json_(defaults_of(options)) {}

    int run() {
        if (options_.input == input_kind::standard_input)
            show_stdin();
        else
            show_listed_tasks();
        flush();
        if (!end_.input_finished && has_too_many_errors())
            log_.info("a real run would stop here");
        const task_counts& counts = end_.counts;
        log_.plain(
            fmt::format("{} would be published, {} refused", counts.confirmed, counts.refused),
            counts.refused > 0);
        return exit_status(end_);
    }

  private:
    /// True if --max-errors would stop a real run here.
    bool has_too_many_errors() const {
        return options_.errors_max && end_.counts.errors() >= *options_.errors_max;
    }

    void show_listed_tasks() {
        for (std::uint64_t number = 1; number <= count_listed_tasks(options_); ++number) {
            if (has_too_many_errors())
                return;
            const listed_task next = load_listed_task(options_, number);
            if (next.fault.empty())
                show(next.body, next.task);
            else
                refuse(next.task, next.fault);
        }
        end_.input_finished = true;
    }

    void show_stdin() {
        input_reader reader(options_.reading);
        std::vector<char> chunk(preview_chunk_size);
        for (bool is_last = false; !is_last && !end_.fault && !end_.output_failed;) {
            std::error_code fault;
            const std::string_view bytes = read_some(STDIN_FILENO, chunk, fault);
            if (fault)
                return fail({"cannot read stdin: " + fault.message(), {}, exit_code::no_input});
            is_last = bytes.empty();
            const record_batch& batch = reader.read(bytes, more_after(bytes.size()));
            for (const std::string& each : batch.warnings)
                log_.warning(each);
            for (const record& each : batch.records) {
                show_record(each);
                if (has_too_many_errors())
                    return;
            }
            flush();
            if (batch.fault)
                fail(advise_on_input(*batch.fault, options_.reading));
        }
        end_.input_finished = true;
    }

    void show_record(const record& from) {
        const tracked_task task{.number = from.number, .line = from.line};
        if (from.too_large)
            return from.begins ? refuse(task, too_large) : void();
        if (const std::optional<bad_record> bad = check_record(from, options_.reading, json_)) {
            end_.has_bad_lines = end_.has_bad_lines || bad->is_malformed;
            ++end_.counts.refused;
            return log_.error(bad->problem, bad->remedy);
        }
        if (options_.reading.format == input_format::jsonl)
            return show(json_.body(), task, &json_.settings());
        show(from.body, task);
    }

    void show(std::string_view body, const tracked_task& task,
              const task_overrides* overrides = nullptr) {
        ++end_.counts.confirmed;
        const task_message message = messages_.build({body, task.line, task.file, overrides},
                                                     std::chrono::system_clock::now());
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

    void refuse(const tracked_task& task, std::string_view why) {
        ++end_.counts.refused;
        log_.error(fmt::format("{}: {}", label_of(task, options_.input), why));
    }

    void fail(const advice& why) {
        log_.error(why.problem, why.remedy);
        end_.fault = why.code;
    }

    void flush() {
        if (!end_.output_failed && !write_all(STDOUT_FILENO, text_)) {
            end_.output_failed = true;
            log_.error("cannot write to stdout: " + std::generic_category().message(errno));
        }
        text_.clear();
    }

    const producer_options& options_;
    reporter& log_;
    message_builder messages_;
    json_task_reader json_;
    bool is_terminal_ = ::isatty(STDOUT_FILENO) == 1;
    std::string text_;
    run_end end_{};
};

} // namespace

int dry_run(const producer_options& options, reporter& log) {
    std::ignore = std::signal(SIGPIPE, SIG_DFL); // nothing is at stake, so `| head` can end it
    return task_preview(options, log).run();
}

} // namespace taskwire::tools::producer
