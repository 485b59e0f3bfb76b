#include <taskwire/proto/whole_delivery.hpp>

namespace taskwire::proto {
namespace {

/// A reader that takes the frames of one channel from the front of some bytes, each only if it is
/// complete.
class frame_taker {
  public:
    frame_taker(std::string_view bytes, std::uint64_t channel) : bytes_(bytes), channel_(channel) {}

    TASKWIRE_INLINE bool take(frame_type type, std::size_t payload_max, std::string_view& payload) {
        if (bytes_.size() < frame_overhead)
            return false;
        const auto head = wire::load<std::uint64_t>(bytes_.data()); // and one octet behind it
        const std::size_t size = static_cast<std::uint32_t>(head >> 8U);
        if (head >> 40U != (std::uint64_t{static_cast<std::uint8_t>(type)} << 16U | channel_) ||
            size > payload_max || bytes_.size() - frame_overhead < size ||
            static_cast<std::uint8_t>(bytes_[frame_head_size + size]) != spec::frame_end)
            return false;
        payload = {bytes_.data() + frame_head_size, size};
        bytes_.remove_prefix(frame_overhead + size);
        return true;
    }
    std::size_t left() const { return bytes_.size(); }

  private:
    std::string_view bytes_;
    std::uint64_t channel_;
};

} // namespace

std::size_t read_whole_delivery(std::string_view bytes, const frame_limits& limits,
                                const connection_options& options, spec::basic::deliver& method,
                                content& message) {
    using spec::basic::deliver;
    constexpr std::size_t id_end = frame_head_size + 4;
    if (bytes.size() < id_end ||
        wire::load<std::uint32_t>(bytes.data() + frame_head_size) != deliver::id.packed())
        return 0;
    frame_taker frames{bytes, wire::load<std::uint16_t>(bytes.data() + 1)};
    std::string_view arguments;
    std::string_view head;
    content_header header;
    if (!frames.take(frame_type::method, limits.other_payload_max, arguments) ||
        !frames.take(frame_type::header, limits.other_payload_max, head) ||
        !frames.take(frame_type::body, limits.body_payload_max, message.body) ||
        arguments.size() < 4 || !parse_content_header(head, header) ||
        header.class_id != deliver::id.class_id || header.weight != 0 ||
        header.body_size != message.body.size() || header.body_size > options.message_size_max)
        return 0;
    wire::reader in{arguments.substr(4), options.table_depth_max};
    message.property_list = header.property_list;
    wire::clear_decoded(message.properties);
    wire::reader list{message.property_list, options.table_depth_max};
    return wire::decode(in, method) && wire::decode_properties(list, message.properties)
               ? bytes.size() - frames.left()
               : 0;
}

} // namespace taskwire::proto
