#include <taskwire/detail/test_broker/link.hpp>

#include <taskwire/detail/test_broker/message.hpp>

namespace taskwire::detail::test_broker {
namespace {

std::string make_frame(frame_type type, std::uint16_t channel, std::string_view payload) {
    std::string bytes(frame_overhead + payload.size(), '\0');
    char* const start = store_frame_head(bytes.data(), type, channel, payload.size());
    store_frame_end(start + payload.copy(start, payload.size()));
    return bytes;
}

} // namespace

void link::send_encoded(std::uint16_t channel, const proto::encoded_method& method,
                        std::string_view content) {
    if (!survives("before sending", method.id))
        return;
    std::string id(sizeof(std::uint32_t), '\0');
    wire::store(id.data(), method.id.packed());
    output_.append(make_frame(frame_type::method, channel, id + method.arguments)).append(content);
    survives("after sending", method.id);
}

void link::send_heartbeat() {
    output_ += make_frame(frame_type::heartbeat, 0, {});
}

bool link::survives(std::string_view moment, method_id method) {
    if (!is_up_)
        return false;
    const auto name = spec::method_name(method);
    if (faults_.fails_at(fault_kind::lost_connection, moment, name))
        cut();
    if (faults_.fails_at(fault_kind::restart, std::string{"restart "}.append(moment), name)) {
        faults_.is_restart_due = true;
        cut();
    }
    return is_up_;
}

std::size_t link::read(std::span<char> buffer) {
    const auto size = output_.copy(buffer.data(), buffer.size(), read_size_);
    read_size_ += size;
    if (read_size_ > output_.size() / 2)
        output_.erase(0, std::exchange(read_size_, 0));
    return size;
}

std::string link::content_frames(std::uint16_t channel, const spec::basic::properties& properties,
                                 std::string_view body) const {
    std::string header(
        content_header_fixed_size + property_flags_size + wire::measure(properties).size, '\0');
    char* cursor = wire::store(header.data(), spec::basic::deliver::id.class_id);
    cursor = wire::store(cursor, std::uint16_t{0}); // the weight
    cursor = wire::store(cursor, std::uint64_t{body.size()});
    wire::encode_properties(cursor, properties);

    auto frames = make_frame(frame_type::header, channel, header);
    const std::size_t piece_size = frame_max - frame_overhead;
    for (std::size_t offset = 0; offset < body.size(); offset += piece_size)
        frames += make_frame(frame_type::body, channel, body.substr(offset, piece_size));
    return frames;
}

} // namespace taskwire::detail::test_broker
