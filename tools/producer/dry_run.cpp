#include <producer/dry_run.hpp>

#include <input/json_task.hpp>
#include <io/descriptor.hpp>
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
        std::uint64_t number = 0;
        for (const std::string& body : options_.bodies) {
            ++number;
            show(body, {.number = number, .line = number});
        }
        for (const std::string& path : options_.files) {
            ++number;
            show_file({.file = path, .number = number, .line = number});
        }
        if (options_.input == input_kind::standard_input)
            show_stdin();
        flush();
        const task_counts& counts = end_.counts;
        log_.plain(
            fmt::format("{} would be published, {} refused", counts.confirmed, counts.refused),
            counts.refused > 0);
        return exit_status(end_);
    }

  private:
    void show_file(const tracked_task& task) {
        std::string body;
        if (const auto fault = read_file(task.file, options_.reading.records.size_max, body))
            return refuse(task, fault == std::errc::file_too_large ? too_large : fault.message());
        show(body, task);
    }

    void show_stdin() {
        input_reader reader(options_.reading);
        std::vector<char> chunk(preview_chunk_size);
        for (ssize_t size = 1; size != 0 && !end_.fault && !end_.output_failed;) {
            size = ::read(STDIN_FILENO, chunk.data(), chunk.size());
            if (size < 0) {
                log_.error("cannot read stdin: " + std::generic_category().message(errno));
                end_.fault = exit_code::no_input;
                return;
            }
            const std::string_view bytes(chunk.data(), static_cast<std::size_t>(size));
            const record_batch& batch = reader.read(bytes, more_after(bytes.size()));
            for (const std::string& each : batch.warnings)
                log_.warning(each);
            for (const record& each : batch.records)
                show_record(each);
            flush();
            if (batch.fault) {
                const advice why = advise_on_input(*batch.fault, options_.reading);
                log_.error(why.problem, why.remedy);
                end_.fault = why.code;
            }
        }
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
        if (body.size() > options_.reading.records.size_max)
            return refuse(task, too_large);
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
    run_end end_{.counts = {}, .input_finished = true};
};

} // namespace

int dry_run(const producer_options& options, reporter& log) {
    std::ignore = std::signal(SIGPIPE, SIG_DFL); // nothing is at stake, so `| head` can end it
    return task_preview(options, log).run();
}

} // namespace taskwire::tools::producer
