#include <schedule/turn.hpp>

#include <broker/broker_version.hpp>
#include <broker/schedule_queue.hpp>
#include <broker/work_queue_name.hpp>
#include <task_format/format.hpp>
#include <task_format/task_parser.hpp>

#include <asio/detached.hpp>
#include <fmt/format.h>

namespace taskwire::tools::schedule {

namespace {

// The types of the messages in a state queue.
constexpr std::string_view history_type = "taskwire.schedule.history";
constexpr std::string_view marker_type = "taskwire.schedule.marker";

constexpr std::chrono::seconds turn_wait_max{30};
constexpr std::chrono::seconds marker_wait_max{10};

advice explain_unconfirmed(const publish_outcome& outcome, const std::string& queue) {
    if (outcome.code() == reply_code::access_refused)
        return {fmt::format("cannot publish to queue '{}': {}", queue, outcome.text()),
                "the user needs write permission on amq.default", exit_code::no_permission};
    if (outcome.what() == publish_outcome::kind::nacked)
        return {fmt::format("queue '{}' refused a message, and may be full", queue),
                "start workers, or raise its length limit", exit_code::temporary};
    return {fmt::format("queue '{}' did not confirm a message: {}", queue, outcome.text()),
            "check that the queue exists and is available", exit_code::temporary};
}

turn_error foreign_queue_error(const std::string& queue, std::string_view evidence) {
    return turn_error(
        {fmt::format("queue '{}' cannot hold the schedule's state: {}", queue, evidence),
         "delete that queue if nothing else uses it", exit_code::configuration});
}

} // namespace

turn::turn(client broker, std::string queue)
    : broker_(std::move(broker)),
      queue_(std::move(queue)),
      state_queue_(schedule_queue_of(queue_)) {}

asio::awaitable<bool> turn::prepare_queues(const shared_options& options, reporter& log) {
    const bool exists = co_await may_exist(broker_, queue_);
    if (!exists && !options.create)
        throw turn_error({fmt::format("queue '{}' does not exist", queue_),
                          "check its name; to create it, start a worker or add --create",
                          exit_code::configuration});
    if (!exists) {
        check_work_queue_name(queue_);
        const std::string failed_queue = failed_queue_of(queue_);
        co_await create_failed_queue(broker_, failed_queue);
        co_await create_work_queue(broker_, queue_, options.type, failed_queue);
        log.info(fmt::format("created queue '{}'", queue_));
    }
    const table server = co_await broker_.server_properties();
    const broker_version version = version_of(server);
    const bool has_state_queue = co_await may_exist(broker_, state_queue_);
    try {
        const std::string difference = co_await declare_schedule_queue(broker_, queue_, version);
        if (!difference.empty())
            throw foreign_queue_error(state_queue_, difference);
    } catch (const error& why) {
        // Without the configure permission, an existing queue is used as it is.
        if (why.code() != reply_code::access_refused || !has_state_queue)
            throw;
    }
    co_return !has_state_queue;
}

/// Only a delivery shows that the turn is ours, so a first marker makes sure that there is one.
/// The previous scheduler may store its history behind that marker, but not behind a second one.
/// That one is then rejected: the queue dead-letters it to itself, stamped with the broker's time.
asio::awaitable<history> turn::acquire() {
    const consumer_options unlimited{.prefetch_count = 0};
    publisher_ = co_await broker_.open_publisher();
    consumer_ = co_await broker_.open_consumer(state_queue_, unlimited);
    co_await append(marker_type, std::string());
    delivery message = co_await receive();
    is_ours_ = true;
    const std::string nonce = uuid_source().next();
    co_await append(marker_type, nonce);

    history latest;
    message = co_await read_up_to(nonce, std::move(message), latest);
    co_await consumer_.reject(message, false);
    message = co_await receive();
    message = co_await read_up_to(nonce, std::move(message), latest);
    broker_time_ = instant{std::chrono::seconds{failure_of(message).failed_at_s}};
    if (broker_time_ == instant{})
        throw foreign_queue_error(state_queue_, "its dead letters have no time");
    last_read_ = message.id();
    co_return latest;
}

/// Reads from `message` on, and returns the marker with that nonce.
asio::awaitable<delivery> turn::read_up_to(std::string nonce, delivery message, history& latest) {
    while (message.body() != nonce) {
        if (message.properties().type == marker_type) {
            co_await consumer_.ack(message); // a backlog of markers must not use up the prefetch
        } else {
            std::optional<history> stored = history::decode(message.body());
            if (message.properties().type != history_type || !stored)
                throw foreign_queue_error(state_queue_, "it has other messages");
            if (stored->revision >= latest.revision)
                latest = std::move(*stored);
        }
        message = co_await receive();
    }
    co_return message;
}

asio::awaitable<std::optional<advice>> turn::publish(turn_plan& plan) {
    // By entry and run. Shared, because outcomes still arrive after an exception.
    const auto failures =
        std::make_shared<std::map<std::pair<std::size_t, std::size_t>, publish_outcome>>();
    const spec::basic::publish method{.routing_key = queue_, .mandatory = true};
    for (std::size_t index = 0; index < plan.entries.size(); ++index) {
        entry_plan& each = plan.entries[index];
        for (std::size_t run = 0; run < each.runs.size(); ++run) {
            co_await publisher_.ready();
            require_connection();
            has_unrecorded_runs_ = true;
            task_properties common;
            common.headers.emplace_back(scheduled_at_header, format_utc(each.runs[run]));
            property_builder properties(common);
            const std::string id = each.source->task_id(each.runs[run]);
            const auto now_s = static_cast<std::uint64_t>(plan.now.time_since_epoch().count());
            publisher_.publish(method, properties.make(id, now_s, {}), each.source->body,
                               [failures, index, run](const publish_outcome& outcome) {
                                   if (!outcome.confirmed())
                                       failures->emplace(std::pair(index, run), outcome);
                               });
        }
        each.confirmed = each.runs.size();
    }
    co_await publisher_.drain();
    for (const auto& failed : *failures) {
        const auto [index, run] = failed.first;
        plan.entries[index].confirmed = std::min(plan.entries[index].confirmed, run);
    }
    if (failures->empty())
        co_return std::nullopt;
    co_return explain_unconfirmed(failures->begin()->second, queue_);
}

asio::awaitable<void> turn::release(const history& updated) {
    co_await append(history_type, updated.encode());
    has_unrecorded_runs_ = false;
    co_await consumer_.ack_up_to(last_read_);
}

void turn::revoke() {
    is_revoked_ = true;
    if (consumer_)
        consumer_.close(asio::detached);
}

void turn::require_connection() const {
    if (is_revoked_)
        throw error(failure{errc::connection_lost});
}

asio::awaitable<void> turn::append(std::string_view type, std::string body) {
    require_connection();
    const spec::basic::publish method{.routing_key = state_queue_, .mandatory = true};
    const spec::basic::properties properties{.delivery_mode = 2, .type = type};
    const publish_outcome outcome =
        co_await publisher_.publish(method, properties, std::move(body));
    if (!outcome.confirmed())
        throw turn_error(explain_unconfirmed(outcome, state_queue_));
}

asio::awaitable<delivery> turn::receive() {
    const std::chrono::seconds wait_max = is_ours_ ? marker_wait_max : turn_wait_max;
    std::optional<delivery> message = co_await consumer_.next_within(wait_max);
    if (!message && is_ours_)
        throw turn_error({fmt::format("queue '{}' did not return a message", state_queue_),
                          "check its arguments with taskwire topology --schedule",
                          exit_code::temporary});
    if (!message)
        throw turn_error({fmt::format("another consumer has held queue '{}' for {}s", state_queue_,
                                      turn_wait_max.count()),
                          "the broker drops a frozen scheduler after its --heartbeat times out; "
                          "stop any other consumer of that queue",
                          exit_code::temporary});
    co_return std::move(*message);
}

} // namespace taskwire::tools::schedule
