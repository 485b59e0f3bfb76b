#pragma once

#include <broker/queues.hpp>
#include <status/queue_status.hpp>
#include <status/roll_caller.hpp>
#include <task_format/retry_delays.hpp>

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace taskwire::tools::status {

struct reader_options {
    retry_delays retries;                         // besides those that the workers report
    std::string failed_queue = {};                // "": QUEUE.failed
    std::chrono::milliseconds answer_time{1'000}; // of the workers
};

/// Reads the status of queues. It creates nothing, and connects again when it needs to.
/// *Lifetimes*: it must outlive its coroutines. *Thread safety*: none; everything on the strand.
class status_reader {
  public:
    status_reader(const strand& executor, const connect_options& to, reader_options options);

    /// *Errors*: throws taskwire::error if the broker cannot be reached.
    asio::awaitable<std::vector<queue_status>> read(std::vector<std::string> queues);
    /// Forgets which queues and markers were missing.
    void refresh() { missing_until_.clear(); }
    /// For good, and without waiting.
    void close();

    carrier& connection() { return by_; }
    std::string failed_queue_for(const std::string& queue) const;

  private:
    using clock = std::chrono::steady_clock;

    asio::awaitable<roll_call> prepare_roll_call(queue_status& of);
    asio::awaitable<void> read_pause_of(queue_status& of);
    void add_answers(queue_status& of, roll_call call) const;
    asio::awaitable<void> count_tasks(queue_status& of, broker_version version);
    /// `needs_proof`: a zero counts only if the queue's leader confirms it.
    asio::awaitable<queue_answer> ask_for(std::string queue, bool needs_proof);
    /// 0 if it is missing.
    asio::awaitable<count> count_in(std::string queue, bool needs_proof, queue_status& of);
    bool is_known_as_missing(const std::string& name) const;
    advice advise_on(const error& fault, const std::string& queue) const;

    reader_options options_;
    carrier by_;
    roll_caller caller_;
    /// The broker logs each question about something that is missing as an error.
    std::map<std::string, clock::time_point> missing_until_;
};

} // namespace taskwire::tools::status
