#pragma once

#include <cassert>
#include <cstddef>
#include <type_traits>
#include <utility>
#include <vector>

namespace taskwire::proto {

/// A FIFO with access by index that allocates only when it outgrows its largest size so far.
///
/// std::deque frees and allocates a block every few elements as it moves along; this does not.
template <class T>
class ring {
  public:
    bool empty() const { return size_ == 0; }
    std::size_t size() const { return size_; }

    T& operator[](std::size_t index) {
        assert(index < size_);
        return slots_[(first_ + index) & (capacity_ - 1)];
    }
    const T& operator[](std::size_t index) const {
        assert(index < size_);
        return slots_[(first_ + index) & (capacity_ - 1)];
    }
    T& front() { return (*this)[0]; }
    const T& front() const { return (*this)[0]; }
    T& back() { return (*this)[size_ - 1]; }
    const T& back() const { return (*this)[size_ - 1]; }

    void push_back(T value) {
        if (size_ == capacity_)
            grow();
        slots_[(first_ + size_) & (capacity_ - 1)] = std::move(value);
        ++size_;
    }

    void push_front(T value) {
        if (size_ == capacity_)
            grow();
        first_ = (first_ - 1) & (capacity_ - 1);
        slots_[first_] = std::move(value);
        ++size_;
    }

    /// One more element at the end, to be filled in place: it may hold an old value.
    T& extend() {
        if (size_ == capacity_)
            grow();
        return slots_[(first_ + size_++) & (capacity_ - 1)];
    }

    /// Removes the front element without moving it.
    void drop_front() {
        assert(!empty());
        if constexpr (!std::is_trivially_destructible_v<T>)
            slots_[first_] = T{}; // frees what it holds
        first_ = (first_ + 1) & (capacity_ - 1);
        --size_;
    }

    T pop_front() {
        assert(!empty());
        T value = std::move(slots_[first_]);
        first_ = (first_ + 1) & (capacity_ - 1);
        --size_;
        return value;
    }

    void pop_back() {
        if constexpr (!std::is_trivially_destructible_v<T>)
            back() = T{};
        --size_;
    }

    void clear() {
        while (!empty())
            drop_front();
    }

  private:
    void grow() {
        std::vector<T> larger(capacity_ == 0 ? 4 : capacity_ * 2);
        for (std::size_t i = 0; i < size_; ++i)
            larger[i] = std::move((*this)[i]);
        slots_ = std::move(larger);
        capacity_ = slots_.size();
        first_ = 0;
    }

    std::vector<T> slots_;
    std::size_t capacity_ = 0; ///< a power of two; a vector finds its size by a division
    std::size_t first_ = 0;
    std::size_t size_ = 0;
};

} // namespace taskwire::proto
