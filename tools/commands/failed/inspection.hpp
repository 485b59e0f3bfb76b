#pragma once

#include <commands/failed/options.hpp>
#include <commands/failed/result.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/admin/transfer.hpp>
#include <queues/browse/queue_pass.hpp>

#include <taskwire/client.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace taskwire::tools::failed {

/// One run of `taskwire failed`: reads the failed queue, does with the chosen tasks what is
/// asked, and gives the others back. A lost connection ends it.
/// If QUEUE is the name of a failed queue, it corrects the options.
/// *Lifetimes*: the session and the options are borrowed.
class inspection {
  public:
    inspection(admin::session& session, failed_options& options);

    inspection_result run();

  private:
    asio::awaitable<void> work();
    asio::awaitable<void> inspect();
    asio::awaitable<void> correct_names();
    asio::awaitable<browse::pass_end> read_failed_queue();
    browse::pass_plan make_plan(const broker_facts& facts, const browse::requeue_rule& requeues);
    asio::awaitable<void> conclude();
    asio::awaitable<void> explain_missing_queue();
    asio::awaitable<void> suggest_failed_queue_option();
    asio::awaitable<bool> is_wanted();
    asio::awaitable<void> count_waiting();
    asio::awaitable<void> consider(browse::read_task task);
    void show(const delivery& task);
    asio::awaitable<void> treat(browse::read_task task, failed_task about);
    asio::awaitable<void> open_work_queue();
    asio::awaitable<void> retry(const delivery& task, admin::outcome_handler on_outcome);
    asio::awaitable<void> count_revived(const std::vector<browse::read_task>& tasks);
    void report_doubts();
    void fail(const advice& what);

    admin::session& session_;
    failed_options& options_;
    reporter& say_;
    advice_context context_;
    client client_;
    browse::queue_pass pass_;
    uuid_source new_ids_;
    task_search search_;
    id_finder names_;
    std::optional<management::api> api_;
    std::unique_ptr<admin::move_target> target_; // QUEUE, once its name is corrected
    std::unique_ptr<admin::transfer> retries_;
    /// Tasks whose ids match an abbreviated id from the command line.
    std::vector<browse::read_task> candidates_;
    std::uint64_t now_s_;
    std::uint64_t treated_count_ = 0;
    bool has_looked_ = false; // the run has checked the failed queue
    bool has_lost_acks_ = false;
    inspection_result result_;
};

} // namespace taskwire::tools::failed
