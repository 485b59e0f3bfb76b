#pragma once

#include <string_view>
#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/proto/stream_position.hpp>

namespace taskwire::detail {

/// Finds out a queue's type by subscribing with a stream offset on a side channel. Only a stream
/// accepts the offset. For any other queue, the broker's refusal names the type.
inline void probe_for_stream(session& connection, std::string_view queue, operation_id operation,
                             close_callback done) {
    const auto set_prefetch = [](channel_core& side) {
        side.request(proto::encode_method(spec::basic::qos{.prefetch_count = 1}), 0,
                     [](const failure&, const proto::event::reply*) {});
    };
    const auto arguments = proto::stream_position::probe();
    const spec::basic::consume probe{.queue = queue, .arguments = arguments};
    try_on_side_channel(connection, set_prefetch, proto::encode_method(probe), operation,
                        std::move(done));
}

} // namespace taskwire::detail
