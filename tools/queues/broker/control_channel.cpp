#include <queues/broker/control_channel.hpp>

#include <queues/broker/errors.hpp>

#include <asio/redirect_error.hpp>

#include <utility>
#include <vector>

namespace taskwire::tools {

namespace {

/// A channel that has received a nack is replaced once it is this old. After a publish to a queue
/// without a leader, the broker nacks the channel's messages until the old leader's node is back.
/// The minimum age avoids constant reopening when the nacks come from a full queue.
/// Source: RabbitMQ 3.10.8, rabbit_fifo_client.erl, enqueue/3.
constexpr std::chrono::seconds nacking_channel_age_max{5};

spec::basic::publish to_queue(std::string_view name) {
    return {.routing_key = name};
}

/// Keeps the library from making a message persistent that has no delivery mode, such as a probe or
/// a task that is being moved.
spec::basic::properties as_given(spec::basic::properties properties) {
    properties.delivery_mode = properties.delivery_mode.value_or(delivery_mode::omitted);
    return properties;
}

} // namespace

bool control_channel::is_open() const {
    const connection_ptr connection = connection_.lock();
    return publisher_ && connection && connection->is_open();
}

asio::awaitable<async_mutex::guard> control_channel::open_alone() {
    async_mutex::guard turn = co_await turns_.lock();
    while (awaits_confirm())
        co_await confirmed_.wait();
    co_await open();
    co_return turn;
}

/// Opens the channel if necessary. Tries a second time after a failure other than a timeout: the
/// connection may have been lost since its last use, or optional channels may have been closed.
asio::awaitable<void> control_channel::open() {
    lacks_channel_ = false;
    for (bool is_first_try = true;; is_first_try = false) {
        const connection_ptr connection = co_await pool_.connection_for(use_);
        if (is_current())
            co_return;
        publisher_ = {};
        ++generation_;
        has_nacked_ = false;
        connection_ = connection;
        connection->has_publisher = true;
        try {
            channel spare;
            if (std::exchange(must_try_side_channel_, false) && !pool_.is_short_of_channels() &&
                !pool_.is_sharing(use_))
                spare = co_await connection->open_channel();
            publisher_ = co_await connection->open_publisher();
            replaceable_at_ = std::chrono::steady_clock::now() + nacking_channel_age_max;
            lacks_channel_ = false;
            co_return;
        } catch (const error& fault) {
            connection->on_open_failed(fault);
            if (fault.code() == errc::request_timed_out && !pool_.is_sharing(use_))
                connection->close(); // the broker's end may be stuck on a lost node
            pool_.make_room(fault);
            lacks_channel_ = is_channel_limit(fault) || fault.code() == errc::channels_exhausted;
            if (!is_first_try || fault.code() == errc::request_timed_out)
                throw;
        }
        if (lacks_channel_)
            co_await pool_.await_closed_channels();
    }
}

asio::awaitable<publish_outcome>
control_channel::publish(std::string_view queue, const message_copy& copy, std::string_view body) {
    return publish(queue, copy.properties(), body);
}

asio::awaitable<publish_outcome> control_channel::publish(std::string_view queue,
                                                          spec::basic::properties properties,
                                                          std::string_view body) {
    if (turns_.is_locked() || !is_current()) {
        const async_mutex::guard turn = co_await turns_.lock();
        while (awaits_confirm() && !is_current())
            co_await confirmed_.wait();
        co_await open();
    }
    const connection_ptr connection = connection_.lock();
    const publisher sender = publisher_;
    const std::uint64_t used_generation = generation_;
    const spec::basic::publish method = to_queue(queue);
    ++publishing_count_;
    properties = as_given(properties);
    auto outcome = co_await sender.publish(method, properties, body);
    std::error_code fault = outcome.code();
    if (refused_size(outcome.text())) // requests must wait until the publisher has a new channel
        co_await sender.ready(asio::redirect_error(asio::use_awaitable, fault));
    if (--publishing_count_ == 0)
        confirmed_.now();
    if (connection)
        connection->used_at = std::chrono::steady_clock::now();
    const bool may_be_closed = outcome.what() == publish_outcome::kind::unknown ||
                               (outcome.what() == publish_outcome::kind::refused && fault &&
                                fault != errc::header_exceeds_frame_max);
    if (used_generation != generation_)
        co_return outcome;
    has_nacked_ = has_nacked_ || outcome.what() == publish_outcome::kind::nacked;
    // Replace a nacking channel only when no confirm is pending. A new channel would have to wait
    // for that confirm, and would delay the publishes to other queues.
    const bool may_be_stuck = has_nacked_ && !awaits_confirm() &&
                              std::chrono::steady_clock::now() > replaceable_at_ &&
                              !pool_.is_short_of_channels();
    if (may_be_closed || may_be_stuck)
        publisher_ = {};
    co_return outcome;
}

asio::awaitable<void> control_channel::ready() {
    if (!is_open())
        co_await open();
    co_await publisher_.ready();
}

void control_channel::publish(std::string_view queue, const spec::basic::properties& properties,
                              std::string_view body,
                              std::function<void(const publish_outcome&)> done) {
    replaceable_at_ = std::chrono::steady_clock::time_point::max(); // drain() needs this channel
    publisher_.publish(to_queue(queue), as_given(properties), body, std::move(done));
}

asio::awaitable<void> control_channel::drain() {
    std::error_code ended; // every publish has its outcome even after an error
    if (publisher_)
        co_await publisher_.drain(asio::redirect_error(asio::use_awaitable, ended));
}

asio::awaitable<reply<spec::queue::declare>> control_channel::declare(timed_declare declaration) {
    const async_mutex::guard turn = co_await open_alone();
    try {
        co_return co_await declare_in_time(publisher_, declaration);
    } catch (...) {
        publisher_ = {};
        throw;
    }
}

asio::awaitable<got> control_channel::get(std::string_view queue,
                                          std::function<bool(const delivery&)> should_take,
                                          std::size_t count_max) {
    const async_mutex::guard turn = co_await open_alone();
    try {
        const spec::basic::get question{.queue = queue};
        const publisher sender = publisher_; // close() may reset publisher_ meanwhile
        std::vector<got> fetched;
        while (fetched.size() < count_max) {
            got next = co_await sender.request(question);
            if (next.empty)
                break;
            fetched.push_back(std::move(next));
        }
        if (fetched.empty())
            co_return got{};
        for (const got& each : fetched)
            if (should_take(each.message))
                co_await sender.ack(each.message);
            else
                co_await sender.nack(each.message, true);
        // The broker answers this request only after it has processed the acks and nacks.
        const spec::basic::qos barrier{.prefetch_count = 1};
        co_await sender.request(barrier);
        co_return std::move(fetched.front());
    } catch (...) {
        publisher_ = {};
        throw;
    }
}

asio::awaitable<broker_facts> control_channel::facts() {
    const connection_ptr connection = co_await pool_.connection_for(use_);
    co_return co_await connection->facts();
}

asio::awaitable<void> control_channel::disconnect() {
    publisher_ = {};
    return pool_.disconnect(use_);
}

void control_channel::close() {
    publisher_ = {};
    pool_.close(use_);
}

} // namespace taskwire::tools
