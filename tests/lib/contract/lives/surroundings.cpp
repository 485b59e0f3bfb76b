#include "surroundings.hpp"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <thread>

#include <lib/patience.hpp>

namespace taskwire::test::lives {
namespace {

constexpr std::chrono::milliseconds poll_interval{10};
constexpr int fed_count_max = 1000;

table queue_arguments(const queue_plan& queue) {
    constexpr std::array type_names{"classic", "quorum", "stream"};
    table arguments{{"x-queue-type", type_names[static_cast<std::size_t>(queue.kind)]}};
    if (queue.has_single_active_consumer)
        arguments.append("x-single-active-consumer", true);
    if (queue.delivery_limit)
        arguments.append("x-delivery-limit", *queue.delivery_limit);
    if (queue.timeout == timeout_source::declaration)
        arguments.append("x-consumer-timeout",
                         std::chrono::milliseconds{short_consumer_timeout}.count());
    return arguments;
}

delivery next_in_time(const blocking::consumer& consumer) {
    auto message = consumer.next_within(patience);
    if (!message)
        throw std::runtime_error{"the backlog does not arrive"};
    return std::move(*message);
}

} // namespace

surroundings::surroundings(const queue_plan& queue, const client_options& options, journal& log)
    : queue_(queue),
      log_(log),
      name_("life." + std::to_string(std::random_device{}())),
      arguments_(queue_arguments(queue)),
      client_(options),
      messages_(client_.open_publisher()) {
    client_.request(declaration());
    if (queue.second_consumer == rival::idle) {
        feed(1);
        idle_consumer_ = client_.open_consumer(name_);
        record_arrival(log_, event_kind::read, next_in_time(idle_consumer_));
    }
    feed(queue.backlog);
    await_confirms();
    for (int attempt = 0; attempt < queue.spent_attempts; ++attempt)
        spend_attempt();
}

surroundings::~surroundings() {
    try {
        stop_others();
        client_.request(spec::queue::delete_{.queue = name_});
    } catch (const std::exception& fault) {
        log_.add_error(std::string{"cleaning up: "} + fault.what());
    }
}

/// A close returns all deliveries at once, so they keep their order.
void surroundings::spend_attempt() const {
    const auto consumer =
        client_.open_consumer(name_, {.prefetch_count = 1000, .on_close = on_close::plain});
    for (int count = 0; count < queue_.backlog; ++count)
        next_in_time(consumer);
    consumer.close();
    await_counts([this](const spec::queue::declare_ok& counts) {
        return static_cast<int>(counts.message_count) == queue_.backlog;
    });
}

void surroundings::start_others() {
    if (queue_.has_producer)
        producer_ = std::async(std::launch::async, [this] {
            while (!is_stopping_ && fed_count() < fed_count_max) {
                feed(5);
                await_confirms();
            }
        });
    if (queue_.second_consumer != rival::busy)
        return;
    reader_ = client_.open_consumer(name_, {.prefetch_count = 40});
    busy_consumer_ = std::async(std::launch::async, [this] {
        while (!is_stopping_)
            read_within(poll_interval);
    });
}

void surroundings::stop_others() {
    is_stopping_ = true;
    for (auto* const other : {&producer_, &busy_consumer_})
        if (other->valid())
            other->get();
}

void surroundings::feed(int count) {
    const std::scoped_lock lock{feed_mutex_};
    for (; count > 0; --count)
        messages_.publish({.routing_key = name_, .mandatory = true}, {},
                          std::to_string(fed_count_++));
}

int surroundings::fed_count() {
    const std::scoped_lock lock{feed_mutex_};
    return fed_count_;
}

void surroundings::await_confirms() {
    if (!messages_.wait().empty())
        throw std::runtime_error{"the broker has not confirmed a message"};
}

/// The broker sends no event when these counts change.
void surroundings::await_counts(
    const std::function<bool(const spec::queue::declare_ok&)>& is_met) const {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    const spec::queue::declare check{.queue = name_, .passive = true};
    while (!is_met(*client_.request(check))) {
        if (std::chrono::steady_clock::now() > deadline)
            throw std::runtime_error{"the queue still counts a consumer that has closed"};
        std::this_thread::sleep_for(poll_interval);
    }
}

bool surroundings::read_within(std::chrono::milliseconds timeout) {
    const auto message = reader_.next_within(timeout);
    if (!message)
        return false;
    const int number = record_arrival(log_, event_kind::read, *message).message;
    has_read_last_ = has_read_last_ || number == last_message_;
    reader_.ack(*message);
    return true;
}

/// A quorum queue counts a consumer until it has taken back its deliveries, and these then come
/// before a new message. A busy queue can report no consumers too early, hence `is_incomplete`.
void surroundings::read_rest(const std::function<bool()>& is_incomplete) {
    stop_others();
    if (queue_.kind == queue_kind::stream)
        return;
    const unsigned other_count = queue_.second_consumer == rival::none ? 0 : 1;
    await_counts([other_count](const spec::queue::declare_ok& counts) {
        return counts.consumer_count <= other_count;
    });
    last_message_ = fed_count();
    feed(1);
    await_confirms();
    log_.access([this](history& past) {
        for (int message = 0; message <= last_message_; ++message)
            past.confirmed.insert(message);
    });
    if (!reader_)
        reader_ = client_.open_consumer(name_, {.prefetch_count = 1000});
    while (!has_read_last_)
        if (!read_within(patience))
            throw std::runtime_error{"the last message does not arrive"};
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (is_incomplete() && std::chrono::steady_clock::now() < deadline)
        for (auto timeout = 50 * poll_interval; read_within(timeout);)
            timeout = poll_interval;
}

} // namespace taskwire::test::lives
