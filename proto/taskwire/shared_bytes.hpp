#pragma once

#include <string_view>
#include <utility>

#include <taskwire/toolchain.hpp>

namespace taskwire::detail {

/// Owns a reference-counted copy of some bytes, or nothing. Copies of this object share the bytes,
/// so a view of the bytes stays valid when the object is copied or moved.
///
/// *Thread safety*: like `std::shared_ptr`. That class is not used here, because it cannot appear
/// in a constant expression.
class shared_bytes {
  public:
    constexpr shared_bytes() = default;
    constexpr shared_bytes(const shared_bytes& other) noexcept : block_(other.block_) {
        if (block_ != nullptr)
            retain(block_);
    }
    constexpr shared_bytes(shared_bytes&& other) noexcept
        : block_(std::exchange(other.block_, nullptr)) {}
    /// If `other` owns nothing, this object keeps its bytes. The view that is assigned together
    /// with `other` may point into them, as in `text = std::string_view{text}.substr(1)`.
    constexpr shared_bytes& operator=(shared_bytes other) noexcept {
        if (other.block_ != nullptr)
            std::swap(block_, other.block_);
        return *this;
    }
    constexpr ~shared_bytes() {
        if (block_ != nullptr)
            release(block_);
    }

    /// Copies `bytes`, and returns a view of the NUL-terminated copy. Call it at most once.
    std::string_view keep(std::string_view bytes);

  private:
    struct block;
    class spare_blocks;
    static void retain(block* shared) noexcept;
    static void release(block* shared) noexcept;

    block* block_ = nullptr;
};

} // namespace taskwire::detail
