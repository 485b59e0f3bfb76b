#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <string>
#include <vector>

#include <taskwire/blocking.hpp>

#include "history.hpp"
#include "plan.hpp"

namespace taskwire::test::lives {

/// The queue of a life, and the other programs that use it: a producer, a second consumer, and the
/// reader of all that is left. Its calls throw if the broker fails them.
class surroundings {
  public:
    /// Creates the queue, with its backlog.
    surroundings(const queue_plan& queue, const client_options& options, journal& log);
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    /// Deletes the queue, and those that belong to it.
    ~surroundings();

    const std::string& queue_name() const { return name_; }
    spec::queue::declare declaration() const {
        return {.queue = name_, .durable = true, .arguments = arguments_};
    }

    /// Starts the steady producer and the busy consumer, if the plan has them.
    void start_others();
    /// Publishes messages without waiting for their confirms.
    void feed(int count);
    int fed_count();
    /// Call this after the program has ended. It reads all messages of the queue, its failed queue
    /// and its dead-letter queue, and keeps reading while `is_incomplete` returns true, up to a
    /// timeout.
    void read_rest(const std::function<bool()>& is_incomplete);

  private:
    void await_confirms();
    void await_counts(const std::string& queue,
                      const std::function<bool(const spec::queue::declare_ok&)>& is_met) const;
    void publish(const std::string& queue, const spec::basic::properties& properties, int count);
    void feed_backlog();
    void spend_attempt(const std::string& source, const std::string& destination) const;
    void read_side_queues();
    bool read_within(std::chrono::milliseconds timeout);
    void stop_others();

    const queue_plan& queue_;
    journal& log_;
    std::string name_;
    std::vector<std::string> other_queues_;
    table arguments_;
    blocking::client client_;
    blocking::batch messages_;
    blocking::consumer idle_consumer_;
    blocking::consumer reader_;
    int last_message_ = -1;
    bool has_read_last_ = false;

    std::mutex feed_mutex_;
    int fed_count_ = 0;

    std::atomic<bool> is_stopping_ = false;
    std::future<void> producer_;
    std::future<void> busy_consumer_;
};

} // namespace taskwire::test::lives
