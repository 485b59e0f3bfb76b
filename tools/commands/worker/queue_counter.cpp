#include <commands/worker/queue_counter.hpp>

#include <queues/broker/advice.hpp>
#include <queues/broker/queue_stats.hpp>

#include <optional>
#include <utility>

namespace taskwire::tools::worker {

asio::awaitable<void> queue_counter::prepare() {
    if (has_own_channel() || !pool_.may_use_main())
        co_return;
    try {
        channel opened = co_await pool_.main().open_channel();
        if (!pool_.is_short_of_channels())
            channel_ = std::move(opened);
    } catch (const error& fault) {
        pool_.make_room(fault); // read() falls back on a side channel
    }
}

asio::awaitable<queue_counts> queue_counter::read(std::string queue) {
    co_await prepare();
    side_channel request_channel(pool_.control(), {channel_});
    if (!has_own_channel())
        request_channel = co_await pool_.open_side_channel();
    co_return co_await read_queue_counts(request_channel, queue);
}

asio::awaitable<queue_answer> queue_counter::survey(std::string queue, proof demand) {
    side_channel request_channel(pool_.control());
    try {
        request_channel = co_await pool_.open_side_channel(request_risk::without_leader);
    } catch (const error& fault) {
        co_return no_count{
            advise(fault, make_advice_context({}, request_channel.broker(), queue)).problem};
    }
    co_return co_await tools::survey(request_channel, queue, demand);
}

asio::awaitable<void> queue_counter::renew(std::string queue) {
    const side_channel request_channel =
        co_await pool_.open_side_channel(request_risk::without_leader);
    co_await request_channel.count_by_leader(queue);
}

asio::awaitable<broker_facts> queue_counter::facts() {
    return broker_facts_of(pool_.main());
}

} // namespace taskwire::tools::worker
