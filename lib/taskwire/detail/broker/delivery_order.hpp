#pragma once

#include <utility>

#include <taskwire/message.hpp>

namespace taskwire::detail {

/// Orders the deliveries of each channel by their arrival.
struct delivery_order {
    bool operator()(delivery_id left, delivery_id right) const {
        return std::pair{left.channel.epoch, left.delivery_tag} <
               std::pair{right.channel.epoch, right.delivery_tag};
    }
};

} // namespace taskwire::detail
