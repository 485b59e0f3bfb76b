#pragma once

#include <commands/worker/connections.hpp>
#include <queues/broker/parallel_requests.hpp>

#include <string>

namespace taskwire::tools::worker {

/// Reads the counts of queues for all services.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
/// *Errors*: throws taskwire::error.
class queue_counter {
  public:
    explicit queue_counter(connections& pool) : pool_(pool) {}

    /// Opens a channel for read() on the main connection, if that is allowed now.
    asio::awaitable<void> prepare();
    void release() { channel_ = {}; }
    /// For frequent reads of a work queue. A zero may mean that the queue has no leader.
    asio::awaitable<queue_counts> read(std::string queue);
    /// If this is false, read() uses a side channel, where an alarm or an unconfirmed copy can
    /// delay it.
    bool has_own_channel() const { return channel_ && !channel_.reason(); }

    /// True if survey() is put off while tasks run.
    bool lacks_connection() const { return pool_.is_sharing(purpose::control); }
    /// See tools::survey.
    asio::awaitable<queue_answer> survey(std::string queue);
    asio::awaitable<queue_answers> survey_in_parallel(const std::vector<std::string>& queues) {
        return tools::survey_in_parallel(pool_.control(), queues, false);
    }
    /// Counts with a basic.get, which also restarts the timer of an `expires` policy.
    asio::awaitable<void> renew(std::string queue);
    asio::awaitable<broker_version> version();

  private:
    connections& pool_;
    channel channel_;
};

} // namespace taskwire::tools::worker
