#pragma once

#include <span>
#include <utility>
#include <vector>

#include <taskwire/message.hpp>

namespace taskwire::detail {

/// Orders the deliveries of each channel by their arrival.
struct delivery_order {
    bool operator()(delivery_id left, delivery_id right) const {
        return std::pair{left.channel.epoch, left.delivery_tag} <
               std::pair{right.channel.epoch, right.delivery_tag};
    }
};

inline std::vector<delivery> clones_of(std::span<const delivery> messages) {
    std::vector<delivery> clones;
    clones.reserve(messages.size());
    for (const auto& message : messages)
        clones.push_back(message.clone());
    return clones;
}

} // namespace taskwire::detail
