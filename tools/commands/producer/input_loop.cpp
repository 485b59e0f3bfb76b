#include <commands/producer/input_loop.hpp>

#include <commands/producer/record_count.hpp>
#include <commands/producer/results.hpp>

#include <asio/buffer.hpp>
#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <format>
#include <utility>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t chunk_size = std::size_t{64} * 1024;
/// The first CSV rows are held until they show the layout. When stdin is silent for this long, the
/// reader tries to detect the layout from the rows that it has.
constexpr std::chrono::milliseconds input_pause{1000};

/// Blocks until stdin has input, for at most `input_pause`. Returns true if no input came.
bool does_stdin_pause() {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    return ::poll(&input, 1, static_cast<int>(input_pause.count())) == 0;
}

bool is_stdin_regular_file() {
    struct stat status{};
    return ::fstat(STDIN_FILENO, &status) == 0 && S_ISREG(status.st_mode);
}

/// The number of the batch's last unparsed line; 0 if there is none.
std::uint64_t last_unparsed_line(const record_batch& batch) {
    csv_scanner lines({std::nullopt, csv_quoting::off}, batch.unparsed_line);
    std::string_view rest = batch.unparsed;
    std::uint64_t last = 0;
    while (const csv_row* const line = lines.scan(rest, true)) {
        last = line->line;
        rest.remove_prefix(line->size);
    }
    return last;
}

} // namespace

input_loop::input_loop(asio::any_io_executor executor, const producer_options& options,
                       std::uint32_t frame_max, reporter& log)
    : executor_(std::move(executor)),
      options_(options),
      log_(log),
      json_(defaults_of(options), frame_max),
      reader_(options.reading),
      chunk_(chunk_size),
      warnings_(log),
      is_file_(is_stdin_regular_file()) {}

asio::awaitable<std::optional<advice>> input_loop::run(task_sink sink) {
    sink_ = std::move(sink);
    if (options_.input == input_kind::standard_input)
        co_await feed_stdin();
    else
        co_await feed_listed_tasks();
    co_return error_;
}

void input_loop::stop() {
    if (state_ == state::reading)
        state_ = state::stopped;
    if (stdin_)
        stdin_->cancel();
}

asio::awaitable<std::optional<advice>> input_loop::feed_rest(task_sink sink) {
    stop();
    if (is_all_read() || is_abandoned_ || error_)
        co_return std::nullopt;
    sink_ = std::move(sink);
    if (options_.input == input_kind::standard_input) {
        while (is_file_ && !is_read_to_end_ && !is_abandoned_ && !error_)
            co_await feed_chunk();
        co_return error_;
    }
    while (last_line_ < count_tasks()) {
        input_task task{.tracked = track_listed_task(++last_line_)};
        sink_.take(task);
    }
    is_read_to_end_ = true;
    co_return std::nullopt;
}

void input_loop::abandon() {
    is_abandoned_ = true;
    stop();
}

std::optional<std::uint64_t> input_loop::count_tasks() const {
    if (options_.input != input_kind::standard_input)
        return options_.files.size() + options_.bodies.size();
    return log_.line().enabled() ? count_records(STDIN_FILENO, options_.reading) : std::nullopt;
}

asio::awaitable<void> input_loop::feed_listed_tasks() {
    for (; last_line_ < count_tasks(); ++last_line_) {
        // Reading a regular file never suspends, so yield to let signals and confirms be handled.
        if (options_.input == input_kind::files)
            co_await asio::post(executor_, asio::use_awaitable);
        if (is_stopped())
            co_return;
        std::string body;
        input_task task = load_listed_task(last_line_ + 1, body);
        if (!task.refusal && sink_.has_room && !sink_.has_room(task))
            co_await sink_.await_room(task);
        if (is_stopped())
            co_return;
        sink_.take(task);
    }
    state_ = state::finished;
}

asio::awaitable<void> input_loop::feed_stdin() {
    // Asynchronous reads make stdin non-blocking. A dry run uses blocking reads instead, because a
    // signal would end the process before the flags of stdin are restored.
    if (!options_.is_dry_run && is_pollable(STDIN_FILENO)) {
        stdin_flags_.emplace(STDIN_FILENO);
        stdin_.emplace(executor_, ::dup(STDIN_FILENO));
    }
    while (state_ == state::reading)
        co_await feed_chunk();
    warnings_.report_counts();
}

