#pragma once

#include <broker/advice.hpp>
#include <broker/connection_watch.hpp>
#include <broker/high_priority_rungs.hpp>
#include <console/rate_meter.hpp>
#include <console/reporter.hpp>
#include <console/status_ticker.hpp>
#include <input/json_task.hpp>
#include <io/descriptor.hpp>
#include <io/end_signals.hpp>
#include <io/output.hpp>
#include <io/wake_up.hpp>
#include <producer/doubtful_tasks.hpp>
#include <producer/options.hpp>
#include <producer/rejects_file.hpp>
#include <producer/result_collector.hpp>
#include <producer/results.hpp>
#include <producer/tracker.hpp>
#include <task_format/message_builder.hpp>

#include <taskwire/client.hpp>
#include <taskwire/publisher.hpp>

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace taskwire::tools::producer {

/// One run of taskwire-producer: reads tasks, publishes them within a window, and reports the
/// outcome of each. One coroutine reads and publishes; outcomes come back as callbacks, so that a
/// task costs no coroutine. Everything runs on one thread.
/// *Lifetimes*: `io`, `options` and `says` must outlive it.
class producer {
  public:
    producer(asio::io_context& io, const producer_options& options, const connect_options& to,
             reporter& says);

    /// Returns the exit status. Call it once.
    int run();

  private:
    using clock = std::chrono::steady_clock;
    enum class input_state {
        reading,
        stopped, // before its end: the rest stays unread
        finished,
    };
    enum class link_state {
        needed,
        lost,     // and reported
        released, // all tasks are settled: the connection may end
    };

    // producer.cpp: the course of a run
    asio::awaitable<void> work();
    client_options make_client_options();
    asio::awaitable<void> open_publisher();
    asio::awaitable<void> change_channel();
    asio::awaitable<void> await_end();
    asio::awaitable<void> await_results(result_collector& results);
    bool awaits_confirms() const;
    bool awaits_results() const;

    // producer_input.cpp: reading and publishing
    asio::awaitable<void> publish_input();
    asio::awaitable<void> publish_listed_tasks();
    asio::awaitable<void> publish_stdin();
    asio::awaitable<void> publish_records(std::span<const record> batch);
    asio::awaitable<void> reject_piece(const record& piece);
    asio::awaitable<std::size_t> read_stdin(std::span<char> chunk);
    asio::awaitable<void> await_room(std::size_t size);
    /// Body: a view, or a string, which is not copied if it is large.
    /// `overrides`: what the task's line of --jsonl sets, or null.
    template <class Body>
    void submit(Body body, tracked_task task, const task_overrides* overrides = nullptr);

    // producer_target.cpp: where the tasks go
    asio::awaitable<void> find_target();
    asio::awaitable<bool> open_at_target();
    asio::awaitable<void> find_queue();
    asio::awaitable<void> prepare_rungs(task_start start, std::optional<std::uint8_t> priority);
    bool lacks_rung(const task_overrides& task) const;
    asio::awaitable<void> add_rungs(task_start start, std::optional<std::uint8_t> priority);
    asio::awaitable<void> find_copied_queues();
    asio::awaitable<void> look_for_moved_tasks();

    bool is_full(std::size_t size) const;
    bool is_jsonl() const { return options_.reading.format == input_format::jsonl; }
    bool is_stopped() const { return input_ == input_state::stopped; }
    bool is_unread() const { return (output_ && output_->pending() > 0) || rejects_.pending() > 0; }

    // producer_outcomes.cpp: outcomes, and the end
    std::uint64_t track(tracked_task task);
    void refuse_record(const bad_record& why, tracked_task task);
    void refuse(std::string_view text, tracked_task task);
    void settle_unsubmitted(tracked_task task, task_fate fate);
    void check_errors();
    void on_outcome(std::uint64_t key, const publish_outcome& outcome,
                    doubtful_tasks::attempt which = doubtful_tasks::attempt::first);
    bool is_doubtful(std::uint64_t key, const publish_outcome& outcome) const;
    void on_found(const doubtful_tasks::task& task, doubtful_tasks::finding found,
                  doubtful_tasks::attempt next);
    void settle(std::uint64_t key, task_fate fate);
    task_fate explain(std::uint64_t key, const publish_outcome& outcome);
    void on_overdue();
    void on_lost(advice why);
    void on_settled(const tracked_task& task, task_fate fate);
    void on_closed(const close_reason& why);
    void on_blocked(bool blocked, std::string_view reason);
    void on_stdout_failure(std::error_code fault);
    void on_output_failure(const char* what, const std::string& why,
                           const std::string& remedy = {});
    void complain(const std::string& text, const std::string& remedy = {});
    void fail(const advice& what);
    void on_signal(int number);
    void stop();
    void show_progress();
    std::string render_progress(std::size_t width);
    std::string describe_unread() const;
    bool needs_old_rejects() const;
    void finish_outputs();
    int finish();

    const producer_options& options_;
    connect_options to_;
    reporter& says_;
    advice_context context_;

    asio::io_context& io_;
    strand strand_;
    end_signals signals_;
    wake_up changed_; // what work() waits for
    status_ticker progress_;
    std::optional<status_flags_guard> stdin_flags_;
    std::optional<asio::posix::stream_descriptor> stdin_;
    std::optional<output> output_; // of --print
    rejects_file rejects_;
    std::optional<result_collector> results_; // of --wait

    connection_watch watch_;
    client client_;
    publisher publisher_;
    message_builder messages_;
    json_task_reader json_;
    task_tracker tracker_;
    doubtful_tasks doubtful_;
    std::optional<std::chrono::milliseconds> longest_rung_; // it and all shorter ones are prepared
    high_priority_rungs high_priority_{options_.queue, true, says_};

    std::optional<std::uint64_t> total_; // tasks in the input, if known
    std::optional<clock::time_point> started_;
    std::optional<clock::time_point> released_; // the link
    std::optional<rate_meter> rate_;            // of settled tasks
    std::uint64_t shown_ = 0;                   // tasks settled when progress was shown last
    input_state input_ = input_state::reading;
    link_state link_ = link_state::needed;
    bool is_stdin_read_ = false; // to its end
    bool output_failed_ = false;
    bool has_bad_lines_ = false;
    bool blocked_ = false;
    bool overdue_ = false; // a task that was given up still fills the library's window
    int second_signal_ = 0;
    std::uint64_t complaints_ = 0;
    std::uint64_t last_line_ = 0; // of the last task that has or will have an outcome
    bool is_line_cut_ = false;    // the end of that line is still to come
    std::optional<exit_code> fault_;
};

} // namespace taskwire::tools::producer
