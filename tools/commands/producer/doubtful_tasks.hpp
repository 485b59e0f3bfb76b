#pragma once

#include <common/io/wake_up.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/broker/connection_watch.hpp>

#include <taskwire/client.hpp>
#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/publish_outcome.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::producer {

/// Tasks that the broker has returned or could not take. Perhaps nobody answers for their queue
/// now, because its node is down or it has no leader: then they wait here until it is back, for as
/// long as --reconnect allows. Since the broker may answer for the queue only then, each gets
/// another try, until the queue itself has refused one. *Lifetimes*: it must outlive its coroutine;
/// the pool and the watch are borrowed. *Thread safety*: none; everything on the strand.
class doubtful_tasks {
  public:
    enum class attempt {
        first,
        blind,    // again, while nobody may have answered for the queue
        informed, // again, after the queue had answered
    };
    struct task {
        std::uint64_t key = 0;
        publish_outcome outcome; // with the message
        attempt last = attempt::first;
    };
    enum class finding {
        try_again,
        was_meant, // the queue is there, or there is none
        unknown,   // see on_fault
    };
    struct handlers {
        /// `next`: what another try will be.
        std::function<void(const task&, finding, attempt next)> on_found;
        /// Nobody answers for the queue, or the connection has ended. Called before on_found.
        std::function<void(const error&)> on_fault;
        /// Has the next tries go out on another channel.
        std::function<asio::awaitable<void>()> change_channel;
    };

    doubtful_tasks(connection_pool& pool, connection_watch& watch, std::string queue,
                   handlers tell);
    doubtful_tasks(const doubtful_tasks&) = delete;
    doubtful_tasks& operator=(const doubtful_tasks&) = delete;
    ~doubtful_tasks() = default;

    /// Asks for the queue, unless it is asking already.
    void add(const client& on, task what);
    bool is_empty() const { return tasks_.empty(); }

  private:
    enum class answer {
        none,
        gone,
        empty,    // or without a leader, which would count the messages
        consumed, // empty, but with consumers
        filled,
        refusing, // empty, and it has nacked another try itself
    };

    asio::awaitable<void> find_queue(client on);
    asio::awaitable<void> ask(client on);
    asio::awaitable<bool> is_refusing(client broker, answer before);
    asio::awaitable<bool> is_classic(client broker);
    asio::awaitable<void> prepare_another_try();
    bool has_answered() const { return answer_ == answer::filled || answer_ == answer::refusing; }
    attempt next_attempt(const task& what) const;
    finding judge(const task& what) const;

    connection_pool& pool_;
    connection_watch& watch_;
    std::string queue_;
    handlers tell_;
    std::vector<task> tasks_;
    int asked_ = 0;
    answer answer_ = answer::none;
    std::chrono::steady_clock::time_point tried_at_; // when tasks were last published again
    std::optional<bool> is_classic_;                 // unknown until the broker has been asked
    wake_up never_woken_;
    proto::growing_pause backoff_{std::chrono::milliseconds{100}, std::chrono::seconds{30}};
};

} // namespace taskwire::tools::producer
