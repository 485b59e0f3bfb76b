#pragma once

#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>

#include <asio/bind_executor.hpp>
#include <asio/thread_pool.hpp>

#include "asio_programs.hpp"

namespace taskwire::test::lives {

/// Its handlers run at full speed on a thread pool. They requeue two of three first deliveries
/// themselves, and leave the others to `run`.
class pool_program : public consumer_program {
  public:
    using consumer_program::consumer_program;
    pool_program(const pool_program&) = delete;
    pool_program& operator=(const pool_program&) = delete;
    ~pool_program() {
        if (!run_.valid())
            return;
        consumer_.close([](std::error_code) {});
        run_.wait_for(patience);
    }

    void start(std::string_view queue, const consumer_options& options) {
        subscribe(queue, options);
        const auto on_batch = asio::bind_executor(
            threads_, [this](std::span<const delivery> batch) { handle(batch); });
        const auto on_message = asio::bind_executor(
            threads_, [this](const delivery& message) { handle({&message, 1}); });
        run_ = life_.batching
                   ? consumer_.run_batches(on_batch, *life_.batching, life_.handler, use_future)
                   : consumer_.run(on_message, life_.handler, use_future);
    }

    std::optional<receipt> receive(reaction /*response*/, std::chrono::milliseconds timeout) {
        std::unique_lock lock{mutex_};
        if (!has_handled_.wait_for(lock, timeout, [this] { return !handled_.empty(); }))
            return {};
        const auto first = handled_.front();
        handled_.pop_front();
        return first;
    }

    void end() {
        take(start_end());
        take(std::move(run_));
    }

  private:
    /// A close can come between any handler's last line and its return.
    void handle(std::span<const delivery> batch) {
        const auto success =
            life_.end == ending::drain ? event_kind::finished : event_kind::overtaken;
        const auto arrivals = record_call(log_, batch);
        for (const auto& arrival : arrivals) {
            const bool requeues = !arrival.is_redelivered && arrival.message % 3 != 0;
            log_.add({requeues ? event_kind::requeued : success, arrival.message});
            if (requeues && life_.awaits_own_settlement)
                consumer_.nack(arrival.id, /*requeue=*/true, use_future).get();
            else if (requeues)
                consumer_.nack(arrival.id, /*requeue=*/true, ignore);
        }
        const std::scoped_lock lock{mutex_};
        handled_.insert(handled_.end(), arrivals.begin(), arrivals.end());
        has_handled_.notify_one();
    }

    std::mutex mutex_;
    std::condition_variable has_handled_;
    std::deque<receipt> handled_;
    asio::thread_pool threads_{4};
    std::future<void> run_;
};

} // namespace taskwire::test::lives
