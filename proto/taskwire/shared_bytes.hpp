#pragma once

#include <string_view>
#include <utility>

#include <taskwire/toolchain.hpp>

namespace taskwire::detail {

/// Keeps a copy of some bytes alive, or nothing. Its own copies share them, so a view of the bytes
/// stays valid through any copy or move.
///
/// *Thread safety*: like `std::shared_ptr`, which a constant expression cannot have.
class shared_bytes {
  public:
    constexpr shared_bytes() = default;
    constexpr shared_bytes(const shared_bytes& other) noexcept : block_(other.block_) {
        if (block_ != nullptr)
            retain(block_);
    }
    constexpr shared_bytes(shared_bytes&& other) noexcept
        : block_(std::exchange(other.block_, nullptr)) {}
    /// It keeps its bytes if `other` has none, because the view that is assigned with `other` may
    /// be a part of them.
    constexpr shared_bytes& operator=(shared_bytes other) noexcept {
        if (other.block_ != nullptr)
            std::swap(block_, other.block_);
        return *this;
    }
    constexpr ~shared_bytes() {
        if (block_ != nullptr)
            release(block_);
    }

    /// Returns the copy, which a NUL follows. Call it at most once.
    std::string_view keep(std::string_view bytes);

  private:
    struct block;
    class spare_blocks;
    static void retain(block* shared) noexcept;
    static void release(block* shared) noexcept;

    block* block_ = nullptr;
};

} // namespace taskwire::detail
