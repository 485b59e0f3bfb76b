#include <worker/services/permit_client.hpp>

#include <broker/errors.hpp>
#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <broker/side_channel.hpp>
#include <io/escalate.hpp>
#include <task_format/format.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr consumer_options permit_consumer{.prefetch_count = 0, .no_ack = true};
constexpr std::chrono::hours line_renewal_interval{1};
constexpr std::uint64_t permit_roll_rounds = 4;
constexpr std::chrono::seconds permit_roll_time_max{1};

} // namespace

permit_client::permit_client(connections& over, settings options)
    : strand_(over.executor()),
      pool_(over),
      control_(over.control()),
      options_(std::move(options)),
      has_heard_(strand_) {}

asio::awaitable<std::uint64_t> permit_client::execute(scheduling::permit_request request) {
    using kind = scheduling::permit_request::kind;
    std::uint64_t answer = 0;
    switch (request.type) {
    case kind::restore:
        co_await restore(request.count);
        break;
    case kind::hold:
        co_await hold(request.count);
        break;
    case kind::count:
        answer = co_await count_taken();
        break;
    case kind::roll_call:
        answer = co_await call_roll(request.count);
        break;
    case kind::count_line:
        answer = co_await count_line(request.count > 0);
        break;
    }
    co_return answer;
}

/// Closes all consumers, so that the main connection restores none when it reconnects.
void permit_client::drop_consumers() {
    for (const auto& [number, each] : std::exchange(permits_, {}))
        each.close(asio::detached);
    place_in_line_ = {};
}

// --- setting up

/// Consumers that have survived a failure stay, because their tasks may be running.
asio::awaitable<void> permit_client::restore(std::uint64_t permit_count) {
    if (!connection_ || !connection_->is_open() || (uses_main() && permits_.empty()))
        co_await connect();
    questions_ = co_await connection_->open_channel();
    co_await declare(options_.queues.permits);
    co_await hold(permit_count);
    co_await declare(options_.queues.line);
    if (options_.records_starts)
        co_await declare(options_.queues.starts);
    co_await renew(queue());
    co_await renew(options_.queues.line.name());
}

asio::awaitable<void> permit_client::connect() {
    permits_.clear();
    connection_ = co_await pool_.connection_for(purpose::permits);
    if (!uses_main())
        connection_->plain.wait_closed(
            [this](const close_reason& why) { options_.on_lost(to_error(why)); });
}

/// A queue with other arguments is refused: a permit would swallow its messages. Without the
/// configure permission, it only has to exist.
asio::awaitable<void> permit_client::declare(planned_queue plan) {
    const spec::queue::declare request{.queue = plan.name(),
                                       .passive = options_.must_exist,
                                       .durable = true,
                                       .arguments = plan.arguments().view()};
    std::optional<error> refusal;
    try {
        co_await questions_.request(request);
        co_return;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused && !is_queue_limit(fault))
            throw;
        refusal.emplace(fault);
    }
    questions_ = co_await connection_->open_channel();
    if (is_queue_limit(*refusal)) {
        if (control_.reclaimer())
            co_await control_.reclaimer()();
        co_await questions_.request(request);
        co_return;
    }
    try {
        co_await read_queue_counts(questions_, plan.name());
    } catch (const error& fault) {
        if (!is_missing(fault))
            throw;
        throw *refusal;
    }
}

/// A basic.get restarts the queue's expiry, and fails without a leader or the read permission.
asio::awaitable<void> permit_client::renew(std::string name) {
    const side_channel on(control_, {questions_});
    co_await on.count_by_leader(name);
    renew_at_ = clock::now() + line_renewal_interval;
}

// --- permits

asio::awaitable<void> permit_client::hold(std::uint64_t permit_count) {
    while (permits_.size() > permit_count) {
        const consumer last = permits_.extract(std::prev(permits_.end())).mapped();
        co_await last.cancel();
    }
    while (permits_.size() < permit_count) {
        const consumer added = co_await connection_->open_consumer(queue(), permit_consumer);
        permits_.emplace(++last_number_, added);
        asio::co_spawn(strand_, listen(last_number_, added), escalate);
    }
}

