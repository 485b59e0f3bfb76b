#pragma once

#include <condition_variable>
#include <future>
#include <mutex>

#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/client.hpp>

#include "programs.hpp"

namespace taskwire::test::lives {

/// What the programs on an asynchronous client share.
class asynchronous_program {
  public:
    asynchronous_program(const plan& life, const client_options& options, journal& log)
        : life_(life),
          log_(log),
          client_(take(client::open(thread_.executor(), options, use_future))) {}
    asynchronous_program(const asynchronous_program&) = delete;
    asynchronous_program& operator=(const asynchronous_program&) = delete;
    ~asynchronous_program() {
        client_ = {};
        if (!thread_.ended())
            log_.add_error("the client goes on after its last handle");
    }

    void declare(const spec::queue::declare& method) { take(client_.request(method, use_future)); }
    std::uint64_t received_count() { return take(client_.read_counters(use_future)).delivered; }

  protected:
    static constexpr auto ignore = [](settle_result) {};

    const plan& life_;
    journal& log_;
    client_thread thread_;
    client client_;
};

class consumer_program : public asynchronous_program {
  public:
    using asynchronous_program::asynchronous_program;

    void pause() { take(consumer_.pause(use_future)); }
    void resume() { take(consumer_.resume(use_future)); }
    void set_prefetch(std::uint16_t count) { take(consumer_.set_prefetch(count, use_future)); }
    void cancel() { take(consumer_.cancel(use_future)); }

  protected:
    void subscribe(std::string_view queue, const consumer_options& options) {
        consumer_ = take(client_.open_consumer(queue, options, use_future));
    }
    std::future<void> start_end() {
        if (life_.end == ending::drain)
            return consumer_.drain(use_future);
        return life_.end == ending::close_consumer ? consumer_.close(use_future)
                                                   : client_.close(use_future);
    }

    consumer consumer_;
};

class asio_program : public consumer_program {
  public:
    using consumer_program::consumer_program;

    void start(std::string_view queue, const consumer_options& options) {
        subscribe(queue, options);
    }
    std::optional<delivery> next_within(std::chrono::milliseconds timeout) {
        return consumer_.next_within(timeout, use_future).get();
    }
    std::optional<receipt> receive(reaction response, std::chrono::milliseconds timeout) {
        return receive_next(*this, log_, response, timeout);
    }
    got get(std::string_view queue) {
        return take(client_.request(spec::basic::get{queue}, use_future));
    }

    void ack(const receipt& held) {
        held.is_from_get ? client_.ack(held.id, ignore) : consumer_.ack(held.id, ignore);
    }
    void nack(const receipt& held, bool requeue) {
        held.is_from_get ? client_.nack(held.id, requeue, ignore)
                         : consumer_.nack(held.id, requeue, ignore);
    }
    void reject(const receipt& held, bool requeue) {
        held.is_from_get ? client_.reject(held.id, requeue, ignore)
                         : consumer_.reject(held.id, requeue, ignore);
    }
    std::optional<settle_result> ack_up_to(delivery_id last) {
        return take(consumer_.ack_up_to(last, use_future));
    }
    std::optional<settle_result> nack_up_to(delivery_id last, bool requeue) {
        return take(consumer_.nack_up_to(last, requeue, use_future));
    }

    void end() {
        if (life_.end != ending::destroy)
            take(start_end());
    }
};

/// Each call of its handler waits until `receive` has chosen a reaction for it, or the end begins.
class run_program : public consumer_program {
  public:
    using consumer_program::consumer_program;
    run_program(const run_program&) = delete;
    run_program& operator=(const run_program&) = delete;
    /// After an error, handlers still wait, and they refer to this object.
    ~run_program() {
        if (!run_.valid())
            return;
        consumer_.close([](std::error_code) {});
        open_gate(phase::closing);
        run_.wait_for(patience);
    }

    void start(std::string_view queue, const consumer_options& options) {
        subscribe(queue, options);
        gate_.emplace(consumer_.get_executor(), asio::steady_timer::time_point::max());
        const auto on_batch = [this](std::span<const delivery> batch) { return handle(batch); };
        const auto on_message = [this](const delivery& message) { return handle({&message, 1}); };
        run_ = life_.batching
                   ? consumer_.run_batches(on_batch, *life_.batching, life_.handler, use_future)
                   : consumer_.run(on_message, life_.handler, use_future);
    }

