#include <commands/worker/services/roll_calls.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

namespace {

/// The worker waits this long for its responders before it takes tasks, so that `taskwire status`
/// sees the worker from its first task on, unless a roll-call queue is unresponsive.
constexpr std::chrono::seconds joining_time_max{1};
/// The responders leave this many channels free, because any worker may need a channel to publish
/// the copy of a task.
constexpr std::size_t channel_margin = 4;

} // namespace

asio::awaitable<void> roll_calls::join(service_group& services, std::deque<pause_watch>& pauses,
                                       const monitor& reports, std::string worker_id) {
    for (std::size_t queue = 0; queue < pauses.size(); ++queue) {
        services.start(
            responders_.emplace_back(context_, pauses[queue], reports, queue, worker_id));
        services.start(responders_.back().probe());
    }
    services.start(*this);
    context_.pool.control().on_queue_limit([this] { return give_up_a_queue(); });
    const auto deadline = clock::now() + joining_time_max;
    for (roll_call_responder& each : responders_)
        co_await each.await_first_try(deadline);
}

/// Lets the responders listen again once the broker has channels to spare. The checks back off,
/// because the broker logs an error for each check that fails.
asio::awaitable<void> roll_calls::run() {
    scheduling::backoff backoff{std::chrono::seconds{5}, std::chrono::minutes{10}};
    while (!is_stopped()) {
        if (!awaits_channels_ || !context_.outages.is_connected()) {
            co_await sleep();
            continue;
        }
        co_await sleep_for(backoff.next());
        if (is_stopped() || !context_.outages.is_connected())
            continue;
        if (co_await context_.pool.has_spare_channels(size() + channel_margin)) {
            awaits_channels_ = false;
            set_channels_allowed(true);
            context_.log.info("channels are free again, so taskwire status sees this worker");
        }
    }
}

void roll_calls::stop_listening() {
    std::ranges::for_each(responders_, &roll_call_responder::stop_listening);
}

void roll_calls::give_up_channels(std::uint64_t spare_count_max) {
    if (responders_.empty() || awaits_channels_)
        return;
    set_channels_allowed(false);
    context_.log.warning_once("the broker allows no further channel; the worker keeps its "
                              "channels for tasks, so taskwire status does not see it");
    awaits_channels_ = spare_count_max >= size() + channel_margin;
    wake();
}

void roll_calls::set_channels_allowed(bool are_allowed) {
    for (roll_call_responder& each : responders_)
        each.set_channel_allowed(are_allowed);
}

asio::awaitable<bool> roll_calls::give_up_a_queue() {
    bool has_room = false;
    for (auto each = responders_.begin(); each != responders_.end() && !has_room; ++each)
        has_room = co_await each->give_up_queue();
    co_return has_room;
}

} // namespace taskwire::tools::worker
