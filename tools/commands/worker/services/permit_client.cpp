#include <commands/worker/services/permit_client.hpp>

#include <common/io/escalate.hpp>
#include <common/task_format/format.hpp>
#include <common/units/number.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::hours records_renewal_interval{12};
/// After this many requeues, the record of a start is replaced by a copy. RabbitMQ 4.0 to 4.2 would
/// drop the record after 20 requeues.
constexpr std::uint64_t record_requeues_max = 15;
constexpr std::uint64_t permit_roll_rounds = 4;
constexpr std::chrono::seconds permit_roll_time_max{3};

} // namespace

permit_client::permit_client(connections& pool, settings options)
    : strand_(pool.executor()),
      pool_(pool),
      control_(pool.control()),
      options_(std::move(options)),
      roll_call_progress_(strand_) {}

asio::awaitable<std::uint64_t> permit_client::execute(scheduling::permit_request request) {
    using request_kind = scheduling::permit_request::kind;
    std::uint64_t answer = 0;
    if (request.type == request_kind::count && should_stop_sharing()) {
        channel_ = {};
        co_await prepare();
        is_prepared_ = false;
    }
    switch (request.type) {
    case request_kind::restore:
        co_await restore(request.count);
        break;
    case request_kind::hold:
        co_await hold(request.count);
        break;
    case request_kind::count:
        answer = co_await count_taken();
        break;
    case request_kind::roll_call:
        answer = co_await call_roll(request.count);
        break;
    case request_kind::renew:
        co_await renew();
        break;
    case request_kind::count_line:
        answer = co_await count_line(request.count > 0);
        break;
    }
    co_return answer;
}

void permit_client::close() {
    abandon_roll_call();
    pool_.close(purpose::permits);
}

// --- setting up

/// Sets up the channel, the queues and `permit_count` permits. The permits that have survived a
/// failure are kept, because their tasks may be running.
asio::awaitable<void> permit_client::restore(std::uint64_t permit_count) {
    if (!is_prepared_)
        co_await prepare();
    is_prepared_ = false;
    co_await hold(permit_count);
    co_await renew();
}

asio::awaitable<void> permit_client::prepare() {
    if (!channel_ || channel_.reason()) {
        if (!connection_ || !connection_->is_open() || uses_main())
            co_await connect();
        co_await replace_channel();
    }
    co_await declare(options_.queues.permits);
    co_await declare(options_.queues.line);
    if (options_.records_starts)
        co_await declare(options_.queues.starts);
    is_prepared_ = true;
}

asio::awaitable<void> permit_client::connect() {
    permits_.clear();
    check_channel_ = {};
    connection_ = co_await pool_.connection_for(purpose::permits);
    if (!uses_main())
        connection_->plain.wait_closed(
            [this](const close_reason& reason) { options_.on_lost(to_error(reason)); });
}

asio::awaitable<void> permit_client::replace_channel() {
    permits_.clear();
    place_in_line_ = {};
    channel_ = co_await connection_->open_channel();
}

/// Opens the channel for verify(). The broker closes a connection that exceeds a channel limit, and
/// closing this connection would free the permits. So a trial channel on the control connection
/// first shows whether there is room.
asio::awaitable<void> permit_client::open_check_channel() {
    try {
        if (!pool_.is_sharing(purpose::control))
            co_await pool_.open_side_channel(request_risk::always);
    } catch (const error&) { // NOLINT(bugprone-empty-catch): it says nothing about channels
    }
    co_await pool_.await_closed_channels();
    try {
        if (can_verify())
            check_channel_ = co_await connection_->open_channel();
    } catch (const error& fault) {
        if (fault.code() != errc::channels_exhausted)
            throw;
        pool_.make_room(fault);
    }
}

/// True if the permits use the main connection only because of an earlier outage, and can move back
/// to a connection of their own. They can move only while the worker holds no permit.
bool permit_client::should_stop_sharing() const {
    return uses_main() && permits_.empty() && !pool_.has_met_limit(purpose::permits) &&
           !pool_.is_current(purpose::permits, connection_);
}

/// Once the broker has refused further consumers on the channel, each new consumer gets a channel
/// of its own.
asio::awaitable<consumer> permit_client::subscribe(std::string name) {
    channel consumer_channel = channel_;
    if (has_consumer_limit_)
        consumer_channel = co_await connection_->open_channel();
    try {
        co_return co_await consumer::open_no_ack(consumer_channel, name);
    } catch (const error& fault) {
        has_consumer_limit_ |= kind_of(fault) == refusal_kind::consumer_limit;
        throw;
    }
}

