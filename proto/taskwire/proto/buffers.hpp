#pragma once

#include <cassert>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <taskwire/proto/block_pool.hpp>

namespace taskwire::proto {

/// Received bytes that were not consumed yet.
///
/// It doubles only when received bytes fill it, so a length that the peer only announces costs no
/// memory.
/// *Lifetimes*: `unread()` lives until the next `prepare()`.
class input_buffer {
  public:
    explicit input_buffer(std::size_t initial_size) : initial_size_(initial_size) {}

    /// The place for the next read; never empty.
    std::span<char> prepare();
    void commit(std::size_t size) { bytes_.commit(size); }

    std::string_view unread() const { return {bytes_.data() + begin_, bytes_.size() - begin_}; }
    void consume(std::size_t size) {
        assert(size <= bytes_.size() - begin_);
        begin_ += size;
    }
    void clear() {
        bytes_.clear();
        begin_ = 0;
    }

  private:
    byte_buffer bytes_; ///< a page that no read has reached costs neither time nor memory
    std::size_t initial_size_;
    std::size_t begin_ = 0;
};

/// Bytes to be written, in two halves: the socket writes one, the other collects new bytes.
///
/// All that is queued during a write goes out with the next one. Small pieces are copied into one
/// run of bytes. Bodies of `gather_size_min` bytes and more that are handed over are not copied:
/// the write gathers them. Of a lent body only what the socket did not take at once is copied.
/// The blocks for copies of bodies come from a `block_pool`.
/// *Lifetimes*: what `front()` returned lives until all of it was `sent`, except the pieces of a
/// lent body, which `keep_lent` replaces.
class output_queue {
  public:
    static constexpr std::size_t gather_size_min = block_pool::block_size_min;

    /// The pool must outlive the queue. Without this call, the queue has a small one of its own.
    void use_pool(block_pool& pool) { shared_pool_ = &pool; }

    /// Room for `size` bytes at the end; `commit` what was used.
    char* prepare(std::size_t size) { return collecting_.bytes.prepare(size); }
    void commit(std::size_t size) {
        collecting_.bytes.commit(size);
        unsent_ += size;
    }

    /// Marks the end of the queued bytes, for `marked_end`.
    void mark() { marked_size_ = collecting_.bytes.size(); }
    /// The marked end, whose preceding bytes may still be changed. Null if more was queued since,
    /// or if `front` has handed them out.
    char* marked_end() {
        auto& bytes = collecting_.bytes;
        return marked_size_ != 0 && marked_size_ == bytes.size() ? bytes.data() + marked_size_
                                                                 : nullptr;
    }

    /// Is a body so large that it is not copied into the run?
    static bool is_large(std::size_t size) { return size >= gather_size_min; }
    /// Keeps a body alive until the bytes queued since have been written.
    std::string_view adopt(std::string body);
    /// Copies a body, and keeps the copy as long.
    std::string_view copy(std::string_view body);
    /// Uses a body in the caller's memory until `keep_lent`. Nothing else may be queued behind it.
    std::string_view lend(std::string_view body);
    bool has_loan() const { return !lent_.empty(); }
    /// Replaces the queued pieces of the lent body by a copy.
    void keep_lent() noexcept {
        if (has_loan())
            copy_lent();
    }
    /// Queues a piece of a body without copying it. It must live until it was `sent`, as an
    /// adopted, copied or lent body does.
    void splice(std::string_view piece);

    bool empty() const { return queued() == 0; }
    /// Bytes that were queued and not sent yet.
    std::size_t queued() const { return abandoned_ ? 0 : unsent_; }

    /// The pieces to write now, in order; empty when there is nothing.
    std::span<const std::string_view> front();
    /// `size` bytes of `front()` were written.
    void sent(std::size_t size);
    /// Drops what is queued. What `front()` returned lives on: a socket may still be reading it.
    void abandon();

  private:
    struct spliced_piece {
        std::size_t at; ///< position in `bytes` before which the piece belongs
        std::string_view piece;
    };
    struct half {
        byte_buffer bytes;
        std::vector<spliced_piece> splices;
        std::vector<std::string> bodies;
        std::vector<byte_buffer> copies;
        std::size_t spliced_size = 0;

        std::size_t size() const { return bytes.size() + spliced_size; }
        /// Nearly always: all bodies were copied into the run of bytes.
        bool has_no_bodies() const { return splices.empty() && bodies.empty() && copies.empty(); }
        void swap(half& other) noexcept;
    };

    template <class Use>
    half& visit_lent(std::string_view lent, Use&& use);
    void copy_lent() noexcept;
    block_pool& pool();
    void clear(half& which);
    void lay_out();

    half collecting_;
    half writing_;
    std::string_view lent_;
    block_pool* shared_pool_ = nullptr;
    std::unique_ptr<block_pool> own_pool_;
    std::vector<std::string_view> pieces_; ///< of writing_, without what was sent
    std::size_t first_piece_ = 0;
    std::size_t unsent_ = 0;      ///< bytes of both halves
    std::size_t marked_size_ = 0; ///< of collecting_.bytes; 0: no mark
    bool abandoned_ = false;
};

} // namespace taskwire::proto
