#include <worker/intake.hpp>

#include <broker/queues.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// While the queue is away: a node that is restarted is back in less than a minute.
constexpr std::chrono::milliseconds away_pause_last{1'000};
/// How often we ask whether the queue is empty; if it is not by then, others get its messages.
constexpr int asked_max = 50;

/// The answer to our question for a queue from which we consume. If a quorum queue's leader is busy
/// for 250 ms, the broker reports no messages and no consumers: that is wrong.
bool is_empty(const spec::queue::declare_ok& counts) {
    return counts.message_count == 0 && counts.consumer_count > 0;
}

} // namespace

/// How long a queue may be away decides whoever is told of it.
intake::intake(const strand& executor, work_queue& queue, const consumer_options& how,
               handlers tell)
    : tell_(std::move(tell)),
      queue_(queue),
      options_(how),
      changed_(executor),
      life_({.outlives_cancel = how.on_cancel == on_cancel::consume_again,
             .away_time_max = std::chrono::milliseconds::max(),
             .away_pause_max = away_pause_last}) {
    options_.on_cancel = on_cancel::end; // it consumes again itself, to call tell_.on_overdue
    options_.outlives_channel = false;
}

asio::awaitable<void> intake::open(client on) {
    client_ = std::move(on);
    if (is_paused())
        tell_.on_phase(phase());
    else if (!consumer_)
        co_await consume();
}

/// "At rest" means that no delivery is on its way here, and none will be until resume().
void intake::become(state next) {
    const scheduling::channel_phase before = phase();
    life_.become(next);
    awaits_quiet_ = false;
    if (phase() != before)
        tell_.on_phase(phase());
}

scheduling::channel_phase intake::phase() const {
    return is_at_rest() ? scheduling::channel_phase::at_rest
           : is_open()  ? scheduling::channel_phase::consuming
                        : scheduling::channel_phase::changing;
}

asio::awaitable<void> intake::consume() {
    become(state::starting);
    for (bool is_consuming = false; !is_consuming;) {
        arguments_ = queue_.consumer_arguments;
        options_.arguments = arguments_.view();
        try {
            consumer_ = co_await client_.open_consumer(queue_.name, options_);
            is_consuming = true;
        } catch (const error& refusal) {
            if (!drops_arguments(refusal))
                throw;
        }
    }
    become(state::consuming);
    if (is_paused()) // meanwhile
        cancel_when_quiet();
    else if (life_.wants(aim::end))
        cancel_consumer();
}

/// Classic queues of RabbitMQ 4.3 refuse x-consumer-timeout, and do not need it: they wait for
/// ever. Older nodes ignore it, so the refusal may also come with a later connection.
bool intake::drops_arguments(const error& refusal) {
    if (refusal.code() != reply_code::precondition_failed || arguments_.empty())
        return false;
    queue_.consumer_arguments = {};
    return true;
}

asio::awaitable<std::optional<error>> intake::go_on_after(error why) {
    using proto::interruption;
    become(state::idle);
    if (life_.wants(aim::end))
        co_return why;
    const interruption how = interruption_of(why);
    // Only the next consumer tells a queue that was deleted from one that has taken its tasks back.
    const bool is_cancel = how == interruption::cancelled || how == interruption::away;
    try {
        bool goes_on = true;
        if (is_cancel) {
            goes_on = co_await outlives(interruption::cancelled);
        } else if (how == interruption::late) {
            tell_.on_overdue(why);
        } else if (!drops_arguments(why)) {
            while (why.code() == errc::cancelled && is_paused())
                co_await changed_.wait();
            goes_on = why.code() == errc::cancelled && life_.wants(aim::consume);
        }
        if (goes_on) {
            auto refusal = co_await consume_when_there();
            if (is_cancel && !refusal)
                tell_.on_overdue(why);
            co_return refusal;
        }
        if (is_cancel) {
            const bool is_there = co_await may_exist(client_, queue_.name);
            if (!is_there)
                why = error(failure{make_error_code(reply_code::not_found)});
        }
    } catch (const error& fault) {
        why = fault;
    }
    become(state::idle);
    co_return why;
}

/// If so, it returns when its pause is over.
asio::awaitable<bool> intake::outlives(proto::interruption why) {
    const auto pause = life_.interrupted(why, std::chrono::steady_clock::now());
    if (pause)
        co_await changed_.wait_for(*pause);
    co_return pause.has_value();
}

/// Waits for a queue that is away. Returns the refusal if it is to end meanwhile.
asio::awaitable<std::optional<error>> intake::consume_when_there() {
    std::optional<error> refusal;
    do {
        try {
            co_await consume();
            if (refusal)
                tell_.on_back();
            co_return std::nullopt;
        } catch (const error& fault) {
            if (!is_away(fault))
                throw;
            refusal.emplace(fault);
        }
        become(state::idle);
        tell_.on_away(*refusal);
        co_await outlives(proto::interruption::away);
    } while (!life_.wants(aim::end));
    co_return refusal;
}

void intake::pause(bool is_full) {
    life_.want(aim::rest);
    if (life_.next() != proto::subscription::step::cancel)
        return;
    if (is_full)
        cancel_consumer();
    else if (!awaits_quiet_)
        cancel_when_quiet();
}

/// While the queue has messages, one of them is on its way here. When it has none, that may still
/// be true of its last: the next answer comes after it, if none was put back in between.
void intake::cancel_when_quiet(int asked, std::optional<std::uint64_t> quiet_before) {
    awaits_quiet_ = tell_.returned_count().has_value();
    if (!awaits_quiet_)
        return;
    const spec::queue::declare question{.queue = queue_.name, .passive = true};
    consumer_.request(question, [=, this](const auto& fault, const auto& answer) {
        if (!awaits_quiet_)
            return;
        const auto quiet_at = !fault && is_empty(*answer) ? tell_.returned_count() : std::nullopt;
        if (life_.wants(aim::consume))
            awaits_quiet_ = false;
        else if (fault || asked == asked_max || (quiet_at && quiet_at == quiet_before))
            cancel_consumer();
        else
            cancel_when_quiet(asked + 1, quiet_at);
    });
}

void intake::resume(std::size_t prefetch_count) {
    options_.prefetch_count = static_cast<std::uint16_t>(prefetch_count);
    if (is_paused())
        aim_for(aim::consume);
}

void intake::aim_for(aim next) {
    life_.want(next);
    if (next == aim::end && is_open())
        cancel_consumer();
    changed_.now();
}

/// If this fails, the channel is closed, and read() notices.
void intake::cancel_consumer() {
    become(state::cancelling);
    consumer_.cancel(asio::detached);
}

asio::awaitable<bool> intake::is_queue_empty() const {
    const spec::queue::declare question{.queue = queue_.name, .passive = true};
    const auto answer = co_await consumer_.request(question);
    co_return is_empty(*answer);
}

asio::awaitable<void> intake::close() {
    if (!consumer_)
        co_return;
    std::error_code closed; // an error means that it is closed already
    co_await consumer_.close(asio::redirect_error(asio::use_awaitable, closed));
}

} // namespace taskwire::tools::worker
