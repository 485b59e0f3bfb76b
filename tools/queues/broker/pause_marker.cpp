#include <queues/broker/pause_marker.hpp>

#include <common/cli/option_value.hpp>
#include <common/task_format/roll_call.hpp>

namespace taskwire::tools {

asio::awaitable<bool> read_pause(side_channel channel, std::string queue) {
    const std::string marker = pause_marker_of(queue);
    if (marker.size() > short_string_size_max)
        co_return false;
    try {
        const spec::exchange::declare question{
            .exchange = marker, .passive = true, .durable = false};
        co_await channel.request(question);
    } catch (const error& fault) {
        if (fault.code() != reply_code::not_found)
            throw;
        co_return false;
    }
    co_return true;
}

asio::awaitable<void> write_pause(control_channel& control, std::string queue, bool is_paused) {
    const std::string marker = pause_marker_of(queue);
    if (is_paused) {
        const spec::exchange::declare method{
            .exchange = marker, .type = "fanout", .durable = true, .internal = true};
        co_await control.request(method);
    } else { // if_unused protects another application's exchange: a pause marker has no bindings
        const spec::exchange::delete_ method{.exchange = marker, .if_unused = true};
        co_await control.request(method);
    }
}

} // namespace taskwire::tools
