#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string_view>

#include <taskwire/proto/block_pool.hpp>
#include <taskwire/types.hpp>

namespace taskwire::detail {

/// A large body, and the pool to which its memory returns.
struct pooled_body {
    struct recycler {
        void operator()(pooled_body* body) const noexcept;
    };
    /// It may outlive the pool, and any thread may destroy it.
    using pointer = std::unique_ptr<pooled_body, recycler>;

    proto::byte_buffer block;
    std::weak_ptr<proto::block_pool> pool;
};

/// The memory that a client recycles for large bodies, in both directions.
///
/// *Thread safety*: the const functions from any thread; the others only on the strand.
class body_pool {
  public:
    /// Unused memory is freed after one to two of these intervals.
    static constexpr std::chrono::seconds trim_interval{1};

    /// Recycles nothing.
    body_pool() = default;
    explicit body_pool(std::size_t spare_bytes_max);

    /// Null if it recycles nothing.
    proto::block_pool* blocks() const { return blocks_.get(); }
    pooled_body::pointer adopt(proto::byte_buffer block) const;
    pooled_body::pointer copy(std::string_view body) const;

    /// When to call `trim`; `never` while no large bodies are passing.
    time_point schedule_trim() {
        if (trim_at_ == never && blocks_ && blocks_->is_active()) [[unlikely]]
            trim_at_ = std::chrono::steady_clock::now() + trim_interval;
        return trim_at_;
    }
    /// Frees the unused memory, if that is due.
    void trim(time_point now);
    /// Frees all spare memory.
    void clear();

  private:
    std::shared_ptr<proto::block_pool> blocks_;
    time_point trim_at_ = never;
};

} // namespace taskwire::detail
