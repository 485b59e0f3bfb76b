#pragma once

#include <queues/admin/peeker.hpp>
#include <queues/stats/status_reader.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace taskwire::tools::admin {

/// Reads the tasks that wait for a retry, for `peek --retries`. Only the task at the head of a
/// retry queue can expire, so the order of the tasks must not change. Each retry queue that is read
/// at all is therefore copied whole, which keeps the order and the due times.
/// *Lifetimes*: the session and the selection are borrowed.
class retry_peeker {
  public:
    retry_peeker(session& session, const peeker_options& options, stats::reader_options reader,
                 const task_selection& selection, std::string queue, peeker::show_function show)
        : session_(session),
          options_(options),
          queue_(std::move(queue)),
          show_(std::move(show)),
          delays_(reader.retries),
          reader_(session.pool(), std::move(reader)),
          search_(selection) {}

    /// Returns the exit status.
    asio::awaitable<int> read();
    /// Prints the summary, and returns the exit status.
    exit_code summarize();

  private:
    asio::awaitable<int> read_queue(std::string name);
    asio::awaitable<void> visit(std::string source, browse::read_task task);

    session& session_;
    peeker_options options_;
    std::string queue_;
    peeker::show_function show_;
    retry_delays delays_;
    stats::status_reader reader_;
    task_search search_;
    std::unique_ptr<browse::queue_pass> pass_;
    std::uint64_t waiting_count_ = 0; // includes delayed tasks
    std::uint64_t shown_count_ = 0;
    bool is_complete_ = true;
};

} // namespace taskwire::tools::admin
