#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <span>
#include <string_view>
#include <utility>

#include <taskwire/proto/buffers.hpp>
#include <taskwire/proto/event.hpp>

namespace taskwire::proto {

/// A large body frame that has come in part. Its rest is received into the body's memory.
///
/// It owns that memory meanwhile, so that the end of the channel does not free it during a read.
class bulk_frame {
  public:
    /// `body` is the part of the message that came before this frame.
    void begin(channel_id channel, byte_buffer body, std::size_t payload_size) {
        assert(!active_ && !is_offered() && payload_size != 0);
        channel_ = channel;
        body_ = std::move(body);
        payload_size_ = missing_ = payload_size;
        active_ = true;
    }
    bool active() const { return active_; }
    channel_id channel() const { return channel_; }
    std::size_t payload_size() const { return payload_size_; }
    std::size_t missing() const { return missing_; } ///< of the payload
    const byte_buffer& body() const { return body_; }

    /// The place for the rest of the payload, or for as much of it as the body has room for.
    std::span<char> offer() {
        offered_ = std::min(missing_, body_.capacity() - body_.size());
        return {body_.prepare(offered_), offered_};
    }
    void withdraw() { offered_ = 0; }
    /// True while a read may write to the body's memory.
    bool is_offered() const { return offered_ != 0; }
    /// Returns how many of `size` received bytes belong to the frame: always the first ones.
    std::size_t received(std::size_t size) {
        const auto own = std::min(size, std::exchange(offered_, 0));
        body_.commit(own);
        missing_ -= own;
        return own;
    }

    /// Grows the body's memory to `capacity` bytes and adds `part`, which was received elsewhere.
    void append(std::string_view part, std::size_t capacity, block_pool* pool = nullptr) {
        assert(!is_offered() && part.size() <= missing_);
        grow_body(body_, capacity, pool);
        body_.append(part);
        missing_ -= part.size();
    }
    /// Drops the body, which nobody wants any more, and `size` bytes of the payload.
    void skip(std::size_t size) {
        assert(!is_offered() && size <= missing_);
        body_ = {};
        missing_ -= size;
    }
    /// Hands the body back.
    byte_buffer end() {
        assert(active_ && missing_ == 0);
        active_ = false;
        return std::exchange(body_, {});
    }

  private:
    channel_id channel_;
    byte_buffer body_;
    std::size_t payload_size_ = 0;
    std::size_t missing_ = 0;
    std::size_t offered_ = 0;
    bool active_ = false;
};

} // namespace taskwire::proto