asio::awaitable<void> permit_client::listen(std::uint64_t number, consumer permit) {
    try {
        for (;;) {
            const delivery message = co_await permit.next();
            if (number != last_number_ || roll_call_id_.empty())
                continue;
            if (message.properties().correlation_id == roll_call_id_)
                heard_.push_back(message.properties().timestamp.value_or(0));
            else
                roll_call_id_.clear();
            has_heard_.now();
        }
    } catch (const error& fault) {
        if (permits_.erase(number) > 0 && (uses_main() || connection_->is_open()))
            options_.on_lost(fault);
    }
}

/// A queue that cannot reach its leader reports no consumers, not even this worker's.
asio::awaitable<std::uint64_t> permit_client::count_taken() {
    const queue_counts counts = co_await read_queue_counts(questions_, queue());
    if (counts.consumers < permits_.size())
        throw error(failure{errc::request_timed_out});
    const std::uint64_t start_count = co_await count_starts();
    co_return counts.consumers + start_count;
}

asio::awaitable<std::uint64_t> permit_client::count_starts() {
    if (!options_.records_starts)
        co_return 0;
    const std::string& name = options_.queues.starts.name();
    const side_channel on(control_, {questions_});
    queue_counts counts = co_await read_queue_counts(on, name);
    if (counts.ready == 0 && !permits_.empty()) // a permit depends on this zero
        counts.ready = co_await on.count_by_leader(name);
    co_return counts.ready;
}

asio::awaitable<publish_outcome> permit_client::record_start(std::chrono::milliseconds time) {
    return publish(options_.queues.starts.name(), std::to_string(time.count()));
}

asio::awaitable<publish_outcome> permit_client::publish(std::string name, std::string expiration) {
    const spec::basic::properties properties{.delivery_mode = 2, .expiration = expiration};
    publish_outcome outcome = co_await control_.publish(name, properties, "");
    co_return outcome;
}

asio::awaitable<std::uint64_t> permit_client::count_line(bool joins) {
    const std::string& name = options_.queues.line.name();
    const bool is_in_line = place_in_line_ && !place_in_line_.reason();
    if (!joins && is_in_line) {
        const consumer place = std::exchange(place_in_line_, {});
        co_await place.cancel();
    }
    if (joins && !is_in_line)
        place_in_line_ = co_await connection_->open_consumer(name, permit_consumer);
    if (clock::now() >= renew_at_)
        co_await renew(name);
    const queue_counts counts = co_await read_queue_counts(questions_, name);
    co_return counts.consumers;
}

/// A quorum queue deals messages to its consumers in turn, and skips those of a dead node. So if
/// one consumer gets every third of a numbered series, three are live. Nobody has to answer, and a
/// frozen worker still counts. Source: RabbitMQ, rabbit_fifo.erl, checkout_one/4.
asio::awaitable<std::uint64_t> permit_client::call_roll(std::uint64_t taken) {
    if (control_.is_blocked())
        co_return 0;
    const std::string id = roll_call_id_ = uuid_source().next();
    heard_.clear();
    try {
        const pooled_channel on = co_await pool_.open_channel(purpose::control);
        const spec::basic::publish method{.routing_key = queue()};
        for (std::uint64_t number = 0; number < taken * permit_roll_rounds; ++number) {
            const spec::basic::properties properties{.correlation_id = id, .timestamp = number};
            co_await on.handle.publish(method, properties, std::string_view{});
        }
        const auto deadline = clock::now() + permit_roll_time_max;
        while (roll_call_id_ == id && heard_.size() < permit_roll_rounds && clock::now() < deadline)
            co_await has_heard_.wait_until(deadline);
    } catch (const error&) { // a loss of the permits is reported by itself
        roll_call_id_.clear();
    }
    if (std::exchange(roll_call_id_, {}) != id || heard_.size() < permit_roll_rounds)
        co_return 0;
    std::uint64_t live = 0;
    for (std::size_t at = 1; at < heard_.size(); ++at)
        live = std::max(live, scheduling::saturating_sub(heard_[at], heard_[at - 1]));
    const std::uint64_t start_count = co_await count_starts();
    const std::uint64_t still_taken = co_await count_taken(); // those that have left were live
    co_return live + start_count + scheduling::saturating_sub(taken, still_taken);
}

} // namespace taskwire::tools::worker
