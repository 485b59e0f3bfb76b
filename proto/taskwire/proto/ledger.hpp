#pragma once

#include <cstdint>
#include <optional>

#include <taskwire/proto/tag_ring.hpp>

namespace taskwire::proto {

/// The delivery tags of a channel that wait to be acknowledged.
///
/// Each tag is settled once, whatever order and whatever mixture of single and `multiple`
/// settlements arrives. A settlement costs O(settled), independent of what is outstanding, and
/// memory is O(outstanding), however long the first tag waits: see `tag_ring`.
/// *Source*: AMQP 0-9-1, 1.8.3.13.
class ledger {
  public:
    /// A run of tags, each outstanding until now.
    struct range {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
        friend bool operator==(const range&, const range&) = default;
    };

    /// Adds a tag and its consumer, if any. False, and nothing is added, if it does not ascend.
    bool open(std::uint64_t tag, std::uint32_t consumer = 0);

    /// Settles one tag. False when it is unknown or was settled before.
    bool settle(std::uint64_t tag);

    /// Settles the first run of outstanding tags that are <= `tag`; nullopt when none is left.
    /// Call again until then: between outstanding tags there may be settled ones.
    std::optional<range> settle_up_to(std::uint64_t tag);

    /// Settles all tags of one consumer, and calls `each` with every one. Costs O(outstanding).
    template <class Each>
    void settle_all_of(std::uint32_t consumer, Each&& each) {
        for (auto* next = tags_.at_or_above(0); next != nullptr;) {
            const auto tag = next->tag;
            if (next->value == consumer && tags_.close(tag))
                each(tag);
            next = tags_.at_or_above(tag + 1);
        }
    }

    bool is_outstanding(std::uint64_t tag) const { return tags_.find(tag) != nullptr; }
    /// The consumer of `tag`, if no lower tag can be outstanding; otherwise 0. Once the peer has
    /// skipped a tag, that cannot be known.
    std::uint32_t consumer_if_oldest(std::uint64_t tag) const {
        const auto* oldest = tags_.front();
        return oldest != nullptr && oldest->tag == tag && !has_skipped_tag_ ? oldest->value : 0;
    }
    /// The consumer of `tag`; 0 if it has none, or is not outstanding.
    std::uint32_t consumer_of(std::uint64_t tag) const {
        const auto* consumer = tags_.find(tag);
        return consumer == nullptr ? 0 : *consumer;
    }
    /// The highest tag up to which none can be outstanding.
    std::uint64_t settled_up_to() const {
        if (has_skipped_tag_)
            return 0;
        return tags_.empty() ? last_opened_ : tags_.front()->tag - 1;
    }
    std::size_t outstanding() const { return tags_.size(); }
    /// The outstanding tags of one consumer. Costs O(outstanding).
    std::size_t count_of(std::uint32_t consumer) const;
    /// The outstanding tags that are <= `tag`. Costs O(those).
    std::size_t count_up_to(std::uint64_t tag) const;
    /// An upper bound on the consumers and gets of the outstanding tags that are <= `tag`.
    std::size_t source_count_up_to(std::uint64_t tag) const;
    /// The highest outstanding tag; 0 when there is none.
    std::uint64_t last_outstanding() const { return tags_.last(); }
    /// The same among the tags that are <= `tag`. Costs O(those).
    std::uint64_t last_outstanding_up_to(std::uint64_t tag) const;
    std::uint64_t last_opened() const { return last_opened_; }
    void clear() { tags_.clear(); }

  private:
    tag_ring<std::uint32_t> tags_; ///< each with its consumer
    std::uint64_t last_opened_ = 0;
    bool has_skipped_tag_ = false;
};

} // namespace taskwire::proto
