#include <taskwire/proto/buffers.hpp>

#include <algorithm>
#include <cstring>
#include <functional>
#include <utility>

namespace taskwire::proto {

namespace {
/// Bytes of memory that an idle buffer keeps for its next use.
constexpr std::size_t kept_size_max = std::size_t{1} << 20U;
/// Bytes of a queue's own pool: as much as a fast socket has in flight.
constexpr std::size_t spare_size_max = std::size_t{4} << 20U;

bool lies_in(std::string_view whole, std::string_view piece) {
    const std::less<> before;
    return !before(piece.data(), whole.data()) && before(piece.data(), whole.data() + whole.size());
}
} // namespace

std::span<char> input_buffer::prepare() {
    const auto kept = unread();
    if (begin_ != 0 && !kept.empty())
        std::memmove(bytes_.data(), kept.data(), kept.size());
    clear();
    commit(kept.size());
    if (kept.size() == bytes_.capacity())
        bytes_.reserve(kept.empty() ? initial_size_ : kept.size() * 2);
    return {bytes_.data() + kept.size(), bytes_.capacity() - kept.size()};
}

std::string_view output_queue::adopt(std::string body) {
    return collecting_.bodies.emplace_back(std::move(body));
}

std::string_view output_queue::copy(std::string_view body) {
    auto& block = collecting_.copies.emplace_back(pool().take(body.size()));
    block.append(body);
    return block.view();
}

/// The block for a copy is taken now, so that the end of the loan cannot fail.
std::string_view output_queue::lend(std::string_view body) {
    assert(!has_loan() && !body.empty());
    collecting_.copies.push_back(pool().take(body.size()));
    return lent_ = body;
}

/// Visits the pieces of the lent body, the last first, and returns the half that has them. It was
/// queued last and whole: all pieces are laid out, each before the end of its frame, or none is.
template <class Use>
output_queue::half& output_queue::visit_lent(std::string_view lent, Use&& use) {
    auto end = pieces_.size();
    for (; end >= first_piece_ + 2 && lies_in(lent, pieces_[end - 2]); end -= 2)
        use(pieces_[end - 2]);
    if (end != pieces_.size())
        return writing_;
    auto& splices = collecting_.splices;
    for (auto each = splices.rbegin(); each != splices.rend() && lies_in(lent, each->piece); ++each)
        use(each->piece);
    return collecting_;
}

/// The unsent part of the body is its end. The half that has it also has the block for its copy.
void output_queue::copy_lent() noexcept {
    const auto lent = std::exchange(lent_, {});
    std::size_t left = 0;
    auto& owner = visit_lent(lent, [&](std::string_view piece) { left += piece.size(); });
    if (left == 0)
        return;
    const auto rest = lent.substr(lent.size() - left);
    assert(left <= lent.size() && !owner.copies.empty());
    auto& block = owner.copies.back();
    assert(block.empty() && block.capacity() >= left);
    block.append(rest);
    visit_lent(lent, [&](std::string_view& piece) {
        piece =
            block.view().substr(static_cast<std::size_t>(piece.data() - rest.data()), piece.size());
    });
}

block_pool& output_queue::pool() {
    if (shared_pool_ != nullptr)
        return *shared_pool_;
    if (!own_pool_)
        own_pool_ = std::make_unique<block_pool>(spare_size_max);
    return *own_pool_;
}

void output_queue::splice(std::string_view piece) {
    assert(!piece.empty()); // an empty piece would stop the writer
    collecting_.splices.push_back({collecting_.bytes.size(), piece});
    collecting_.spliced_size += piece.size();
    unsent_ += piece.size();
}

std::span<const std::string_view> output_queue::front() {
    if (abandoned_)
        return {};
    if (first_piece_ == pieces_.size()) {
        if (collecting_.size() == 0)
            return {};
        assert(writing_.size() == 0 && writing_.has_no_bodies());
        writing_.swap(collecting_);
        marked_size_ = 0;
        lay_out();
    }
    return std::span{pieces_}.subspan(first_piece_);
}

void output_queue::sent(std::size_t size) {
    if (abandoned_)
        return;
    assert(size <= unsent_);
    unsent_ -= size;
    while (size != 0) {
        assert(first_piece_ < pieces_.size());
        auto& piece = pieces_[first_piece_];
        const auto part = std::min(size, piece.size());
        piece.remove_prefix(part);
        size -= part;
        if (piece.empty())
            ++first_piece_;
    }
    if (first_piece_ == pieces_.size()) {
        clear(writing_);
        pieces_.clear();
        first_piece_ = 0;
    }
}

void output_queue::abandon() {
    abandoned_ = true;
    lent_ = {};
    marked_size_ = 0;
    clear(collecting_);
}

/// Most halves have bytes only, and there is one for each write.
void output_queue::half::swap(half& other) noexcept {
    bytes.swap(other.bytes);
    if (has_no_bodies() && other.has_no_bodies())
        return;
    splices.swap(other.splices);
    bodies.swap(other.bodies);
    copies.swap(other.copies);
    std::swap(spliced_size, other.spliced_size);
}

void output_queue::clear(half& which) {
    which.bytes.clear();
    which.bytes.shrink_above(kept_size_max);
    if (which.has_no_bodies())
        return;
    which.splices.clear();
    which.bodies.clear();
    if (!abandoned_)
        for (auto& block : which.copies)
            pool().give_back(std::move(block));
    which.copies.clear();
    which.spliced_size = 0;
}

void output_queue::lay_out() {
    pieces_.clear();
    first_piece_ = 0;
    std::size_t from = 0;
    const auto bytes = writing_.bytes.view();
    for (const auto& each : writing_.splices) {
        assert(from <= each.at && each.at <= bytes.size());
        if (each.at != from)
            pieces_.push_back(bytes.substr(from, each.at - from));
        pieces_.push_back(each.piece);
        from = each.at;
    }
    if (from != bytes.size())
        pieces_.push_back(bytes.substr(from));
}

} // namespace taskwire::proto
