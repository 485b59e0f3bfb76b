#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <taskwire/channel.hpp>
#include <taskwire/consumer.hpp>

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace taskwire::tools::worker {

/// The handle through which a delivery is settled. It keeps the delivery's channel open.
using delivery_source = std::variant<std::monostate, consumer, channel>;

struct held_delivery {
    scheduling::delivery_number number = 0;
    scheduling::origin from;
    delivery_source source; // empty once the delivery is settled
    std::shared_ptr<const delivery> message;
    std::string id;

    bool is_unsettled() const { return !std::holds_alternative<std::monostate>(source); }
};

/// The deliveries that a worker holds, by the scheduler's numbers. Most deliveries are removed in
/// the order of their arrival, which costs neither a search nor an allocation.
/// *Lifetimes*: a reference is valid until a delivery is forgotten. *Thread safety*: none.
class in_flight {
  public:
    /// Each delivery must have a higher number than the previous one.
    void add(held_delivery&& next) {
        bytes_ += next.message->size();
        deliveries_.push_back(std::move(next));
    }
    /// Null if the delivery is unknown.
    held_delivery* find(scheduling::delivery_number number);
    /// *Errors*: throws std::out_of_range.
    held_delivery& at(scheduling::delivery_number number);
    /// Does nothing if the delivery is unknown.
    void forget(scheduling::delivery_number number);

    /// True if the given channel has no unsettled delivery before `number`.
    bool is_first(scheduling::delivery_number number, const scheduling::origin& origin,
                  proto::channel_id channel_id) const;
    std::size_t unsettled_count(const scheduling::origin& origin) const;
    bool has_unsettled_probe() const;
    std::size_t bytes() const { return bytes_; }

    struct closed_channel {
        scheduling::origin from;
        close_reason reason;
    };
    /// Returns the channels that have closed with unsettled fetched deliveries, each channel once.
    /// Such a close is otherwise not noticed, because no consumer is reading from the channel.
    std::vector<closed_channel> take_closed_channels();

  private:
    std::deque<held_delivery> deliveries_; // a forgotten entry stays as a gap, without a message
    std::size_t gap_count_ = 0;
    std::size_t bytes_ = 0;
};

} // namespace taskwire::tools::worker