asio::awaitable<void> input_loop::feed_chunk() {
    const bool is_structured = options_.reading.is_structured();
    const std::optional<std::size_t> size = co_await read_stdin(has_unparsed_);
    const bool is_last_read = is_stopped() && (error_ || !is_file_); // see feed_rest()
    const more_input more = is_last_read ? more_input::abandoned
                            : size       ? more_after(*size)
                                         : more_input::paused;
    const record_batch& batch = reader_.read({chunk_.data(), size.value_or(0)}, more);
    has_unparsed_ = more == more_input::expected && !batch.unparsed.empty();
    is_read_to_end_ = more == more_input::none && !batch.fault;
    for (const std::string& each : batch.warnings)
        if (warnings_.admit(each))
            is_structured ? log_.important_warning(each) : log_.warning(each);
    if (more == more_input::paused && !batch.fault)
        report_held_lines(batch);
    if (sink_.start_batch)
        sink_.start_batch(batch);
    co_await feed_records(batch.records);
    if (sink_.end_batch)
        sink_.end_batch();
    if (reads_pipe() && (batch.fault || is_stopped()))
        last_unparsed_line_ = last_unparsed_line(batch);
    // With --whole, the input is a single record. Once that record is refused as too large, there
    // is no reason to read the rest, which may never end.
    const bool is_rest_refused = options_.reading.records.cut == framing::whole &&
                                 !batch.records.empty() && !sink_.take_piece;
    if (batch.fault && !error_) {
        error_ = advice{batch.fault->problem, choose_remedy(*batch.fault),
                        is_structured ? exit_code::data_error : exit_code::usage};
        if (sink_.keeps_unsent && reads_pipe() && has_unparsed_ && !is_stopped())
            co_await keep_last_line();
        stop();
    } else if ((more == more_input::none || is_rest_refused) && !is_stopped()) {
        state_ = state::finished;
    }
}

/// Reads once more after a fault, so that --rejects also gets a last line without a newline. Such a
/// line is known to be complete only at the end of the input.
asio::awaitable<void> input_loop::keep_last_line() {
    const std::optional<std::size_t> size = co_await read_stdin(true);
    if (!size || is_stopped())
        co_return;
    const record_batch& batch = reader_.read({chunk_.data(), *size}, more_after(*size));
    sink_.start_batch(batch);
    last_unparsed_line_ = last_unparsed_line(batch);
}

/// Warns once that the input has paused while CSV rows are held for layout detection. There is no
/// warning if only the header has been read.
void input_loop::report_held_lines(const record_batch& batch) {
    const csv_options& csv = options_.reading.csv;
    const std::uint64_t last = last_unparsed_line(batch);
    if (last > (csv.lacks_header ? 0 : csv.header_line.value_or(1)) &&
        !std::exchange(has_reported_held_lines_, true))
        log_.important_warning(std::format(
            "the input has paused after line {}, but rows are held until more of them "
            "show the layout; to avoid the wait, give {}",
            last,
            csv.lacks_header ? "--separator"
                             : "--header-line N, and --separator if there are several columns"));
}

/// Returns the remedy for a fault in the input. At a second CSV header, the usual remedy is to run
/// again from that line. But that run would skip the earlier rows and overwrite the --rejects file,
/// so the remedy is adapted wherever following it would lose rows.
std::string input_loop::choose_remedy(const input_fault& fault) const {
    if (fault.resume_options.empty())
        return fault.remedy;
    if (is_stopped())
        return "the run had already stopped above it; publish the unsent rows above this header, "
               "and then the rest as a file of its own";
    if (options_.rejects.empty())
        return fault.remedy;
    if (sink_.rewrites_input && sink_.rewrites_input())
        return std::format("the line numbers of {} change now; move this header and the lines "
                           "below it from there to a new file, and publish that",
                           options_.rejects);
    return std::format(
        "to continue from there, read the original input (not {}) with another --rejects file and "
        "{}{}",
        options_.rejects, fault.resume_options,
        sink_.keeps_unsent && reads_pipe()
            ? "; then delete the copy of those lines from " + options_.rejects
            : "");
}