/// An existing queue with other arguments is refused, because a permit's consumer would discard its
/// messages. If the user lacks the configure permission, the queue only has to exist.
asio::awaitable<void> permit_client::declare(planned_queue plan) {
    const spec::queue::declare request{.queue = plan.name(),
                                       .passive = options_.must_exist,
                                       .durable = true,
                                       .arguments = plan.arguments().view()};
    std::optional<error> refusal;
    try {
        co_await channel_.request(request);
        co_return;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused && !is_queue_limit(fault))
            throw;
        refusal.emplace(fault);
    }
    co_await replace_channel();
    if (is_queue_limit(*refusal)) {
        if (control_.reclaimer())
            co_await control_.reclaimer()();
        co_await channel_.request(request);
        co_return;
    }
    try {
        co_await read_queue_counts(channel_, plan.name());
    } catch (const error& fault) {
        if (!is_missing(fault))
            throw;
        throw *refusal;
    }
}

/// Keeps the limit's queues from expiring: a basic.get restarts a queue's expiry timer. It also
/// fails if the queue has no leader, or if the user lacks the read permission.
asio::awaitable<void> permit_client::renew() {
    spec::basic::get request{.queue = queue(), .no_ack = true};
    co_await channel_.request(request);
    request.queue = options_.queues.line.name();
    co_await channel_.request(request);
    co_await count_starts();
}

// --- permits

/// Checks that the permit queue still has a leader with a majority. The check is a basic.get, which
/// goes through the queue's Raft log, whereas even a former leader answers a passive declaration.
/// The basic.get cannot take a message of a roll call, because the consumers leave none in the
/// queue.
/// Source: RabbitMQ 3.10 to 4.3, rabbit_fifo_client.erl, dequeue.
asio::awaitable<bool> permit_client::verify() {
    if (permits_.empty())
        co_return false;
    try {
        if (!check_channel_ || check_channel_.reason())
            co_await open_check_channel();
        const channel checked = check_channel_;
        const spec::basic::get request{.queue = queue(), .no_ack = true};
        if (checked && can_verify())
            co_await checked.request(request);
        co_return true;
    } catch (const error&) { // the loss of the connection is reported to on_lost
        co_return false;
    }
}

asio::awaitable<void> permit_client::hold(std::uint64_t permit_count) {
    while (permits_.size() > permit_count) {
        const consumer last = permits_.extract(std::prev(permits_.end())).mapped();
        co_await last.cancel();
    }
    while (permits_.size() < permit_count) {
        const consumer added = co_await subscribe(queue());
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
            const std::string text(message.properties().message_id.value_or(""));
            const auto position = parse_number(text, {0, scheduling::unlimited});
            if (message.properties().correlation_id == roll_call_id_ && position)
                received_positions_.push_back(*position);
            else
                roll_call_id_.clear();
            roll_call_progress_.now();
        }
    } catch (const error& fault) {
        if (permits_.erase(number) > 0 && (uses_main() || connection_->is_open()))
            options_.on_lost(fault);
    }
}

/// Returns how many permits are taken: the consumers plus the records of starts. Throws if this
/// worker's own consumers are missing, because a queue that cannot reach its leader reports no
/// consumers. The records are counted last, so a permit that is being replaced by its record cannot
/// be missed.
asio::awaitable<std::uint64_t> permit_client::count_taken() {
    const queue_counts counts = co_await read_queue_counts(channel_, queue());
    if (counts.consumers < permits_.size())
        throw error(failure{errc::request_timed_out});
    consumer_count_ = counts.consumers;
    const std::uint64_t start_count = co_await count_starts();
    co_return counts.consumers + start_count;
}

/// Consumers are counted too, because a record that another worker holds after a basic.get shows as
/// a consumer. A count of zero is verified with a basic.get, which only the leader answers.
asio::awaitable<std::uint64_t> permit_client::count_starts() {
    if (!options_.records_starts)
        co_return 0;
    const queue_counts counts = co_await read_queue_counts(channel_, options_.queues.starts.name());
    std::uint64_t count = counts.ready + counts.consumers;
    if (count == 0)
        count = co_await peek_at_records();
    co_return count;
}

