#pragma once

#include <cassert>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

namespace taskwire::proto {

/// Memory that grows at its end. New bytes are uninitialised.
class byte_buffer {
  public:
    byte_buffer() = default;
    /// `other` is empty afterwards and can be used.
    byte_buffer(byte_buffer&& other) noexcept { swap(other); }
    byte_buffer& operator=(byte_buffer&& other) noexcept {
        byte_buffer taken{std::move(other)};
        swap(taken);
        return *this;
    }

    /// Room for `size` bytes at the end; the pointer lives until the next call.
    char* prepare(std::size_t size) {
        if (capacity_ - size_ < size)
            grow(size);
        return bytes_.get() + size_;
    }
    void commit(std::size_t size) {
        assert(size <= capacity_ - size_);
        size_ += size;
    }
    void append(std::string_view bytes);
    void swap(byte_buffer& other) noexcept {
        std::swap(bytes_, other.bytes_);
        std::swap(size_, other.size_);
        std::swap(capacity_, other.capacity_);
    }
    /// Grows the memory to exactly `capacity` bytes, unless it is that large already.
    void reserve(std::size_t capacity);
    /// Hands the memory over; the buffer is empty afterwards.
    std::unique_ptr<char[]> release();

    const char* data() const { return bytes_.get(); }
    char* data() { return bytes_.get(); }
    std::size_t size() const { return size_; }
    std::size_t capacity() const { return capacity_; }
    bool empty() const { return size_ == 0; }
    std::string_view view() const { return {bytes_.get(), size_}; }
    void clear() { size_ = 0; }
    /// Frees the memory if the buffer is empty and has more than `bytes` of it.
    void shrink_above(std::size_t bytes);

  private:
    void grow(std::size_t size);
    void move_to(std::size_t capacity);

    std::unique_ptr<char[]> bytes_;
    std::size_t size_ = 0;
    std::size_t capacity_ = 0;
};

} // namespace taskwire::proto