asio::awaitable<void> input_loop::feed_records(std::span<const record> records) {
    for (const record& each : records) {
        input_task task = parse_record(each);
        if (sink_.has_room && !sink_.has_room(task))
            co_await sink_.await_room(task);
        if (is_stopped() && !sink_.keeps_unsent)
            co_return;
        last_line_ = each.line - (each.ends ? 0 : 1);
        if (each.begins)
            sink_.take(task);
        if (each.too_large && sink_.take_piece)
            co_await sink_.take_piece(each);
    }
}

/// Returns the number of bytes read, which is 0 at the end of the input or when the loop is
/// stopped. With `reports_pause`, returns nothing if no input comes within `input_pause`.
asio::awaitable<std::optional<std::size_t>> input_loop::read_stdin(bool reports_pause) {
    std::error_code fault;
    std::size_t size = 0;
    if (stdin_) {
        asio::steady_timer pause(executor_);
        if (reports_pause) {
            pause.expires_after(input_pause);
            pause.async_wait([this](std::error_code cancelled) {
                if (!cancelled && stdin_)
                    stdin_->cancel();
            });
        }
        size = co_await stdin_->async_read_some(asio::buffer(chunk_),
                                                asio::redirect_error(asio::use_awaitable, fault));
        if (fault == asio::error::operation_aborted && !is_stopped())
            co_return std::nullopt;
        if (fault == asio::error::eof)
            fault = {};
    } else {
        // Reading a regular file never suspends, so yield to let signals and confirms be handled.
        co_await asio::post(executor_, asio::use_awaitable);
        if (reports_pause && does_stdin_pause())
            co_return std::nullopt;
        size = read_some(STDIN_FILENO, chunk_, fault).size();
    }
    if (fault && (is_file_ || !is_stopped())) {
        error_ =
            advice{std::format("cannot read stdin: {}", fault.message()), {}, exit_code::no_input};
        stop();
    }
    co_return size;
}

tracked_task input_loop::track_listed_task(std::uint64_t number) const {
    tracked_task task{.number = number, .line = number};
    if (options_.input == input_kind::files) {
        task.file = options_.files.at(number - 1);
        task.rejected = task.file + "\n";
    } else {
        task.rejected = add_frame(options_.bodies.at(number - 1), options_.reading.records);
    }
    return task;
}

input_task input_loop::load_listed_task(std::uint64_t number, std::string& body) const {
    const record_options& records = options_.reading.records;
    input_task task{
        .tracked = track_listed_task(number), .content = {.line = number}, .movable_body = &body};
    std::error_code fault;
    if (options_.input == input_kind::files) {
        const std::string& path = options_.files.at(number - 1);
        task.content.file = path;
        fault = read_file(path, records.size_max, body);
    } else {
        body = options_.bodies.at(number - 1);
        if (body.size() > records.size_max)
            fault = std::make_error_code(std::errc::file_too_large);
    }
    task.content.body = body;
    if (fault)
        task.refusal = make_refusal(task.tracked, fault);
    return task;
}

input_task input_loop::parse_record(const record& source) {
    input_task task{.tracked = {.number = source.number, .line = source.line},
                    .content = {.body = source.body,
                                .line = source.line,
                                .number_in_line = source.number_in_line},
                    .source = &source};
    if (source.too_large)
        task.refusal = make_refusal(task.tracked, std::make_error_code(std::errc::file_too_large));
    else if (!source.fault.empty())
        task.refusal = bad_record{std::format("line {}: {}", source.line, source.fault)};
    if (task.refusal || options_.reading.format != input_format::jsonl)
        return task;
    if (const std::optional<line_fault> fault = json_.read(source.body)) {
        task.refusal = bad_record{
            std::format("line {}, column {}: {}", source.line, column_of(source.body, fault->at),
                        fault->text),
            fault->is_record
                ? "to publish each JSON record as a body, use --records instead of --jsonl"
                : "",
            !fault->is_too_large};
    } else {
        task.content.body = json_.body();
        task.content.overrides = &json_.settings();
    }
    return task;
}

bad_record input_loop::make_refusal(const tracked_task& task, std::error_code fault) const {
    return {.problem =
                std::format("{}: {}", label_of(task, options_.input),
                            fault == std::errc::file_too_large ? "it is larger than --max-size"
                                                               : fault.message()),
            .is_malformed = false};
}

} // namespace taskwire::tools::producer
