#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include <taskwire/proto/ledger.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// The acknowledgements of a channel that wait for others, to share a frame with them.
///
/// They wait until the first one's deadline, or until they make up half of the prefetch, so that
/// the broker can refill one half while the program works on the other. The ledger has settled them
/// already, so no other settlement of the channel may be written before them.
class delayed_acks {
  public:
    struct ack {
        std::uint64_t tag;
        std::uint32_t consumer;
    };

    /// The limit for a consumer without a prefetch limit.
    static constexpr std::size_t count_max_without_prefetch = 128;

    bool empty() const { return acks_.empty(); }
    /// `never` while it is empty.
    time_point deadline() const { return deadline_; }
    bool is_due(std::uint16_t prefetch, time_point now) const {
        return now >= deadline_ ||
               acks_.size() >= (prefetch == 0 ? count_max_without_prefetch : prefetch / 2U);
    }

    /// Settles an outstanding delivery in the ledger, and keeps its acknowledgement.
    void add(ledger& unacknowledged, ack added, time_point deadline) {
        acks_.push_back(added);
        if (acks_.size() == 1)
            deadline_ = deadline;
        unacknowledged.settle(added.tag);
        mergeable_up_to_ = unacknowledged.settled_up_to();
    }

    /// Empties it, and then calls `write(tag, consumer)` for each, in the order of the tags. The
    /// consumer is 0 if a lower tag may be outstanding, because a frame with `multiple` would
    /// settle that too.
    template <class Write>
    void release(Write&& write) {
        auto released = std::exchange(acks_, {});
        deadline_ = never;
        std::ranges::sort(released, {}, &ack::tag);
        for (const ack& each : released)
            write(each.tag, each.tag <= mergeable_up_to_ ? each.consumer : 0);
        released.clear();
        acks_ = std::move(released); // its memory serves the next ones
    }

  private:
    std::vector<ack> acks_;
    time_point deadline_ = never;
    /// As of the last `add`. At a release, the ledger may already lack the tag of a basic.nack that
    /// is written afterwards.
    std::uint64_t mergeable_up_to_ = 0;
};

} // namespace taskwire::proto
