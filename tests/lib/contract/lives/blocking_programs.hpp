#pragma once

#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include <taskwire/blocking.hpp>

#include "programs.hpp"

namespace taskwire::test::lives {

/// What the programs on a blocking client share.
class synchronous_program {
  public:
    synchronous_program(const plan& life, const client_options& options, journal& log)
        : life_(life), log_(log), client_(options) {}

    void declare(const spec::queue::declare& method) { client_.request(method); }
    std::uint64_t received_count() { return client_.read_counters().delivered; }

    void pause() { consumer_.pause(); }
    void resume() { consumer_.resume(); }
    void set_prefetch(std::uint16_t count) { consumer_.set_prefetch(count); }
    void cancel() { consumer_.cancel(); }

  protected:
    void subscribe(std::string_view queue, const consumer_options& options) {
        consumer_ = client_.open_consumer(queue, options);
    }
    void close_as_planned() {
        if (life_.end == ending::close_consumer)
            consumer_.close();
        if (life_.end == ending::close_client)
            client_.close();
    }

    const plan& life_;
    journal& log_;
    blocking::client client_;
    blocking::consumer consumer_;
};

class blocking_program : public synchronous_program {
  public:
    using synchronous_program::synchronous_program;

    void start(std::string_view queue, const consumer_options& options) {
        subscribe(queue, options);
    }
    void end() { close_as_planned(); }

    std::optional<delivery> next_within(std::chrono::milliseconds timeout) {
        return consumer_.next_within(timeout);
    }
    std::optional<receipt> receive(reaction response, std::chrono::milliseconds timeout) {
        return receive_next(*this, log_, response, timeout);
    }
    got get(std::string_view queue) { return client_.request(spec::basic::get{queue}); }

    void ack(const receipt& held) {
        held.is_from_get ? client_.ack(held.id) : consumer_.ack(held.id);
    }
    void nack(const receipt& held, bool requeue) {
        held.is_from_get ? client_.nack(held.id, requeue) : consumer_.nack(held.id, requeue);
    }
    void reject(const receipt& held, bool requeue) {
        held.is_from_get ? client_.reject(held.id, requeue) : consumer_.reject(held.id, requeue);
    }
    std::optional<settle_result> ack_up_to(delivery_id last) { return consumer_.ack_up_to(last); }
    std::optional<settle_result> nack_up_to(delivery_id last, bool requeue) {
        return consumer_.nack_up_to(last, requeue);
    }
};

/// Each call of its handler waits until `receive` has chosen a reaction for it, or the end begins.
/// It ends as the manual says: it requests a stop, waits for its threads, and closes.
class blocking_run_program : public synchronous_program {
  public:
    using synchronous_program::synchronous_program;
    blocking_run_program(const blocking_run_program&) = delete;
    blocking_run_program& operator=(const blocking_run_program&) = delete;
    ~blocking_run_program() { stop(); }

    void start(std::string_view queue, const consumer_options& options) {
        subscribe(queue, options);
        for (int count = 0; count < life_.handler.concurrency; ++count)
            threads_.push_back(std::async(std::launch::async, [this] { run(); }));
    }

    std::optional<receipt> receive(reaction response, std::chrono::milliseconds timeout) {
        std::unique_lock lock{mutex_};
        permit_ = response;
        changed_.notify_all();
        changed_.wait_for(lock, timeout, [this] { return !permit_; });
        permit_.reset();
        return std::exchange(handled_, std::nullopt);
    }

    void end() {
        stop();
        for (const auto& thread : threads_)
            if (thread.wait_for(patience) != std::future_status::ready)
                log_.add_error("run does not end");
        close_as_planned();
    }

  private:
    void run() {
        auto options = life_.handler;
        options.concurrency = 1;
        try {
            if (life_.batching)
                consumer_.run_batches([this](std::span<const delivery> batch) { handle(batch); },
                                      *life_.batching, options);
            else
                consumer_.run([this](const delivery& message) { handle({&message, 1}); }, options);
        } catch (const std::exception& fault) {
            log_.add_error(fault.what());
        }
    }

    void stop() {
        client_.request_stop();
        const std::scoped_lock lock{mutex_};
        is_stopping_ = true;
        changed_.notify_all();
    }

    void handle(std::span<const delivery> batch) {
        const auto arrivals = record_call(log_, batch);
        std::this_thread::sleep_for(life_.handler_time);
        std::unique_lock lock{mutex_};
        changed_.wait(lock, [this] { return permit_ || is_stopping_; });
        handled_ = arrivals.front();
        changed_.notify_all();
        fail_if_planned(log_, arrivals,
                        std::exchange(permit_, std::nullopt).value_or(reaction::finish));
        for (const auto& arrival : arrivals)
            log_.add({event_kind::finished, arrival.message});
    }

    std::mutex mutex_;
    std::condition_variable changed_;
    std::optional<reaction> permit_;
    std::optional<receipt> handled_;
    bool is_stopping_ = false;
    std::vector<std::future<void>> threads_;
};

} // namespace taskwire::test::lives
