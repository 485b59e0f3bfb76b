#include <algorithm>
#include <cassert>
#include <utility>

#include <taskwire/proto/connection.hpp>

/// Receives bytes. The rest of a large body frame is received directly into the body's memory.
namespace taskwire::proto {

namespace {

/// Smaller frames are completed in the input buffer: copying them costs little.
constexpr std::size_t bulk_payload_min_most = std::size_t{16} * 1024;
constexpr std::size_t bulk_payload_min_least = 16;
/// Behind a large frame come its end octet, small frames, and the head of the next large one. More
/// would be bytes of the next body, which have memory of their own.
constexpr std::size_t input_behind_bulk_max = 4096;

} // namespace

std::span<const std::span<char>> connection::inputs() {
    bulk_.withdraw();
    if (bulk_.active() && input_.unread().empty())
        inputs_[0] = bulk_.offer();
    if (!bulk_.is_offered()) {
        inputs_[0] = input_.prepare();
        return std::span{inputs_}.first(1);
    }
    if (inputs_[0].size() < bulk_.missing())
        return std::span{inputs_}.first(1);
    const auto behind = input_.prepare();
    inputs_[1] = behind.first(std::min(behind.size(), input_behind_bulk_max));
    return inputs_;
}

void connection::received(std::size_t size, time_point now) {
    deadlines_.received(now);
    input_.commit(size - bulk_.received(size));
    if (state_ == connection_state::closed)
        input_.clear();
}

/// Begins to receive the incomplete frame in front if it is a large body frame that its channel
/// would accept. Any other frame is judged when it is complete.
bool connection::begin_bulk() {
    const auto unread = input_.unread();
    if (state_ != connection_state::open || unread.size() < frame_head_size ||
        static_cast<unsigned char>(unread.front()) != spec::frame_body)
        return false;
    const auto payload_size_min =
        std::clamp(options_.input_buffer_size / 4, bulk_payload_min_least, bulk_payload_min_most);
    const std::size_t payload_size = wire::load<std::uint32_t>(unread.data() + 3);
    const auto number = wire::load<std::uint16_t>(unread.data() + 1);
    auto* where = channels_.at(number);
    if (payload_size < payload_size_min || where == nullptr || !where->accepts_commands() ||
        !where->incoming.admits_body(payload_size))
        return false;
    if (!where->incoming.has_room() &&
        where->incoming.body_size() + unread.size() < payload_size_min + frame_head_size)
        return false; // an announced size alone gets no memory
    input_.consume(frame_head_size);
    bulk_.begin(where->id, where->incoming.lend_body(), payload_size);
    return true;
}

/// The channel of the large frame; nullptr once that channel or the connection closes.
channel* connection::bulk_receiver() const {
    auto* where = channels_.find(bulk_.channel());
    const bool wanted =
        where != nullptr && where->accepts_commands() && state_ == connection_state::open;
    return wanted ? where : nullptr;
}

/// Takes the received bytes of the large frame. False while more are due.
bool connection::continue_bulk() {
    const auto unread = input_.unread();
    const auto here = std::min(bulk_.missing(), unread.size());
    if (!bulk_.is_offered()) { // else a read may write to the body's memory
        if (const auto* where = bulk_receiver()) {
            const auto needed = bulk_.body().size() + here + (bulk_.missing() > here ? 1 : 0);
            const bool fits = needed <= bulk_.body().capacity();
            bulk_.append(unread.substr(0, here), fits ? 0 : where->incoming.room_for(needed),
                         pool_);
        } else {
            bulk_.skip(here); // the rest of the frame passes through the input buffer
        }
        input_.consume(here);
    }
    if (bulk_.missing() != 0 || input_.unread().empty())
        return false;
    if (static_cast<unsigned char>(input_.unread().front()) != spec::frame_end) {
        frame_scan scan;
        scan.fault = errc::bad_frame_end;
        out_of_step(scan);
        return true;
    }
    input_.consume(1);
    end_bulk();
    return true;
}

/// The frame is complete. We may have closed its channel meanwhile.
void connection::end_bulk() {
    auto body = bulk_.end();
    auto* where = bulk_receiver();
    if (where == nullptr)
        return;
    where->incoming.add_lent_body(std::move(body), bulk_.payload_size());
    if (where->incoming.complete())
        on_content(*where);
}

} // namespace taskwire::proto
