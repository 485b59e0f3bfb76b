#pragma once

#include <poll.h>

#include <taskwire/loop_client.hpp>

#include "programs.hpp"

namespace taskwire::test::lives {

/// A program that uses `loop_client`. It dispatches one callback at a time, so it sees few
/// deliveries besides those that it asks for. It acknowledges any delivery that arrives while it
/// waits for another callback.
class loop_program {
  public:
    loop_program(const plan& life, const client_options& options, journal& log)
        : life_(life),
          log_(log),
          client_(options, {.on_error = [this](const failure& fault) { report(fault); },
                            .dispatch_count_max = 1,
                            .on_throw = life.handler.on_throw,
                            .requeue_pause = life.handler.requeue_pause,
                            .attempts_max = life.handler.attempts_max}) {}

    void declare(const spec::queue::declare& method) { client_.request(method); }
    /// Waits until the consumer is subscribed, which a delivery or the reply to a later request
    /// shows. After a delivery, a planned cut may still fail that request.
    void start(std::string_view queue, const consumer_options& options) {
        consumer_ = client_.consume(queue, options, [this](const delivery& message) {
            has_begun_ = true;
            handle(message);
        });
        client_.request(spec::queue::declare{.queue = queue, .passive = true},
                        [this](const failure& fault, const auto&) {
                            if (!std::exchange(has_begun_, true))
                                report(fault);
                        });
        await([this] { return has_begun_; });
    }
    std::uint64_t received_count() {
        client_.read_counters([this](const counters& totals) { totals_ = totals; });
        await([this] { return totals_.has_value(); });
        return std::exchange(totals_, std::nullopt)->delivered;
    }

    std::optional<receipt> receive(reaction response, std::chrono::milliseconds timeout) {
        permit_ = response;
        dispatch_until([this] { return !permit_ || log_.has_errors(); }, timeout);
        permit_.reset();
        return std::exchange(handled_, std::nullopt);
    }
    got get(std::string_view queue) {
        client_.request(spec::basic::get{queue}, [this](const failure& fault, got reply) {
            report(fault);
            reply_ = std::move(reply);
        });
        await([this] { return reply_.has_value(); });
        return *std::exchange(reply_, std::nullopt);
    }

    void ack(const receipt& held) { client_.ack(held.id); }
    void nack(const receipt& held, bool requeue) { client_.nack(held.id, requeue); }
    void reject(const receipt& held, bool requeue) { client_.reject(held.id, requeue); }
    /// This API reports no result.
    std::optional<settle_result> ack_up_to(delivery_id last) {
        client_.ack_up_to(last);
        return {};
    }
    std::optional<settle_result> nack_up_to(delivery_id last, bool requeue) {
        client_.nack_up_to(last, requeue);
        return {};
    }

    void pause() {
        client_.pause(consumer_, on_done());
        await_done();
    }
    void resume() {
        client_.resume(consumer_, on_done());
        await_done();
    }
    void set_prefetch(std::uint16_t count) {
        client_.set_prefetch(consumer_, count, on_done());
        await_done();
    }
    void cancel() { client_.cancel(consumer_); }

    void end() {
        if (life_.end == ending::destroy)
            return;
        client_.close();
        await([this] { return client_.is_closed(); });
    }

  private:
    void handle(const delivery& message) {
        const auto arrival = record_arrival(log_, event_kind::delivered, message);
        if (permit_)
            handled_ = arrival;
        const auto response = std::exchange(permit_, std::nullopt).value_or(reaction::finish);
        fail_if_planned(log_, {arrival}, response);
        if (response == reaction::finish) {
            log_.add({event_kind::finished, arrival.message});
            ack(arrival);
        }
    }

    void report(const failure& fault) {
        if (fault)
            log_.add_error(describe(fault));
    }
    loop_client::callback<const failure&> on_done() {
        return [this](const failure& fault) {
            report(fault);
            is_done_ = true;
        };
    }
    void await_done() {
        await([this] { return std::exchange(is_done_, false); });
    }

    template <class Condition>
    bool dispatch_until(const Condition& is_met, std::chrono::milliseconds timeout) {
        const auto deadline = std::chrono::steady_clock::now() + timeout;
        pollfd watched{.fd = client_.descriptor(), .events = POLLIN, .revents = 0};
        while (!is_met()) {
            const auto rest = std::chrono::ceil<std::chrono::milliseconds>(
                deadline - std::chrono::steady_clock::now());
            if (rest <= 0ms)
                return false;
            if (::poll(&watched, 1, static_cast<int>(rest.count())) > 0)
                client_.dispatch();
        }
        return true;
    }
    template <class Condition>
    void await(const Condition& is_met) {
        if (!dispatch_until(is_met, patience))
            throw std::runtime_error{"a callback was not called"};
    }

    const plan& life_;
    journal& log_;
    std::optional<reaction> permit_;
    std::optional<receipt> handled_;
    std::optional<got> reply_;
    std::optional<counters> totals_;
    bool has_begun_ = false;
    bool is_done_ = false;
    loop_client client_;
    loop_client::consumer_id consumer_;
};

} // namespace taskwire::test::lives
