#include <commands/worker/intake/ack_receipts.hpp>

#include <common/io/escalate.hpp>
#include <common/io/wake_up.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <taskwire/proto/pending_settlements.hpp>

#include <asio/co_spawn.hpp>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::seconds receipt_time_max{8};
constexpr std::chrono::milliseconds consumer_check_pause{10};
constexpr std::chrono::milliseconds consumer_check_time_max{500};
constexpr spec::channel::flow round_trip{.active = true};

} // namespace

void ack_receipts::on_settled(const scheduling::origin& origin, const consumer& source,
                              proto::channel_id channel_id, std::size_t count, bool requeues) {
    used_channel& used =
        channels_.try_emplace(channel_id.epoch, used_channel{origin}).first->second;
    used.count += count;
    if (requeues || used.may_hold_back) // a lost nack is harmless: closing also requeues
        return;
    const queue_traits& traits = queues_[origin.queue].traits;
    used.may_hold_back = traits.may_be_quorum() && used.count - used.barrier_count >
                                                       proto::pending_settlements::forwarded_max;
    if (used.may_hold_back || tasks_.is_draining())
        used.source = source;
    ask_early(channel_id.epoch);
}

void ack_receipts::on_barrier(const scheduling::origin& origin) {
    if (!tasks_.is_draining())
        return forget(origin);
    for (auto& [epoch, used] : channels_) {
        if (used.origin != origin)
            continue;
        used.barrier_count = used.count;
        used.may_hold_back = false;
        ask_early(epoch); // cancel-ok precedes the queue's commit, so a receipt is still due
    }
}

/// Asks for the channel's receipt now, instead of at the worker's exit. A drain can take hours, and
/// if the connection were lost meanwhile, the acknowledgements would be in doubt.
void ack_receipts::ask_early(std::uint64_t epoch) {
    used_channel& used = channels_.at(epoch);
    if (!used.source || used.may_hold_back || tasks_.is_idle() ||
        std::exchange(used.is_asking, true))
        return;
    used.source.request(round_trip,
                        [this, epoch, count = used.count](const auto& fault, const auto&) {
                            const auto found = channels_.find(epoch);
                            if (fault || found == channels_.end())
                                return;
                            found->second.is_asking = false;
                            if (found->second.count == count)
                                found->second.source = {};
                            ask_early(epoch);
                        });
}

void ack_receipts::forget(const scheduling::origin& origin) {
    std::erase_if(channels_, [&origin](const auto& each) { return each.second.origin == origin; });
}

void ack_receipts::on_disconnected() {
    if (!tasks_.is_draining()) // otherwise collect() reports the loss
        channels_.clear();
}

bool ack_receipts::is_any_due() const {
    return std::ranges::any_of(
        channels_, [](const auto& each) { return static_cast<bool>(each.second.source); });
}

asio::awaitable<bool> ack_receipts::collect(const delivery_sink& sink) {
    const auto answered = std::make_shared<wake_up>(pool_.executor());
    const auto on_answer = [this, answered](const std::exception_ptr& fault, bool is_sure) {
        escalate(fault);
        is_in_doubt_ = is_in_doubt_ || !is_sure;
        --awaited_count_;
        answered->now();
    };
    for (const auto& [epoch, used] : std::exchange(channels_, {})) {
        if (!used.source)
            continue;
        ++awaited_count_;
        asio::co_spawn(pool_.executor(), ask(used, sink), on_answer);
    }
    const auto end = std::chrono::steady_clock::now() + receipt_time_max;
    while (awaited_count_ > 0 && std::chrono::steady_clock::now() < end)
        co_await answered->wait_until(end);
    is_in_doubt_ = is_in_doubt_ || awaited_count_ > 0;
    co_return !is_in_doubt_;
}

/// Returns true once the broker is known to have the channel's acknowledgements. A basic.get is the
/// last resort for that, because it may fetch a task that then has to be handed back.
asio::awaitable<bool> ack_receipts::ask(used_channel used, const delivery_sink& sink) {
    try {
        co_await used.source.request(round_trip);
        if (!used.may_hold_back)
            co_return true;
        const bool is_committed = co_await await_no_consumer(used.origin.queue);
        if (is_committed)
            co_return true;
        const spec::basic::get barrier{.queue = queues_[used.origin.queue].name};
        got answer = co_await used.source.request(barrier);
        if (!answer.empty && !is_in_doubt_) // otherwise the worker is closing
            sink.put({.queue = used.origin.queue}, used.source, std::move(answer.message));
        co_return true;
    } catch (const error& fault) {
        // A queue with a single active consumer refuses basic.get, but only after it has committed
        // the acknowledgements, so the refusal also counts as a receipt.
        co_return fault.code() == reply_code::resource_locked || is_missing(fault);
    }
}

/// Returns true if the queue's consumer count drops to zero in time. That proves a commit: a quorum
/// queue counts a cancelled consumer until all of its settlements are committed.
asio::awaitable<bool> ack_receipts::await_no_consumer(std::size_t queue) {
    if (pool_.is_short_of_channels())
        co_return false;
    const auto end = std::chrono::steady_clock::now() + consumer_check_time_max;
    try {
        const side_channel channel = co_await pool_.open_side_channel();
        for (wake_up pause(pool_.executor()); std::chrono::steady_clock::now() < end;) {
            const queue_counts counts = co_await read_queue_counts(channel, queues_[queue].name);
            if (counts.ready == 0 || counts.consumers == 0)
                co_return counts.ready > 0; // two zeros may only mean that the leader is busy
            co_await pause.wait_for(consumer_check_pause);
        }
    } catch (const error&) {
        co_return false;
    }
    co_return false;
}

} // namespace taskwire::tools::worker
