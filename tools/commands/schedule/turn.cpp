#include <commands/schedule/turn.hpp>

#include <common/io/wake_up.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/publishing.hpp>
#include <queues/broker/schedule_queue.hpp>
#include <queues/broker/work_queue_name.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <format>

namespace taskwire::tools::schedule {

namespace {

// The types of the messages in a state queue.
constexpr std::string_view history_type = "taskwire.schedule.history";
constexpr std::string_view marker_type = "taskwire.schedule.marker";
/// The body of the first marker from the scheduler that has created the state queue.
constexpr const char* creator_marker = "created";

constexpr std::chrono::seconds marker_wait_max{10};
constexpr std::chrono::seconds dead_letter_wait_max{5};
constexpr std::chrono::seconds leader_wait_max{5};
constexpr std::chrono::milliseconds leader_pause{100};
/// A turn starts no further batch of runs after this time. A long catch-up is thus spread over
/// several turns, and delays neither other queues nor a shutdown.
constexpr std::chrono::seconds publish_time_max{1};

/// The outcomes of one batch of runs. The publisher's callbacks share ownership, because they can
/// still be called after turn::publish() has thrown.
struct batch_outcomes {
    explicit batch_outcomes(const strand& executor) : added(executor) {}

    std::map<std::size_t, publish_outcome> by_entry;
    wake_up added;
};

advice explain_unconfirmed(const publish_outcome& outcome, const std::string& queue) {
    if (outcome.code() == reply_code::access_refused)
        return {std::format("cannot publish to queue '{}': {}", queue, outcome.text()),
                "the user needs write permission on amq.default", exit_code::no_permission};
    if (outcome.what() == publish_outcome::kind::nacked)
        return {std::format("queue '{}' refused a message, and may be full", queue),
                "start workers, or raise its length limit", exit_code::temporary};
    return {std::format("queue '{}' did not confirm a message: {}", queue, outcome.text()),
            "check that the queue exists and is available", exit_code::temporary};
}

advice_error foreign_queue_error(const std::string& queue, std::string_view evidence) {
    return advice_error(
        {std::format("queue '{}' cannot hold the schedule's state: {}", queue, evidence),
         "delete that queue if nothing else uses it", exit_code::configuration});
}

} // namespace

turn::turn(client broker, publisher& shared, std::string queue)
    : broker_(std::move(broker)),
      publisher_(shared),
      queue_(std::move(queue)),
      state_queue_(schedule_queue_of(queue_)) {}

asio::awaitable<bool> turn::prepare_queues(const shared_options& options, reporter& log) {
    const bool exists = co_await may_exist(broker_, queue_);
    if (!exists && !options.create)
        throw advice_error({std::format("queue '{}' does not exist", queue_),
                            "check its name; to create it, start a worker or add --create",
                            exit_code::configuration});
    if (!exists) {
        check_work_queue_name(queue_);
        const std::string failed_queue = failed_queue_of(queue_);
        co_await create_failed_queue(broker_, failed_queue);
        co_await create_work_queue(broker_, queue_, options.type, failed_queue);
        log.info(std::format("created queue '{}'", queue_));
    }
    const bool has_state_queue = co_await may_exist(broker_, state_queue_);
    co_await declare_state_queue(has_state_queue);
    co_return !has_state_queue;
}

asio::awaitable<bool> turn::find_state_queue() {
    const bool exists = co_await may_exist(broker_, state_queue_);
    if (exists)
        co_await declare_state_queue(true);
    co_return exists;
}

asio::awaitable<void> turn::declare_state_queue(bool exists) {
    const broker_facts facts = co_await broker_facts_of(broker_);
    try {
        const std::string difference = co_await declare_schedule_queue(broker_, queue_, facts);
        if (!difference.empty())
            throw foreign_queue_error(state_queue_, difference);
    } catch (const error& fault) {
        // Without the configure permission, an existing queue is used as it is.
        if (fault.code() != reply_code::access_refused || !exists)
            throw;
    }
}

/// Publishes markers until the state queue confirms one. RabbitMQ 3.10 confirms a second
/// declaration of a quorum queue before the queue has started. Until the queue has started, it
/// nacks messages, and subscribing to it makes the broker close the connection.
asio::awaitable<void> turn::await_leader(bool is_creator) {
    const std::string body = is_creator ? creator_marker : "";
    const auto deadline = std::chrono::steady_clock::now() + leader_wait_max;
    wake_up pause(broker_.get_executor());
    for (;;) {
        const publish_outcome outcome = co_await try_append(marker_type, body);
        if (outcome.confirmed())
            co_return;
        if (outcome.what() != publish_outcome::kind::nacked ||
            std::chrono::steady_clock::now() > deadline)
            throw advice_error(on_unconfirmed(outcome, state_queue_));
        co_await pause.wait_for(leader_pause);
    }
}

/// Only a delivery proves that this scheduler is the active consumer, so acquire() publishes a
/// marker (a message without state) to be sure of a delivery. The previous scheduler may still
/// store its history behind that marker. So after the first delivery, acquire() publishes a second
/// marker, and reads all messages up to the second marker.
asio::awaitable<history> turn::acquire(std::chrono::seconds wait_max) {
    const consumer_options unlimited{.prefetch_count = 0, .on_close = on_close::keep_order};
    require_connection();
    try {
        auto token = asio::bind_cancellation_slot(abort_open_.slot(), asio::use_awaitable);
        consumer_ = co_await asio::co_spawn(broker_.get_executor(),
                                            broker_.open_consumer(state_queue_, unlimited), token);
    } catch (const std::system_error&) { // revoke() can cause a plain std::system_error
        require_connection();
        throw;
    }
    co_await append(marker_type, std::string());
    std::optional<delivery> first = co_await consumer_.next_within(wait_max);
    if (!first)
        throw advice_error({std::format("another consumer has held queue '{}' for {}s",
                                        state_queue_, wait_max.count()),
                            "the broker drops a frozen scheduler after its --heartbeat times out; "
                            "stop any other consumer of that queue",
                            exit_code::temporary});
    co_await take(std::move(*first));
    const delivery last = co_await read_to_end();
    last_read_ = last.id();
    co_return std::move(latest_);
}

/// Reads the broker's clock by rejecting a marker: the state queue dead-letters the marker to
/// itself, stamped with the broker's time. Returns nothing if the marker does not come back. That
/// happens on RabbitMQ 3.10 under an at-least-once dead-letter policy, where only the first 32
/// markers return.
asio::awaitable<std::optional<clock_reading>> turn::read_clock() {
    const delivery marker = co_await read_to_end();
    const std::string nonce(marker.body());
    const instant before = current_time();
    co_await consumer_.reject(marker, false);
    const std::optional<delivery> returned = co_await read_up_to(nonce, dead_letter_wait_max);
    if (!returned)
        co_return std::nullopt;
    last_read_ = returned->id();
    const instant stamp{std::chrono::seconds{failure_of(*returned).failed_at_s}};
    if (stamp == instant{})
        throw foreign_queue_error(state_queue_, "its dead letters have no time");
    co_return clock_reading{before, stamp, current_time()};
}

asio::awaitable<bool> turn::await_creator(std::chrono::seconds wait_max) {
    if (!has_met_creator_) {
        std::optional<delivery> marker = co_await read_up_to(creator_marker, wait_max);
        if (marker)
            co_await take(std::move(*marker));
    }
    co_return has_met_creator_;
}

/// Appends a marker, takes all messages before it, and returns the marker.
asio::awaitable<delivery> turn::read_to_end() {
    const std::string nonce = uuid_source().next();
    co_await append(marker_type, nonce);
    std::optional<delivery> marker = co_await read_up_to(nonce, marker_wait_max);
    if (!marker)
        throw advice_error({std::format("queue '{}' did not return a message", state_queue_),
                            "check its arguments with taskwire topology --schedule",
                            exit_code::temporary});
    co_return std::move(*marker);
}

/// Returns the marker with that nonce, or nothing if it does not come in time.
asio::awaitable<std::optional<delivery>> turn::read_up_to(std::string nonce,
                                                          std::chrono::seconds wait_max) {
    const auto deadline = std::chrono::steady_clock::now() + wait_max;
    for (;;) {
        const duration time_left =
            std::max<duration>(deadline - std::chrono::steady_clock::now(), {});
        std::optional<delivery> message = co_await consumer_.next_within(time_left);
        if (!message || message->body() == nonce)
            co_return message;
        co_await take(std::move(*message));
    }
}

asio::awaitable<void> turn::take(delivery message) {
    if (message.properties().type == marker_type) {
        has_met_creator_ = has_met_creator_ || message.body() == creator_marker;
        co_await consumer_.ack(message); // a backlog of markers must not use up the prefetch
        co_return;
    }
    std::optional<history> stored = history::decode(message.body());
    if (message.properties().type != history_type || !stored)
        throw foreign_queue_error(state_queue_, "it has other messages");
    if (stored->revision >= latest_.revision)
        latest_ = std::move(*stored);
}

asio::awaitable<std::optional<advice>> turn::publish(turn_plan& plan,
                                                     std::optional<std::chrono::milliseconds> ttl) {
    const auto deadline = std::chrono::steady_clock::now() + publish_time_max;
    const spec::basic::publish method{.routing_key = queue_, .mandatory = true};
    const auto now_s = static_cast<std::uint64_t>(plan.now.time_since_epoch().count());
    const std::vector<std::vector<planned_run>> batches = plan.batches();
    std::optional<advice> problem;
    for (const std::vector<planned_run>& batch : batches) {
        const auto outcomes = std::make_shared<batch_outcomes>(broker_.get_executor());
        for (const planned_run& run : batch) {
            co_await publisher_.ready();
            require_connection();
            has_unrecorded_runs_ = true;
            const entry& source = *plan.entries[run.entry_index].source;
            task_properties common;
            common.ttl = ttl;
            common.is_line = !source.body.empty();
            common.headers.emplace_back(scheduled_at_header, format_utc(run.time));
            property_builder properties(common);
            const std::string id = source.task_id(run.time);
            publisher_.publish(method, properties.make(id, now_s, {}), source.body,
                               [outcomes, run](const publish_outcome& outcome) {
                                   outcomes->by_entry.emplace(run.entry_index, outcome);
                                   outcomes->added.now();
                               });
        }
        while (outcomes->by_entry.size() < batch.size())
            co_await outcomes->added.wait();
        for (const auto& [index, outcome] : outcomes->by_entry)
            if (outcome.confirmed())
                ++plan.entries[index].confirmed;
            else
                problem = on_unconfirmed(outcome, queue_);
        if (problem || std::chrono::steady_clock::now() > deadline)
            break;
    }
    co_return problem;
}

asio::awaitable<void> turn::release(const history& updated) {
    co_await append(history_type, updated.encode());
    has_unrecorded_runs_ = false;
    co_await consumer_.ack_up_to(last_read_);
}

asio::awaitable<void> turn::close() {
    std::error_code ended; // an error means that the consumer is already closed
    if (consumer_)
        co_await consumer_.close(asio::redirect_error(asio::use_awaitable, ended));
}

void turn::revoke() {
    is_revoked_ = true;
    if (consumer_)
        consumer_.close(asio::detached);
    else
        abort_open_.emit(asio::cancellation_type::terminal);
}

void turn::require_connection() const {
    if (is_revoked_)
        throw error(failure{errc::connection_lost});
}

advice turn::on_unconfirmed(const publish_outcome& outcome, const std::string& queue) {
    was_nacked_ = was_nacked_ || outcome.what() == publish_outcome::kind::nacked;
    return explain_unconfirmed(outcome, queue);
}

asio::awaitable<publish_outcome> turn::try_append(std::string_view type, std::string body) {
    if (!publisher_ || publisher_.reason())
        publisher_ = co_await broker_.open_publisher(single_attempt);
    require_connection();
    const spec::basic::publish method{.routing_key = state_queue_, .mandatory = true};
    const spec::basic::properties properties{.delivery_mode = 2, .type = type};
    co_return co_await publisher_.publish(method, properties, std::move(body));
}

asio::awaitable<void> turn::append(std::string_view type, std::string body) {
    const publish_outcome outcome = co_await try_append(type, std::move(body));
    if (!outcome.confirmed())
        throw advice_error(on_unconfirmed(outcome, state_queue_));
}

} // namespace taskwire::tools::schedule
