#include <commands/worker/intake/fetcher.hpp>

#include <commands/worker/intake/queue_consumer.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <asio/redirect_error.hpp>

#include <chrono>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// After this long without a delivery, the fetcher checks whether the queue is empty: other workers
/// may have taken the tasks.
constexpr std::chrono::milliseconds silence_max{100};
/// If the queue is still not empty after this many checks, its tasks are going to other consumers,
/// and the fetch ends.
constexpr int silence_check_count_max = 10;

} // namespace

asio::awaitable<std::optional<queue_counts>> fetcher::poll() {
    try {
        const consumer source = co_await usual_channel();
        co_return co_await read_queue_counts(source, queue_.name);
    } catch (const error& fault) {
        report(fault);
    }
    co_return std::nullopt;
}

asio::awaitable<std::optional<std::uint32_t>> fetcher::fetch(scheduling::action::fetch request) {
    std::optional<std::uint32_t> ready;
    if (sink_.is_full())
        co_await sink_.await_space();
    if (sink_.is_full())
        co_return ready;
    try {
        if (request.is_probe) {
            ready = co_await probe();
        } else if (request.uses_consumer) {
            co_await consume(request.count);
        } else {
            const consumer source = co_await usual_channel();
            ready = co_await get(source, origin_);
        }
    } catch (const error& fault) {
        report(fault);
    }
    if (request.uses_consumer)
        acks_.release(queue_.number);
    co_return ready;
}

asio::awaitable<bool> fetcher::prepare_consumer() {
    const queue_traits& traits = queue_.traits;
    std::optional<queue_counts> counts;
    if (traits.may_be_quorum() && !traits.has_single_active_consumer)
        counts = co_await poll();
    channel_ = {};
    try {
        if (counts && may_lack_leader(*counts))
            co_await probe();
    } catch (const error& fault) {
        report(fault);
        co_return false;
    }
    co_return true;
}

/// Returns the channel for polls and fetches, and opens a new one if necessary. A replaced channel
/// stays open until its deliveries are settled.
asio::awaitable<consumer> fetcher::usual_channel() {
    if (!channel_ || channel_.reason()) {
        forget_closed_channel();
        const table arguments = queue_.consumer_arguments;
        consumer_options options = sink_.options;
        options.arguments = arguments.view();
        options.on_demand = true;
        options.on_close = on_close::plain; // see ack_receipts
        channel_ = co_await pool_.main().open_consumer(queue_.name, options);
        origin_ = new_origin();
    }
    co_return channel_;
}

/// Sends a basic.get on the control connection, because a queue without a leader can make the
/// broker close the connection. The probe is skipped while the control connection is blocked or
/// awaits a confirm. If the broker refuses the control connection, the probe uses the main
/// connection, but only while no task is running.
asio::awaitable<std::optional<std::uint32_t>> fetcher::probe() {
    if (pool_.control().is_blocked() || pool_.control().awaits_confirm())
        co_return std::nullopt;
    pooled_channel probe_channel;
    try {
        probe_channel = co_await pool_.open_channel(purpose::control, sharing::never);
    } catch (const error& fault) {
        if (pool_.make_room(fault) || !pool_.may_use_main())
            co_return std::nullopt;
    }
    if (!probe_channel.handle) {
        const consumer source = co_await usual_channel();
        co_return co_await get(source, origin_);
    }
    const std::uint32_t ready = co_await get(probe_channel.handle, new_origin(true));
    probe_channel = {};
    pool_.close_soon();
    co_return ready;
}

template <class Channel>
asio::awaitable<std::uint32_t> fetcher::get(Channel source, scheduling::origin origin) {
    const spec::basic::get request{.queue = queue_.name};
    acks_.receipts().on_barrier(origin);
    got answer = co_await source.request(request);
    if (!answer.empty && !is_closed_)
        sink_.put(origin, std::move(source), std::move(answer.message));
    co_return answer.message_count;
}

asio::awaitable<void> fetcher::consume(std::size_t count) {
    // Try the consumer arguments on a new channel if the current one holds tasks. A refusal would
    // close the channel, and requeue those tasks.
    const bool has_arguments = !queue_.consumer_arguments.empty();
    if (has_arguments && !has_consumed_ && deliveries_.unsettled_count(origin_) > 0)
        channel_ = {};
    const consumer source = co_await usual_channel();
    const scheduling::origin origin = origin_;
    try {
        co_await source.set_prefetch(static_cast<std::uint16_t>(count));
        acks_.receipts().on_barrier(origin);
        co_await source.resume();
    } catch (const error& refusal) {
        if (drop_arguments(queue_, refusal, has_arguments))
            co_return;
        throw;
    }
    has_consumed_ = true;
    co_await receive(source, origin, count);
}

/// The consumer pauses by itself after `count` tasks. If fewer tasks come, this function pauses the
/// consumer once no delivery can be in transit; see is_empty_for.
asio::awaitable<void> fetcher::receive(consumer source, scheduling::origin origin,
                                       std::size_t count) {
    int check_count = 0;
    int empty_count = 0;
    bool is_paused = false;
    for (std::size_t received = 0; received < count && !is_closed_;) {
        if (sink_.is_full())
            co_await sink_.await_space();
        const auto wait = is_paused || empty_count > 0 ? std::chrono::milliseconds{0} : silence_max;
        std::optional<delivery> next = co_await source.next_within(wait);
        if (next) {
            if (++received == 1 && count > 1) // an ack would let the broker exceed `count`
                acks_.hold(origin);
            check_count = empty_count = 0;
            sink_.put(origin, source, *std::move(next));
        } else if (is_paused) {
            break;
        } else if (empty_count < 2 && ++check_count <= silence_check_count_max) {
            const bool is_empty = co_await is_empty_for(source, queue_.name);
            empty_count = is_empty ? empty_count + 1 : 0;
        } else {
            co_await source.pause();
            is_paused = true;
        }
    }
}

void fetcher::report(const error& fault) const {
    forget_closed_channel();
    if (!is_closed_ && !pool_.make_room(fault) && !names_another_queue(fault, queue_.name) &&
        (is_away(fault) || is_channel_error(fault) || fault.code() == errc::channels_exhausted))
        on_failed_(fault);
}

/// Handles only channel errors: the worker reports a lost connection to ack_receipts itself.
void fetcher::forget_closed_channel() const {
    const std::optional<close_reason> reason = channel_ ? channel_.reason() : std::nullopt;
    if (reason && is_channel_error(error(failure{reason->code})))
        acks_.receipts().forget(origin_);
}

asio::awaitable<void> fetcher::close() {
    is_closed_ = true;
    if (const consumer last = std::exchange(channel_, {})) {
        std::error_code closed; // an error means that the channel is closed already
        co_await last.close(asio::redirect_error(asio::use_awaitable, closed));
    }
}

} // namespace taskwire::tools::worker
