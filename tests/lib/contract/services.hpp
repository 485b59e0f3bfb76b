#pragma once

#include <functional>
#include <future>
#include <span>

#include "watched_queue.hpp"

/// A program that leaves settling and retries to the library, in each of the three APIs. Its
/// handler runs on another thread than the test, until `stop`.
namespace taskwire::test {

using message_handler = std::function<void(const delivery&)>;
using batch_handler = std::function<void(std::span<const delivery>)>;

inline constexpr auto endless = std::chrono::milliseconds::max();

/// A handler that records each batch as its bodies, such as "a b c".
inline batch_handler recording(journal& calls) {
    return [&calls](std::span<const delivery> batch) {
        std::string bodies;
        for (const auto& row : batch)
            bodies.append(bodies.empty() ? "" : " ").append(row.body());
        calls.add(bodies);
    };
}

class asio_service {
  public:
    asio_service(const client_options& options, const run_options& retries)
        : retries_(retries), client_(take(client::open(thread_.executor(), options, use_future))) {}
    ~asio_service() {
        client_.close([](std::error_code) {});
    }

    void declare(const spec::queue::declare& method) { take(client_.request(method, use_future)); }
    void start(std::string_view queue, const consumer_options& options, message_handler handler) {
        consumer_ = take(client_.open_consumer(queue, options, use_future));
        run_ = consumer_.run(std::move(handler), retries_, use_future);
    }
    void start_batches(std::string_view queue, const consumer_options& options,
                       const batch_options& batching, batch_handler handler) {
        consumer_ = take(client_.open_consumer(queue, options, use_future));
        run_ = consumer_.run_batches(std::move(handler), batching, retries_, use_future);
    }
    std::uint64_t received_count() { return take(client_.read_counters(use_future)).delivered; }
    /// Throws what has ended the run.
    void await_end() { take(std::move(run_)); }
    void reject(delivery_id message) { consumer_.reject(message, /*requeue=*/false, ignore); }
    void ack_up_to(delivery_id last) { consumer_.ack_up_to(last, ignore); }
    void nack_up_to(delivery_id last, bool requeue) { consumer_.nack_up_to(last, requeue, ignore); }
    void stop() {
        take(consumer_.drain(use_future));
        take(std::move(run_));
        take(client_.close(use_future));
    }

  private:
    static constexpr auto ignore = [](settle_result) {};

    run_options retries_;
    client_thread thread_;
    client client_;
    consumer consumer_;
    std::future<void> run_;
};

class blocking_service {
  public:
    blocking_service(const client_options& options, const run_options& retries)
        : retries_(retries), client_(options) {}
    ~blocking_service() { client_.request_stop(); }

    void declare(const spec::queue::declare& method) { client_.request(method); }
    void start(std::string_view queue, const consumer_options& options, message_handler handler) {
        consumer_ = client_.open_consumer(queue, options);
        run_ = aside([this, handler = std::move(handler)] { consumer_.run(handler, retries_); });
    }
    void start_batches(std::string_view queue, const consumer_options& options,
                       const batch_options& batching, batch_handler handler) {
        consumer_ = client_.open_consumer(queue, options);
        run_ = aside([this, batching, handler = std::move(handler)] {
            consumer_.run_batches(handler, batching, retries_);
        });
    }
    std::uint64_t received_count() { return client_.read_counters().delivered; }
    /// Throws what has ended the run.
    void await_end() { take(std::move(run_)); }
    void reject(delivery_id message) { consumer_.reject(message, /*requeue=*/false); }
    void ack_up_to(delivery_id last) { consumer_.ack_up_to(last); }
    void nack_up_to(delivery_id last, bool requeue) { consumer_.nack_up_to(last, requeue); }
    void stop() {
        client_.request_stop();
        run_.get();
        client_.close();
    }

  private:
    run_options retries_;
    blocking::client client_;
    blocking::consumer consumer_;
    std::future<void> run_;
};

class loop_service {
  public:
    loop_service(const client_options& options, const run_options& retries)
        : client_(options, {.on_error = [](const failure& fault) { FAIL_CHECK(describe(fault)); },
                            .on_throw = retries.on_throw,
                            .requeue_pause = retries.requeue_pause,
                            .attempts_max = retries.attempts_max}) {}
    ~loop_service() { client_.close(); }

    void declare(const spec::queue::declare& method) { client_.request(method); }
    void start(std::string_view queue, const consumer_options& options, message_handler handler) {
        consumer_ = client_.consume(
            queue, options,
            [this, handler = std::move(handler)](const delivery& message) {
                handler(message);
                client_.ack(message);
            },
            [this](const failure&) { client_.close(); });
        run_ = aside([this] { client_.run(); });
    }
    void ack_up_to(delivery_id last) { client_.ack_up_to(last); }
    void nack_up_to(delivery_id last, bool requeue) { client_.nack_up_to(last, requeue); }
    void stop() {
        client_.cancel(consumer_);
        run_.get();
    }

  private:
    loop_client client_;
    loop_client::consumer_id consumer_;
    std::future<void> run_;
};

} // namespace taskwire::test

TYPE_TO_STRING_AS("asio", taskwire::test::asio_service);
TYPE_TO_STRING_AS("blocking", taskwire::test::blocking_service);
TYPE_TO_STRING_AS("loop", taskwire::test::loop_service);
