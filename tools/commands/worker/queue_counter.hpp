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

    /// Opens a channel for read() on the main connection, if connections::may_use_main() allows it.
    asio::awaitable<void> prepare();
    void release() { channel_ = {}; }
    /// Returns a queue's counts, cheaply enough for frequent use. A zero may mean that the queue
    /// has no leader.
    asio::awaitable<queue_counts> read(std::string queue);
    /// If this is false, read() uses a side channel, where an alarm or an unconfirmed copy can
    /// delay the request.
    bool has_own_channel() const { return channel_ && !channel_.reason(); }

    /// True if the worker has no separate control connection, so survey() gets no count while tasks
    /// run.
    bool lacks_connection() const { return pool_.is_sharing(purpose::control); }
    /// Counts a queue's messages, and trusts a zero only from the leader; see tools::survey.
    asio::awaitable<queue_answer> survey(std::string queue, proof demand);
    /// Uses few channels, because workers often finish together, and share their user's limit.
    asio::awaitable<queue_answers> survey_in_parallel(const std::vector<std::string>& queues) {
        constexpr std::size_t queues_per_channel = 14;
        return tools::survey_in_parallel(pool_.control(), queues, proof::none, queues_per_channel);
    }
    /// Keeps the queue from expiring: sends a basic.get, which restarts the timer of an `expires`
    /// policy.
    asio::awaitable<void> renew(std::string queue);
    asio::awaitable<broker_facts> facts();

  private:
    connections& pool_;
    channel channel_;
};

} // namespace taskwire::tools::worker
