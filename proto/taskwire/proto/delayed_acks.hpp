#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include <taskwire/proto/ledger.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// The acknowledgements of a channel that wait for others, to share a frame with them. The ledger
/// has settled them already, so no other settlement of the channel may be written before them.
class delayed_acks {
  public:
    struct ack {
        std::uint64_t tag;
        std::uint32_t consumer;
        bool multiple = false;
    };

    bool empty() const { return acks_.empty(); }
    /// That of the first acknowledgement; `never` while it is empty.
    time_point deadline() const { return deadline_; }
    void set_deadline(time_point deadline) { deadline_ = deadline; }
    bool is_due(time_point now) const { return now >= deadline_ || delivery_count_ >= group_size_; }

    /// Settles outstanding deliveries in the ledger, and keeps their acknowledgement. The group is
    /// due once it covers `group_size` deliveries.
    void add(ledger& unacknowledged, ack added, std::size_t group_size) {
        const std::size_t outstanding_count = unacknowledged.outstanding();
        unacknowledged.settle(added.tag);
        while (added.multiple && unacknowledged.settle_up_to(added.tag)) {
        }
        acks_.push_back(added);
        delivery_count_ += outstanding_count - unacknowledged.outstanding();
        group_size_ = group_size;
        mergeable_up_to_ = unacknowledged.settled_up_to();
    }

    /// A cheaper `add` for the usual case: the delivery is the oldest one, the last acknowledgement
    /// can cover it, and the group is not due afterwards. Otherwise it returns false.
    bool extend(ledger& unacknowledged, std::uint64_t tag, time_point now) {
        if (acks_.empty() || delivery_count_ + 1 >= group_size_ || now >= deadline_)
            return false;
        ack& last = acks_.back();
        if (last.tag + 1 != tag || unacknowledged.consumer_if_oldest(tag) != last.consumer)
            return false;
        unacknowledged.settle(tag);
        last = {tag, last.consumer, true};
        ++delivery_count_;
        mergeable_up_to_ = unacknowledged.settled_up_to();
        return true;
    }

    /// Empties it, and then calls `write` with each, in the order of the tags. The consumer is 0 if
    /// a lower tag may be outstanding, because a frame with `multiple` would settle that too.
    template <class Write>
    void release(Write&& write) {
        auto released = std::exchange(acks_, {});
        deadline_ = never;
        delivery_count_ = 0;
        std::ranges::sort(released, {}, &ack::tag);
        for (const ack& each : released)
            write(ack{each.tag, each.tag <= mergeable_up_to_ ? each.consumer : 0, each.multiple});
        released.clear();
        acks_ = std::move(released); // its memory serves the next ones
    }

  private:
    std::vector<ack> acks_;
    std::size_t delivery_count_ = 0;
    std::size_t group_size_ = 0;
    time_point deadline_ = never;
    /// As of the last acknowledgement. At a release, the ledger may already lack the tag of a
    /// basic.nack that is written afterwards.
    std::uint64_t mergeable_up_to_ = 0;
};

} // namespace taskwire::proto
