#include <taskwire/frame.hpp>

namespace taskwire {

using wire::load;

frame_scan scan_frame(std::string_view bytes, const frame_limits& limits) {
    frame_scan result;
    if (bytes.empty())
        return result;
    const auto type = static_cast<unsigned char>(bytes.front());
    if (type != spec::frame_method && type != spec::frame_header && type != spec::frame_body &&
        type != spec::frame_heartbeat) {
        result.fault = errc::unknown_frame_type;
        return result;
    }
    if (bytes.size() < frame_head_size)
        return result;
    const std::size_t payload_size = load<std::uint32_t>(bytes.data() + 3);
    const auto limit =
        type == spec::frame_body ? limits.body_payload_max : limits.other_payload_max;
    // On 32 bits, the size of the whole frame can overflow.
    if (payload_size > limit || payload_size > SIZE_MAX - frame_overhead) {
        result.fault = errc::frame_too_large;
        return result;
    }
    result.size = payload_size + frame_overhead;
    if (bytes.size() < result.size)
        return result;
    if (static_cast<unsigned char>(bytes[result.size - 1]) != spec::frame_end) {
        result.fault = errc::bad_frame_end;
        return result;
    }
    result.found = {static_cast<frame_type>(type), load<std::uint16_t>(bytes.data() + 1),
                    bytes.substr(frame_head_size, payload_size)};
    result.complete = true;
    return result;
}

} // namespace taskwire
