#include <worker/intake/fetcher.hpp>

#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <worker/intake/queue_consumer.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <chrono>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// A quorum queue settles each result of basic.get separately, and a channel that closes may lose
/// all but the first 32 settlements of a burst. Source: RabbitMQ, rabbit_fifo_client.erl, settle/3.
constexpr std::size_t unsettled_get_count_max = 32;
/// A temporary consumer that gets nothing for this long may have lost its tasks to other workers.
constexpr std::chrono::milliseconds bulk_silence_max{500};
/// Workers often compete for a single task, and the loser must not leave its slot idle for long.
constexpr std::chrono::milliseconds single_silence_max{100};

/// A basic.get that finds no leader closes the connection, and so fails the other queues' requests.
bool names_another_queue(const error& fault, const std::string& own) {
    constexpr std::size_t compared_size_max = 100; // the broker cuts long texts
    if (fault.code() != reply_code::internal_error || fault.reason() == nullptr)
        return false;
    const std::string& text = fault.reason()->text;
    return text.find("queue '") != std::string::npos &&
           text.find(("'" + own + "'").substr(0, compared_size_max)) == std::string::npos;
}

} // namespace

asio::awaitable<std::optional<queue_counts>> fetcher::poll(consumer standing) {
    try {
        if (standing && !channel_) {
            const queue_counts counts = co_await read_queue_counts(standing, queue_.name);
            co_return counts;
        }
        const channel on = co_await usual_channel();
        const queue_counts counts = co_await read_queue_counts(on, queue_.name);
        co_return counts;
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
    // An acknowledgement would give a temporary consumer new credit, so it waits for the cancel.
    const scheduling::origin temporary = new_origin(request.is_probe);
    try {
        if (request.uses_consumer) {
            acks_.hold(temporary);
            co_await consume(request.count, temporary);
        } else if (!request.is_probe) {
            const channel on = co_await usual_channel();
            ready = co_await get(on, from_);
        } else {
            ready = co_await probe(temporary);
        }
    } catch (const error& fault) {
        report(fault);
    }
    acks_.release(temporary);
    co_return ready;
}

asio::awaitable<bool> fetcher::prepare_consumer() {
    const queue_traits& traits = queue_.traits;
    std::optional<queue_counts> counts;
    if ((traits.is_quorum || !traits.is_complete) && !traits.has_single_active_consumer)
        counts = co_await poll();
    channel_ = {};
    try {
        if (counts && may_lack_leader(*counts))
            co_await probe(new_origin(true));
    } catch (const error& fault) {
        report(fault);
        co_return false;
    }
    co_return true;
}

/// A channel that is replaced stays open until its deliveries are settled.
asio::awaitable<channel> fetcher::usual_channel() {
    if (!channel_ || channel_.reason() ||
        deliveries_.unsettled_count(from_) >= unsettled_get_count_max) {
        channel_ = co_await over_.main().open_channel();
        from_ = new_origin();
    }
    co_return channel_;
}

/// It is skipped while the control connection is unusable.
asio::awaitable<std::optional<std::uint32_t>> fetcher::probe(scheduling::origin from) {
    if (over_.control().is_blocked() || over_.control().awaits_confirm())
        co_return std::nullopt;
    const std::shared_ptr<const void> user = over_.control().user_token();
    channel on;
    try {
        on = co_await over_.control().open_channel();
    } catch (const error&) {
        co_return std::nullopt;
    }
    const std::uint32_t ready = co_await get(on, from);
    co_return ready;
}

asio::awaitable<std::uint32_t> fetcher::get(channel on, scheduling::origin from) {
    const spec::basic::get request{.queue = queue_.name};
    acks_.receipts().on_barrier(from);
    got answer = co_await on.request(request);
    if (!answer.empty && !is_closed_)
        sink_.put(from, std::move(on), std::move(answer.message));
    co_return answer.message_count;
}

asio::awaitable<void> fetcher::consume(std::size_t count, scheduling::origin from) {
    consumer_options options = sink_.options;
    options.prefetch_count = static_cast<std::uint16_t>(count);
    options.outlives_channel = false;
    const consumer temporary = co_await open_consumer(over_, queue_, options);
    const std::function<bool()> is_open = [this] { return !is_closed_; };
    const auto silence_max = count > 1 ? bulk_silence_max : single_silence_max;
    bool is_cancelled = false;
    while (count > 0 && !is_closed_) {
        if (sink_.is_full())
            co_await sink_.await_space();
        // After the cancel, the deliveries that have crossed it come first, then an error.
        std::optional<delivery> next = co_await temporary.next_within(silence_max);
        if (!next && !is_cancelled) // or the broker is only slow
            co_await await_quiet(temporary, queue_.name, is_open);
        if ((!next || --count == 0) && !std::exchange(is_cancelled, true))
            temporary.cancel(asio::detached);
        if (next)
            sink_.put(from, temporary, *std::move(next));
    }
}

void fetcher::report(const error& fault) const {
    if (!is_closed_ && !over_.make_room(fault) && !names_another_queue(fault, queue_.name) &&
        (is_away(fault) || is_channel_error(fault) || fault.code() == errc::channels_exhausted))
        on_failed_(fault);
}

asio::awaitable<void> fetcher::close() {
    is_closed_ = true;
    if (const channel last = std::exchange(channel_, {})) {
        std::error_code closed; // an error means that it is closed already
        co_await last.close(asio::redirect_error(asio::use_awaitable, closed));
    }
}

} // namespace taskwire::tools::worker
