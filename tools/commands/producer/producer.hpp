#pragma once

#include <commands/producer/doubtful_tasks.hpp>
#include <commands/producer/input_loop.hpp>
#include <commands/producer/options.hpp>
#include <commands/producer/publish_target.hpp>
#include <commands/producer/rejects_file.hpp>
#include <commands/producer/result_collector.hpp>
#include <commands/producer/run_report.hpp>
#include <commands/producer/task_ledger.hpp>
#include <common/console/reporter.hpp>
#include <common/console/status_ticker.hpp>
#include <common/io/end_signals.hpp>
#include <common/io/output.hpp>
#include <common/io/wake_up.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/connection_watch.hpp>

#include <taskwire/client.hpp>
#include <taskwire/publisher.hpp>

#include <asio/io_context.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::producer {

/// One run of `taskwire producer`: publishes the tasks of its input loop within a window, and gives
/// the outcome of each to the ledger. Outcomes come back as callbacks, so that a task costs no
/// coroutine. Everything runs on one thread. *Lifetimes*: its arguments must outlive it.
class producer {
  public:
    producer(asio::io_context& io, const producer_options& options, const connect_options& to,
             reporter& says);

    /// Returns the exit status. Call it once.
    int run();

  private:
    using clock = std::chrono::steady_clock;
    enum class link_state {
        needed,
        lost,     // the connection is lost, and the loss has been reported
        released, // all tasks are settled: the connection may end
    };

    // producer.cpp: the course of a run
    asio::awaitable<void> work();
    client_options make_client_options();
    bool shares_connection() { return results_ && results_->replies().shares_connection(); }
    asio::awaitable<void> find_target();
    asio::awaitable<void> open_publisher();
    asio::awaitable<void> change_channel();
    asio::awaitable<void> publish_input();
    task_sink make_sink();
    asio::awaitable<void> save_rest();
    asio::awaitable<void> await_end();
    asio::awaitable<void> await_results(result_collector& results);
    bool awaits_confirms() const;
    bool awaits_results() const;
    void on_closed(const close_reason& why);
    void on_signal(int number);
    void stop();
    int finish();

    // producer_tasks.cpp: the course of a task
    bool is_rejects_reader_behind() const;
    bool has_room(const input_task& task) const;
    asio::awaitable<void> await_room(const input_task& task);
    void take(input_task& task);
    asio::awaitable<void> take_piece(const record& piece);
    bool is_full(std::size_t size) const;
    bool lacks_delay_queue(const task_overrides* task) const;
    asio::awaitable<void> add_delay_queues(const task_overrides* task);
    void publish(input_task& task);
    void on_outcome(std::uint64_t number, const publish_outcome& outcome,
                    doubtful_tasks::attempt which);
    void on_found(const doubtful_tasks::task& task, doubtful_tasks::finding found,
                  doubtful_tasks::attempt next);
    task_outcome explain(const tracked_task& task, const publish_outcome& outcome);
    void settle(std::uint64_t number, task_outcome outcome);
    void on_lost(const advice& why);

    const producer_options& options_;
    reporter& says_;
    advice_context context_;

    asio::io_context& io_;
    strand strand_;
    connection_pool pool_;
    end_signals signals_;
    wake_up changed_; // wakes work() when its state may have changed
    status_ticker progress_;
    input_loop input_;
    task_ledger ledger_;
    run_report report_{options_, ledger_, says_};
    std::optional<output> output_; // of --print
    rejects_file rejects_;
    std::optional<result_collector> results_; // of --wait

    connection_watch watch_;
    client client_;
    publisher publisher_;
    publish_target target_{options_, context_, says_, report_};
    message_builder messages_;
    doubtful_tasks doubtful_;
    link_state link_ = link_state::needed;
    bool blocked_ = false;
    /// True while a task whose confirm has timed out still occupies the publisher's window.
    bool overdue_ = false;
};

} // namespace taskwire::tools::producer
