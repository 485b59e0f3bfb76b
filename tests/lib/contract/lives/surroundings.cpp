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

std::string dead_letter_queue_of(const std::string& queue) {
    return queue + ".dead";
}

void append_dead_letter_target(table& arguments, const std::string& queue) {
    arguments.append("x-dead-letter-exchange", "").append("x-dead-letter-routing-key", queue);
}

table queue_arguments(const queue_plan& queue, const std::string& name) {
    constexpr std::array type_names{"classic", "quorum", "stream"};
    table arguments{{"x-queue-type", type_names[static_cast<std::size_t>(queue.kind)]}};
    if (queue.has_single_active_consumer)
        arguments.append("x-single-active-consumer", true);
    if (queue.delivery_limit)
        arguments.append("x-delivery-limit", *queue.delivery_limit);
    if (queue.has_dead_letter_queue)
        append_dead_letter_target(arguments, dead_letter_queue_of(name));
    if (queue.timeout == timeout_source::declaration)
        arguments.append("x-consumer-timeout",
                         std::chrono::milliseconds{short_consumer_timeout}.count());
    return arguments;
}

/// The other programs must see each message as it is, and they spend attempts on purpose.
client_options observer_options(client_options options) {
    options.connect.save_at_delivery_limit = false;
    options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
    return options;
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
      arguments_(queue_arguments(queue, name_)),
      client_(observer_options(options)),
      messages_(client_.open_publisher()) {
    if (queue.has_dead_letter_queue)
        client_.request(
            spec::queue::declare{.queue = other_queues_.emplace_back(dead_letter_queue_of(name_))});
    client_.request(declaration());
    if (queue.second_consumer == rival::idle) {
        feed(1);
        idle_consumer_ = client_.open_consumer(name_);
        record_arrival(log_, event_kind::read, next_in_time(idle_consumer_));
    }
    feed_backlog();
    feed(queue.fresh_count);
    await_confirms();
}

surroundings::~surroundings() {
    try {
        stop_others();
        client_.request(spec::queue::delete_{.queue = name_});
        for (const auto& queue : other_queues_)
            client_.request(spec::queue::delete_{.queue = queue});
    } catch (const std::exception& fault) {
        log_.add_error(std::string{"cleaning up: "} + fault.what());
    }
}

void surroundings::feed_backlog() {
    auto source = name_;
    auto return_count = queue_.spent_attempts;
    if (queue_.source_limit) {
        source = other_queues_.emplace_back(name_ + ".source");
        return_count = *queue_.source_limit + 1;
        table arguments{{"x-queue-type", "quorum"}, {"x-delivery-limit", *queue_.source_limit}};
        append_dead_letter_target(arguments, name_);
        client_.request(spec::queue::declare{.queue = source, .arguments = arguments});
    }
    const table copied_count{{"x-delivery-count", default_limit}};
    spec::basic::properties properties;
    if (queue_.has_copied_count)
        properties.headers = copied_count;
    publish(source, properties, queue_.backlog);
    await_confirms();
    for (; return_count > 0; --return_count)
        spend_attempt(source, return_count == 1 ? name_ : source);
}

/// A close returns all deliveries at once, so they keep their order.
void surroundings::spend_attempt(const std::string& source, const std::string& destination) const {
    const auto consumer =
        client_.open_consumer(source, {.prefetch_count = 1000, .on_close = on_close::plain});
    for (int count = 0; count < queue_.backlog; ++count)
        next_in_time(consumer);
    consumer.close();
    await_counts(destination, [this](const spec::queue::declare_ok& counts) {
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
    publish(name_, {}, count);
}

void surroundings::publish(const std::string& queue, const spec::basic::properties& properties,
                           int count) {
    const std::scoped_lock lock{feed_mutex_};
    for (; count > 0; --count)
        messages_.publish({.routing_key = queue, .mandatory = true}, properties,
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
    const std::string& queue,
    const std::function<bool(const spec::queue::declare_ok&)>& is_met) const {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    const spec::queue::declare check{.queue = queue, .passive = true};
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

void surroundings::read_side_queues() {
    const auto for_each_message = [this](const std::string& queue, const auto& record) {
        const spec::basic::get request{.queue = queue, .no_ack = true};
        for (auto reply = client_.request(request); !reply.empty; reply = client_.request(request))
            log_.access([&](history& past) {
                record(past, std::stoi(std::string{reply.message.body()}), reply.message.headers());
            });
    };
    if (queue_.has_dead_letter_queue)
        for_each_message(dead_letter_queue_of(name_), [](history& past, int message, table_view) {
            past.dead_letters.insert(message);
        });

    const auto failed_queue = name_ + ".failed";
    try {
        for_each_message(failed_queue, [](history& past, int message, table_view headers) {
            past.copies.emplace(message, headers.get<std::string_view>("task-error").value_or(""));
        });
    } catch (const error& fault) {
        if (fault.code() != reply_code::not_found)
            throw;
        return;
    }
    if (!log_.access([](history& past) { return std::exchange(past.has_failed_queue, true); }))
        other_queues_.push_back(failed_queue);
}

/// A quorum queue counts a consumer until it has taken back its deliveries, and these then come
/// before a new message. A busy queue can report no consumers too early, hence `is_incomplete`.
void surroundings::read_rest(const std::function<bool()>& is_incomplete) {
    stop_others();
    if (queue_.kind == queue_kind::stream)
        return read_side_queues();
    const unsigned other_count = queue_.second_consumer == rival::none ? 0 : 1;
    await_counts(name_, [other_count](const spec::queue::declare_ok& counts) {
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
    for (read_side_queues(); is_incomplete() && std::chrono::steady_clock::now() < deadline;
         read_side_queues())
        for (auto timeout = 50 * poll_interval; read_within(timeout);)
            timeout = poll_interval;
}

} // namespace taskwire::test::lives
