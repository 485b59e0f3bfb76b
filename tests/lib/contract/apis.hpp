#pragma once

#include <poll.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <lib/client.hpp>
#include <taskwire/blocking.hpp>
#include <taskwire/client.hpp>
#include <taskwire/loop_client.hpp>

/// A program with one consumer, in each of the three APIs, behind the same calls.
namespace taskwire::test {

inline constexpr publisher_options forgetful{.report_unread_failures = false};

/// Calls a function, and returns the code of the error that it throws, if any.
template <class Function>
std::error_code error_in(const Function& function) {
    try {
        function();
    } catch (const error& fault) {
        return fault.code();
    }
    return {};
}

class asio_api {
  public:
    explicit asio_api(const client_options& options)
        : client_(take(client::open(thread_.executor(), options, use_future))) {}

    table server_properties() { return take(client_.server_properties(use_future)); }
    void declare(const spec::queue::declare& method) { take(client_.request(method, use_future)); }
    std::error_code try_declare(const spec::queue::declare& method) {
        return error_in([&] { declare(method); });
    }
    void consume(std::string_view queue, const consumer_options& options) {
        consumer_ = take(client_.open_consumer(queue, options, use_future));
    }
    /// Opens a further consumer, whose deliveries stay unsettled.
    void add_consumer(std::string_view queue, const consumer_options& options) {
        others_.push_back(take(client_.open_consumer(queue, options, use_future)));
    }
    std::string consumer_tag() { return take(consumer_.consumer_tag(use_future)); }
    /// Returns the reply.
    template <class Method>
    auto request(const Method& method) {
        return take(client_.request(method, use_future));
    }
    std::optional<delivery> next_within(std::chrono::milliseconds time) {
        return consumer_.next_within(time, use_future).get();
    }
    delivery get(std::string_view queue) {
        return take(client_.request(spec::basic::get{queue}, use_future)).message;
    }

    void ack(delivery_id message) {
        if (consumer_)
            consumer_.ack(message, ignore);
        else
            client_.ack(message, ignore);
    }
    void nack(delivery_id message, bool requeue) { consumer_.nack(message, requeue, ignore); }
    void reject(delivery_id message, bool requeue) { consumer_.reject(message, requeue, ignore); }
    void nack_up_to(delivery_id last, bool requeue) { consumer_.nack_up_to(last, requeue, ignore); }

    void publish_and_forget() {
        if (!publisher_)
            publisher_ = take(client_.open_publisher(forgetful, use_future));
        publisher_.publish({.mandatory = false}, {}, "", [](const publish_outcome&) {});
    }
    bool is_connected() const { return client_.is_connected(); }
    bool is_blocked() const { return client_.is_blocked(); }

    void pause() { take(consumer_.pause(use_future)); }
    void resume() { take(consumer_.resume(use_future)); }
    void set_prefetch(std::uint16_t count) { take(consumer_.set_prefetch(count, use_future)); }
    std::error_code try_pause() {
        return error_in([this] { pause(); });
    }
    std::error_code try_set_prefetch(std::uint16_t count) {
        return error_in([&] { set_prefetch(count); });
    }
    void cancel() { take(consumer_.cancel(use_future)); }
    void close_consumer() { take(consumer_.close(use_future)); }
    void close() { take(client_.close(use_future)); }

  private:
    static constexpr auto ignore = [](settle_result) {};

    client_thread thread_;
    client client_;
    consumer consumer_;
    std::vector<consumer> others_;
    publisher publisher_;
};

class blocking_api {
  public:
    explicit blocking_api(const client_options& options) : client_(options) {}

    void declare(const spec::queue::declare& method) { client_.request(method); }
    std::error_code try_declare(const spec::queue::declare& method) {
        return error_in([&] { declare(method); });
    }
    void consume(std::string_view queue, const consumer_options& options) {
        consumer_ = client_.open_consumer(queue, options);
    }
    void add_consumer(std::string_view queue, const consumer_options& options) {
        others_.push_back(client_.open_consumer(queue, options));
    }
    std::string consumer_tag() { return consumer_.consumer_tag(); }
    table server_properties() { return client_.server_properties(); }
    template <class Method>
    auto request(const Method& method) {
        return client_.request(method);
    }
    std::optional<delivery> next_within(std::chrono::milliseconds time) {
        return consumer_.next_within(time);
    }
    delivery get(std::string_view queue) {
        return client_.request(spec::basic::get{queue}).message;
    }

    void ack(delivery_id message) { consumer_ ? consumer_.ack(message) : client_.ack(message); }
    void nack(delivery_id message, bool requeue) { consumer_.nack(message, requeue); }
    void reject(delivery_id message, bool requeue) { consumer_.reject(message, requeue); }
    void nack_up_to(delivery_id last, bool requeue) { consumer_.nack_up_to(last, requeue); }

    void publish_and_forget() {
        if (!messages_)
            messages_ = blocking::batch{client_.open_publisher(forgetful)};
        messages_.publish({.mandatory = false}, {}, "");
    }
    bool is_connected() const { return client_.is_connected(); }
    bool is_blocked() const { return client_.is_blocked(); }