    std::optional<receipt> receive(reaction response, std::chrono::milliseconds timeout) {
        if (run_.wait_for(0s) == std::future_status::ready)
            run_.get(); // throws if it has failed
        std::unique_lock lock{mutex_};
        permit_ = response;
        asio::post(consumer_.get_executor(), [this] { gate_->cancel(); });
        has_reacted_.wait_for(lock, timeout, [this] { return !permit_; });
        permit_.reset();
        return std::exchange(handled_, std::nullopt);
    }

    void end() {
        if (life_.end != ending::drain)
            open_gate(phase::closing);
        auto closing = start_end();
        if (life_.end == ending::drain)
            open_gate(phase::draining);
        take(std::move(closing));
        if (run_.wait_for(patience) != std::future_status::ready)
            throw std::runtime_error{"run does not end"};
        run_.get();
    }

  private:
    enum class phase { running, draining, closing };

    /// Waits for the strand, so that no job that refers to this object is left.
    void open_gate(phase next) {
        take(asio::post(consumer_.get_executor(), use_future([this, next] {
                            phase_ = next;
                            if (next == phase::draining)
                                log_.add({event_kind::draining});
                            gate_->cancel();
                        })));
    }

    std::optional<reaction> take_permit(const receipt& arrival) {
        if (phase_ != phase::running)
            return reaction::finish;
        const std::scoped_lock lock{mutex_};
        if (permit_) {
            handled_ = arrival;
            has_reacted_.notify_one();
        }
        return std::exchange(permit_, std::nullopt);
    }

    asio::awaitable<void> handle(std::span<const delivery> batch) {
        const auto arrivals = record_call(log_, batch);
        if (life_.handler_time != 0ms) {
            asio::steady_timer work{gate_->get_executor(), life_.handler_time};
            co_await work.async_wait(asio::use_awaitable);
        }
        auto response = take_permit(arrivals.front());
        while (!response) {
            std::error_code wake_up;
            co_await gate_->async_wait(asio::redirect_error(asio::use_awaitable, wake_up));
            response = take_permit(arrivals.front());
        }
        fail_if_planned(log_, arrivals, *response);
        for (const auto& arrival : arrivals)
            log_.add({phase_ == phase::closing ? event_kind::overtaken : event_kind::finished,
                      arrival.message});
    }

    std::shared_future<void> run_;
    // Only the strand uses these two.
    std::optional<asio::steady_timer> gate_;
    phase phase_ = phase::running;

    std::mutex mutex_;
    std::condition_variable has_reacted_;
    std::optional<reaction> permit_;
    std::optional<receipt> handled_;
};

class channel_program : public asynchronous_program {
  public:
    using asynchronous_program::asynchronous_program;

    void start(std::string_view /*queue*/, const consumer_options& /*options*/) {
        channel_ = take(client_.open_channel(use_future));
        if (life_.is_transactional)
            take(channel_.request(spec::tx::select{}, use_future));
    }
    got get(std::string_view queue) {
        return take(channel_.request(spec::basic::get{queue}, use_future));
    }

    void ack(const receipt& held) { channel_.send(spec::basic::ack{held.id.delivery_tag}, ignore); }
    void nack(const receipt& held, bool requeue) {
        channel_.send(spec::basic::nack{held.id.delivery_tag, false, requeue}, ignore);
    }
    void reject(const receipt& held, bool requeue) {
        channel_.send(spec::basic::reject{held.id.delivery_tag, requeue}, ignore);
    }
    std::optional<settle_result> ack_up_to(delivery_id last) {
        return take(channel_.send(spec::basic::ack{last.delivery_tag, true}, use_future));
    }
    std::optional<settle_result> nack_up_to(delivery_id last, bool requeue) {
        return take(channel_.send(spec::basic::nack{last.delivery_tag, true, requeue}, use_future));
    }

    void publish(std::string_view queue, int message) {
        channel_.publish({.routing_key = queue}, {}, std::to_string(message),
                         [&log = log_](std::error_code fault) {
                             if (fault)
                                 log.add_error("publish: " + fault.message());
                         });
    }
    void commit() { take(channel_.request(spec::tx::commit{}, use_future)); }
    void rollback() { take(channel_.request(spec::tx::rollback{}, use_future)); }

    void end() {
        if (life_.end == ending::close_consumer)
            take(channel_.close(use_future));
        if (life_.end == ending::close_client)
            take(client_.close(use_future));
    }

  private:
    channel channel_;
};

} // namespace taskwire::test::lives
