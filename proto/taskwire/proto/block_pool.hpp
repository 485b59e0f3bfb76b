#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include <taskwire/toolchain.hpp>

#include <taskwire/proto/byte_buffer.hpp>

namespace taskwire::proto {

/// Spare memory for large bodies.
///
/// An allocator often returns a large block to the kernel, and the page faults of the next block
/// cost more than receiving its body. So the pool keeps blocks while there is demand for them. Its
/// owner calls `trim` at intervals while `is_active`.
/// *Thread safety*: any thread. No call blocks: if another thread is using the pool, the call
/// behaves as if there were no pool. So the pool is also safe in a forked child.
class block_pool {
  public:
    /// Smaller blocks are left to the allocator. Units: bytes.
    static constexpr std::size_t block_size_min = std::size_t{16} * 1024;
    /// Bounds the search for a block.
    static constexpr std::size_t block_count_max = 1'024;

    /// A block suits a body that fills more than half of it.
    static bool suits(const byte_buffer& block, std::size_t size) {
        return size <= block.capacity() && block.capacity() / 2 < size;
    }

    explicit block_pool(std::size_t spare_bytes_max) : spare_bytes_max_(spare_bytes_max) {}

    /// An empty block that suits `size` bytes.
    byte_buffer take(std::size_t size);
    /// Like `take`, but it allocates nothing: without a spare block, the result has no memory.
    byte_buffer take_spare(std::size_t size);
    /// Keeps a block from any source. A full pool frees its oldest blocks, and an inactive one
    /// keeps nothing.
    void give_back(byte_buffer block) noexcept;

    /// Removes the blocks that have been spare since the last call. If no block was requested in
    /// that time, it removes all, and the pool becomes inactive.
    std::vector<byte_buffer> trim();
    /// Removes all blocks, and makes the pool inactive.
    std::vector<byte_buffer> clear() noexcept;
    /// A request for a block makes the pool active.
    bool is_active() const { return is_active_.load(std::memory_order_relaxed); }

  private:
    class access;

    byte_buffer remove(std::size_t index);

    const std::size_t spare_bytes_max_;
    std::atomic<bool> is_locked_ = false;
    std::atomic<bool> is_active_ = false;
    std::atomic<bool> was_requested_ = false; ///< since the last `trim`
    std::vector<byte_buffer> spare_;          ///< the oldest first
    std::size_t spare_bytes_ = 0;
    std::size_t stale_count_ = 0; ///< the first blocks, which were spare at the last `trim`
};

/// Like `body.reserve`. With a pool, the new block comes from there, and the old one goes there.
void grow_body(byte_buffer& body, std::size_t capacity, block_pool* pool);

} // namespace taskwire::proto
