#pragma once

#include <commands/producer/options.hpp>
#include <commands/producer/tracked_task.hpp>
#include <common/console/repeat_filter.hpp>
#include <common/console/reporter.hpp>
#include <common/input/json_task.hpp>
#include <common/io/descriptor.hpp>
#include <queues/broker/advice.hpp>

#include <taskwire/asio.hpp>

#include <asio/posix/stream_descriptor.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::producer {

/// Why a part of the input cannot be a task.
struct bad_record {
    std::string problem;
    std::string remedy = {};
    bool is_malformed = true; // false if the record is merely too large or unreadable
};

/// One task as read from the input, or the reason why it is refused.
/// *Lifetimes*: the views and pointers are valid until the next task is read.
struct input_task {
    tracked_task tracked;
    new_task content = {};
    std::optional<bad_record> refusal = {};
    const record* source = nullptr;      // null unless the task comes from stdin
    std::string* movable_body = nullptr; // for a BODY or file: the storage of `content.body`
};

/// What an input_loop feeds: the producer, or a dry run. Only `take` is required.
struct task_sink {
    std::function<void(input_task&)> take;
    /// Receives an oversized record piece by piece, after `take` has received the refusal. Leave it
    /// empty unless the pieces are saved.
    std::function<asio::awaitable<void>(const record&)> take_piece = {};

    /// `await_room` is called only if `has_room` returns false, which avoids a coroutine per task.
    std::function<bool(const input_task&)> has_room = {};
    std::function<asio::awaitable<void>(const input_task&)> await_room = {};

    /// These are called before and after the tasks from one read of stdin.
    std::function<void(const record_batch&)> start_batch = {};
    std::function<void()> end_batch = {};

    /// If true, the sink also gets the tasks that were already read when the loop was stopped.
    bool keeps_unsent = false;
    /// True if the input comes from the --rejects file, whose line numbers will change.
    std::function<bool()> rewrites_input = {};
};

/// Reads the tasks from the command line, from files or from stdin, and feeds them to a sink.
/// *Lifetimes*: references are borrowed. *Thread safety*: none; everything on the executor.
class input_loop {
  public:
    /// `frame_max` limits the headers of --jsonl; see json_task_reader.
    input_loop(asio::any_io_executor executor, const producer_options& options,
               std::uint32_t frame_max, reporter& log);

    /// Feeds tasks to `sink` until the input ends or stop() is called. Returns the error if the
    /// rest of the input cannot be read. Call run() only once.
    asio::awaitable<std::optional<advice>> run(task_sink sink);
    void stop();
    /// Feeds the tasks that run() has not read to `sink`, so that the sink can save them. A pipe is
    /// not read further, because it may never end. Returns the error if the rest cannot be read.
    /// Call this function after run(), or instead of run().
    asio::awaitable<std::optional<advice>> feed_rest(task_sink sink);
    /// Like stop(), and also ends feed_rest().
    void abandon();

    /// The number of tasks in the input, if known. The tasks on stdin are counted only for a
    /// progress bar. Call this before run().
    std::optional<std::uint64_t> count_tasks() const;
    bool is_stopped() const { return state_ == state::stopped; }
    /// True if the sink has got all tasks.
    bool is_finished() const { return state_ == state::finished; }
    bool is_all_read() const { return is_finished() || is_read_to_end_; }
    bool reads_pipe() const { return stdin_.has_value(); }
    /// The last line that the sink has received in full. Each BODY or file counts as a line.
    std::uint64_t last_line() const { return last_line_; }
    /// Like last_line(), but includes the lines that the sink has got unparsed.
    std::uint64_t last_kept_line() const { return std::max(last_line_, last_unparsed_line_); }

  private:
    enum class state { reading, stopped, finished };

    asio::awaitable<void> feed_listed_tasks();
    asio::awaitable<void> feed_stdin();
    asio::awaitable<void> feed_chunk();
    asio::awaitable<void> feed_records(std::span<const record> records);
    asio::awaitable<std::optional<std::size_t>> read_stdin(bool reports_pause);
    asio::awaitable<void> keep_last_line();
    void report_held_lines(const record_batch& batch);
    std::string choose_remedy(const input_fault& fault) const;
    tracked_task track_listed_task(std::uint64_t number) const;
    input_task load_listed_task(std::uint64_t number, std::string& body) const;
    input_task parse_record(const record& source);
    bad_record make_refusal(const tracked_task& task, std::error_code fault) const;

    asio::any_io_executor executor_;
    const producer_options& options_;
    reporter& log_;
    task_sink sink_;
    json_task_reader json_;
    input_reader reader_;
    std::vector<char> chunk_;
    repeat_filter warnings_;
    bool is_file_;              // stdin is a regular file
    bool has_unparsed_ = false; // the reader holds lines until more input comes
    std::optional<status_flags_guard> stdin_flags_;
    std::optional<asio::posix::stream_descriptor> stdin_;
    state state_ = state::reading;
    bool is_read_to_end_ = false;
    bool is_abandoned_ = false;
    std::uint64_t last_line_ = 0;
    std::uint64_t last_unparsed_line_ = 0;
    bool has_reported_held_lines_ = false;
    std::optional<advice> error_;
};

} // namespace taskwire::tools::producer