    void pause() { consumer_.pause(); }
    void resume() { consumer_.resume(); }
    void set_prefetch(std::uint16_t count) { consumer_.set_prefetch(count); }
    std::error_code try_pause() {
        return error_in([this] { pause(); });
    }
    std::error_code try_set_prefetch(std::uint16_t count) {
        return error_in([&] { set_prefetch(count); });
    }
    void cancel() { consumer_.cancel(); }
    void close_consumer() { consumer_.close(); }
    void close() { client_.close(); }

  private:
    blocking::client client_;
    blocking::consumer consumer_;
    std::vector<blocking::consumer> others_;
    blocking::batch messages_;
};

/// It dispatches one callback at a time, so the program sees only the deliveries that it asks for.
class loop_api {
  public:
    explicit loop_api(const client_options& options)
        : client_(options, {.on_error = [](const failure& fault) { FAIL_CHECK(describe(fault)); },
                            .dispatch_count_max = 1}) {}

    void declare(const spec::queue::declare& method) { client_.request(method); }
    std::error_code try_declare(const spec::queue::declare& method) {
        client_.request(method,
                        [this](const failure& fault, const auto&) { outcome_ = fault.code; });
        return await_outcome();
    }
    void consume(std::string_view queue, const consumer_options& options) {
        consumer_ = client_.consume(
            queue, options, [this](delivery message) { arrived_ = std::move(message); },
            [this](const failure& reason) { end_ = reason; });
    }
    void add_consumer(std::string_view queue, const consumer_options& options) {
        client_.consume(queue, options, [](const delivery&) {});
    }
    std::string consumer_tag() {
        return await_result<std::string>(
            [this](auto done) { client_.consumer_tag(consumer_, std::move(done)); });
    }
    table server_properties() {
        return await_result<table>(
            [this](auto done) { client_.server_properties(std::move(done)); });
    }
    template <class Method>
    auto request(const Method& method) {
        return await_result<loop_client::reply<Method>>(
            [&](auto done) { client_.request(method, std::move(done)); });
    }
    /// Like the other APIs, it throws if the consumer has failed.
    std::optional<delivery> next_within(std::chrono::milliseconds time) {
        run_until([this] { return arrived_ || end_; }, time);
        if (!arrived_ && end_)
            throw error{end_};
        return std::exchange(arrived_, std::nullopt);
    }
    delivery get(std::string_view queue) {
        client_.request(spec::basic::get{queue},
                        [this](const failure&, got reply) { arrived_ = std::move(reply.message); });
        return next_within(patience).value();
    }

    void ack(delivery_id message) { client_.ack(message); }
    void nack(delivery_id message, bool requeue) { client_.nack(message, requeue); }
    void reject(delivery_id message, bool requeue) { client_.reject(message, requeue); }
    void nack_up_to(delivery_id last, bool requeue) { client_.nack_up_to(last, requeue); }

    void publish_and_forget() {
        client_.publish({.mandatory = false}, {}, "", [](const publish_outcome&) {});
    }
    bool is_connected() const { return client_.is_connected(); }
    bool is_blocked() const { return client_.is_blocked(); }

    void pause() { client_.pause(consumer_); }
    void resume() { client_.resume(consumer_); }
    void set_prefetch(std::uint16_t count) { client_.set_prefetch(consumer_, count); }
    std::error_code try_pause() {
        client_.pause(consumer_, [this](const failure& fault) { outcome_ = fault.code; });
        return await_outcome();
    }
    std::error_code try_set_prefetch(std::uint16_t count) {
        client_.set_prefetch(consumer_, count,
                             [this](const failure& fault) { outcome_ = fault.code; });
        return await_outcome();
    }
    void cancel() { client_.cancel(consumer_); }
    /// A consumer of this API has no close of its own.
    void close_consumer() { close(); }
    void close() {
        client_.close();
        run_until([this] { return client_.is_closed(); }, patience);
        REQUIRE(client_.is_closed());
    }

  private:
    template <class Condition>
    void run_until(Condition is_met, std::chrono::milliseconds silence_max) {
        pollfd watched{.fd = client_.descriptor(), .events = POLLIN, .revents = 0};
        while (!is_met() && ::poll(&watched, 1, static_cast<int>(silence_max.count())) > 0)
            client_.dispatch();
    }
    /// Passes a callback to `start`, and returns its result or throws its failure.
    template <class Result, class Function>
    Result await_result(const Function& start) {
        std::optional<std::pair<failure, Result>> answer;
        start([&answer](const failure& fault, Result result) {
            answer.emplace(fault, std::move(result));
        });
        run_until([&answer] { return answer.has_value(); }, patience);
        if (answer.value().first)
            throw error{answer->first};
        return std::move(answer->second);
    }
    std::error_code await_outcome() {
        run_until([this] { return outcome_.has_value(); }, patience);
        return std::exchange(outcome_, std::nullopt).value();
    }

    std::optional<delivery> arrived_;
    std::optional<std::error_code> outcome_;
    failure end_; ///< of the consumer
    loop_client client_;
    loop_client::consumer_id consumer_;
};

} // namespace taskwire::test

TYPE_TO_STRING_AS("asio", taskwire::test::asio_api);
TYPE_TO_STRING_AS("blocking", taskwire::test::blocking_api);
TYPE_TO_STRING_AS("loop", taskwire::test::loop_api);
