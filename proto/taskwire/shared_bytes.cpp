#include <taskwire/shared_bytes.hpp>

#include <algorithm>
#include <atomic>
#include <cassert>
#include <cstddef>
#include <new>

#include <taskwire/proto/address_sanitizer.hpp>

namespace taskwire::detail {

/// The header of an allocation. The bytes follow it directly.
struct shared_bytes::block {
    /// The smallest capacity. It suits names and ids, such as a UUID or a SHA-256 in digits.
    static constexpr std::size_t small_capacity = 72;

    static block* allocate(std::size_t capacity) {
        return ::new (::operator new(sizeof(block) + capacity)) block{.capacity = capacity};
    }
    char* bytes() { return reinterpret_cast<char*>(this + 1); }

    std::atomic<std::size_t> owner_count = 1;
    std::size_t capacity = 0;
    block* next_spare = nullptr;
};

/// A few small blocks for each thread, so that publishing with a name and an id allocates nothing.
/// The class has no destructor, because strings may still be released after the thread's
/// thread_local destructors have run.
class shared_bytes::spare_blocks {
  public:
    static spare_blocks& of_this_thread() {
        constinit thread_local spare_blocks spares;
        return spares;
    }

    block* take() {
        if (first_ == nullptr) [[unlikely]] {
            [[maybe_unused]] thread_local const thread_scope scope;
            return block::allocate(block::small_capacity);
        }
        ++room_;
        return std::exchange(first_, first_->next_spare);
    }

    /// False if there is no room for it.
    bool give_back(block* unused) {
        if (room_ == 0)
            return false;
        --room_;
        unused->owner_count.store(1, std::memory_order_relaxed);
        unused->next_spare = std::exchange(first_, unused);
        return true;
    }

  private:
    /// Blocks are kept from a thread's first allocation until its end.
    struct thread_scope {
        thread_scope() { of_this_thread().room_ = proto::has_address_sanitizer() ? 0 : 16; }
        ~thread_scope() {
            auto& spares = of_this_thread();
            spares.room_ = 0;
            while (spares.first_ != nullptr)
                ::operator delete(std::exchange(spares.first_, spares.first_->next_spare));
        }
    };

    block* first_ = nullptr;
    std::size_t room_ = 0;
};

std::string_view shared_bytes::keep(std::string_view bytes) {
    assert(block_ == nullptr);
    block_ = bytes.size() < block::small_capacity ? spare_blocks::of_this_thread().take()
                                                  : block::allocate(bytes.size() + 1);
    *std::ranges::copy(bytes, block_->bytes()).out = '\0';
    return {block_->bytes(), bytes.size()};
}

void shared_bytes::retain(block* shared) noexcept {
    shared->owner_count.fetch_add(1, std::memory_order_relaxed);
}

/// The only owner needs no atomic decrement, because nobody else can make a copy.
void shared_bytes::release(block* shared) noexcept {
    if (shared->owner_count.load(std::memory_order_acquire) != 1 &&
        shared->owner_count.fetch_sub(1, std::memory_order_acq_rel) != 1)
        return;
    if (shared->capacity != block::small_capacity ||
        !spare_blocks::of_this_thread().give_back(shared))
        ::operator delete(shared);
}

} // namespace taskwire::detail
