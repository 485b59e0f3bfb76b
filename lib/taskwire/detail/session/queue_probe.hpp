#pragma once

#include <string_view>
#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/proto/stream_position.hpp>

namespace taskwire::detail {

/// Subscribes on a side channel with an offset, which only a stream accepts. The refusal of another
/// queue names its type.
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
