#pragma once

#include <broker/advice.hpp>
#include <console/reporter.hpp>
#include <failed/options.hpp>
#include <failed/queue_reader.hpp>
#include <failed/result.hpp>
#include <failed/returner.hpp>
#include <failed/run_marks.hpp>
#include <io/end_signals.hpp>
#include <io/wake_up.hpp>
#include <task_format/message_id.hpp>

#include <taskwire/client.hpp>

#include <asio/io_context.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::failed {

/// One run of `taskwire-worker failed`: reads the failed queue, does with the chosen tasks what is
/// asked, and gives the others back. A lost connection ends it.
/// If QUEUE is the name of a failed queue, it corrects the options.
/// *Lifetimes*: options and reporter are borrowed.
class inspection {
  public:
    inspection(asio::io_context& io, failed_options& options, const connect_options& to,
               reporter& say);

    inspection_result run();

  private:
    asio::awaitable<void> work();
    asio::awaitable<void> inspect();
    asio::awaitable<void> correct_names();
    connect_options with_alarm_reports(connect_options to);
    void on_blocked(bool is_blocked, std::string_view reason);
    asio::awaitable<bool> probe_for_alarm();
    asio::awaitable<bool> check_for_alarm();
    asio::awaitable<void> read_all();
    asio::awaitable<void> explain_missing_queue();
    asio::awaitable<bool> is_wanted();
    asio::awaitable<void> count_waiting();
    bool take_repeat(read_task& task);
    asio::awaitable<void> consider(read_task& task);
    void show(const delivery& task);
    asio::awaitable<void> treat(read_task task, failed_task about);
    asio::awaitable<void> retry(read_task task);
    void on_retried(read_task& task, const publish_outcome& outcome);
    void on_signal(int number);
    void show_progress();
    void fail(const advice& what);
    void stop_selecting() { is_selecting_ = false; }

    asio::io_context& io_;
    failed_options& options_;
    reporter& say_;
    advice_context context_;
    strand strand_;
    client_options how_;
    client client_;
    std::unique_ptr<queue_reader> reader_;
    wake_up probe_changed_;
    bool is_probing_ = false;
    std::string alarm_reason_; // as the broker gives it
    carrier copies_;
    run_marks marks_;
    std::unique_ptr<returner> returned_;
    uuid_source new_ids_;
    id_finder names_;
    std::vector<read_task> candidates_; // a name fits a part of their ids
    end_signals signals_;
    std::uint64_t now_s_;
    bool has_looked_ = false;  // into the queue
    bool is_selecting_ = true; // false: further tasks are only given back
    inspection_result result_;
};

} // namespace taskwire::tools::failed
