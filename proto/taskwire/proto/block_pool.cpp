#include <taskwire/proto/block_pool.hpp>

#include <new>
#include <optional>

namespace taskwire::proto {

/// Exclusive use of the spare blocks, unless another thread has it.
class block_pool::access {
  public:
    explicit access(block_pool& pool)
        : pool_(pool), is_granted_(!pool.is_locked_.exchange(true, std::memory_order_acquire)) {}
    access(const access&) = delete;
    access& operator=(const access&) = delete;
    ~access() {
        if (is_granted_)
            pool_.is_locked_.store(false, std::memory_order_release);
    }

    explicit operator bool() const { return is_granted_; }

  private:
    block_pool& pool_;
    bool is_granted_;
};

byte_buffer block_pool::take(std::size_t size) {
    auto block = take_spare(size);
    block.reserve(size);
    return block;
}

/// The newest block is most likely still in the CPU's cache. If none suits, the caller's new block
/// replaces a slightly smaller one, so that bodies of growing sizes do not fill the pool.
byte_buffer block_pool::take_spare(std::size_t size) {
    if (size < block_size_min || size > spare_bytes_max_)
        return {};
    byte_buffer outgrown_block; // freed after the lock is released
    const access locked{*this};
    if (!locked)
        return {};
    is_active_.store(true, std::memory_order_relaxed);
    was_requested_.store(true, std::memory_order_relaxed);
    std::optional<std::size_t> outgrown_index;
    for (auto index = spare_.size(); index-- > 0;) {
        if (suits(spare_[index], size))
            return remove(index);
        if (const auto capacity = spare_[index].capacity(); size / 2 < capacity && capacity < size)
            outgrown_index = index;
    }
    if (outgrown_index)
        outgrown_block = remove(*outgrown_index);
    return {};
}

void block_pool::give_back(byte_buffer block) noexcept try {
    const auto capacity = block.capacity();
    if (capacity < block_size_min || capacity > spare_bytes_max_)
        return;
    const access locked{*this};
    if (!locked || !is_active())
        return;
    while (spare_.size() == block_count_max || capacity > spare_bytes_max_ - spare_bytes_)
        remove(0);
    block.clear();
    spare_.push_back(std::move(block));
    spare_bytes_ += capacity;
} catch (const std::bad_alloc&) {
    return; // the block is freed instead
}

std::vector<byte_buffer> block_pool::trim() {
    if (!was_requested_.exchange(false, std::memory_order_relaxed))
        return clear();
    std::vector<byte_buffer> stale_blocks;
    if (const access locked{*this}) {
        while (stale_count_ > 0)
            stale_blocks.push_back(remove(stale_count_ - 1));
        stale_count_ = spare_.size();
    }
    return stale_blocks;
}

std::vector<byte_buffer> block_pool::clear() noexcept {
    const access locked{*this};
    if (!locked)
        return {};
    is_active_.store(false, std::memory_order_relaxed);
    spare_bytes_ = stale_count_ = 0;
    return std::exchange(spare_, {});
}

byte_buffer block_pool::remove(std::size_t index) {
    auto block = std::move(spare_[index]);
    spare_.erase(spare_.begin() + static_cast<std::ptrdiff_t>(index));
    spare_bytes_ -= block.capacity();
    if (index < stale_count_)
        --stale_count_;
    return block;
}

void grow_body(byte_buffer& body, std::size_t capacity, block_pool* pool) {
    if (pool == nullptr || capacity <= body.capacity())
        return body.reserve(capacity);
    auto larger = pool->take(capacity);
    larger.append(body.view());
    auto outgrown = std::exchange(body, std::move(larger));
    // Returning every outgrown block to the pool would double the peak memory of a huge body.
    constexpr std::size_t outgrown_size_max = std::size_t{12} << 20U;
    if (outgrown.capacity() <= outgrown_size_max)
        pool->give_back(std::move(outgrown));
}

} // namespace taskwire::proto