/// Counts the records with a basic.get, which also restarts their queue's expiry.
asio::awaitable<std::uint64_t> permit_client::peek_at_records() {
    const channel record_channel = channel_;
    const spec::basic::get request{.queue = options_.queues.starts.name()};
    const got oldest = co_await record_channel.request(request);
    renew_records_at_ = clock::now() + records_renewal_interval;
    if (oldest.empty)
        co_return 0;
    bool is_replaced = false;
    if (oldest.message.delivery_count() >= record_requeues_max) {
        const std::string expiration(oldest.message.properties().expiration.value_or("0"));
        const publish_outcome outcome = co_await publish_record(expiration);
        is_replaced = outcome.confirmed();
    }
    const spec::basic::ack remove{oldest.message.delivery_tag(), false};
    const spec::basic::nack requeue{oldest.message.delivery_tag(), false, true};
    if (is_replaced)
        co_await record_channel.send(remove);
    else
        co_await record_channel.send(requeue);
    co_return oldest.message_count + 1;
}

asio::awaitable<void> permit_client::renew_records() {
    try {
        if (clock::now() >= renew_records_at_)
            co_await peek_at_records();
    } catch (const error& fault) {
        channel_.close(asio::detached); // the channel may hold an unacknowledged record
        options_.on_lost(fault);
    }
}

asio::awaitable<publish_outcome> permit_client::publish_record(std::string expiration) {
    const spec::basic::properties properties{.delivery_mode = 2, .expiration = expiration};
    co_return co_await control_.publish(options_.queues.starts.name(), properties, "");
}

/// The test message is discarded by a permit's consumer, or else by the next renew().
asio::awaitable<publish_outcome> permit_client::try_publishing() {
    co_await renew(); // without a leader, no confirm would come
    const spec::basic::properties none;
    co_return co_await control_.publish(queue(), none, "");
}

asio::awaitable<std::uint64_t> permit_client::count_line(bool joins) {
    const std::string& name = options_.queues.line.name();
    const bool is_in_line = place_in_line_ && !place_in_line_.reason();
    if (!joins && is_in_line) {
        const consumer place = std::exchange(place_in_line_, {});
        co_await place.cancel();
    }
    if (joins && !is_in_line)
        place_in_line_ = co_await subscribe(name);
    const queue_counts counts = co_await read_queue_counts(channel_, name);
    co_return counts.consumers;
}

/// Returns how many of the `taken` permits are not held by a dead node, or 0 if that is unknown. A
/// quorum queue delivers to its consumers in turn, and skips the consumers of a dead node. So this
/// publishes numbered messages: if one consumer gets every third message, three consumers are live.
/// No worker has to answer, and a frozen worker still counts. Source: RabbitMQ, rabbit_fifo.erl,
/// checkout_one/4.
asio::awaitable<std::uint64_t> permit_client::call_roll(std::uint64_t taken) {
    if (consumer_count_ == permits_.size())
        co_return taken;
    if (control_.is_blocked())
        co_return 0;
    const std::string id = roll_call_id_ = uuid_source().next();
    received_positions_.clear();
    asio::co_spawn(strand_, send_series(id, consumer_count_ * permit_roll_rounds), asio::detached);
    const auto deadline = clock::now() + permit_roll_time_max;
    while (roll_call_id_ == id && received_positions_.size() < permit_roll_rounds &&
           clock::now() < deadline)
        co_await roll_call_progress_.wait_until(deadline);
    if (std::exchange(roll_call_id_, {}) != id || received_positions_.size() < permit_roll_rounds)
        co_return 0;
    std::uint64_t live = 0;
    for (std::size_t index = 1; index < received_positions_.size(); ++index)
        live = std::max(live, scheduling::saturating_sub(received_positions_[index],
                                                         received_positions_[index - 1]));
    const std::uint64_t start_count = co_await count_starts();
    // A permit that was released during the roll call had a live holder, so it is added to the
    // result.
    const std::uint64_t still_taken = co_await count_taken();
    co_return live + start_count + scheduling::saturating_sub(taken, still_taken);
}

/// Publishes the numbered messages of a roll call. The first is confirmed before the others are
/// sent, so that the broker does not repeat a refusal for every message.
asio::awaitable<void> permit_client::send_series(std::string id, std::uint64_t count) {
    const bool is_confirmed = co_await send_numbered(id, 0);
    for (std::uint64_t number = 1; number < count && is_confirmed; ++number)
        asio::co_spawn(strand_, send_numbered(id, number), asio::detached);
    if (!is_confirmed)
        abandon_roll_call();
}

void permit_client::abandon_roll_call() {
    roll_call_id_.clear();
    roll_call_progress_.now();
}

asio::awaitable<bool> permit_client::send_numbered(std::string id, std::uint64_t number) {
    const std::string text = std::to_string(number);
    const spec::basic::properties properties{.correlation_id = id, .message_id = text};
    const publish_outcome outcome = co_await control_.publish(queue(), properties, "");
    co_return outcome.confirmed();
}

} // namespace taskwire::tools::worker
