#include <commands/worker/intake/in_flight.hpp>

#include <algorithm>
#include <stdexcept>

namespace taskwire::tools::worker {

held_delivery* in_flight::find(scheduling::delivery_number number) {
    if (deliveries_.empty() || number > deliveries_.back().number)
        return nullptr;
    held_delivery& found =
        number == deliveries_.front().number
            ? deliveries_.front()
            : *std::ranges::lower_bound(deliveries_, number, {}, &held_delivery::number);
    return found.number == number && found.message ? &found : nullptr;
}

held_delivery& in_flight::at(scheduling::delivery_number number) {
    held_delivery* const found = find(number);
    if (found == nullptr)
        throw std::out_of_range("the scheduler names a delivery that it has forgotten");
    return *found;
}

void in_flight::forget(scheduling::delivery_number number) {
    held_delivery* const found = find(number);
    if (found == nullptr)
        return;
    bytes_ -= found->message->size();
    if (found == &deliveries_.front())
        return deliveries_.pop_front();
    found->source = {};
    found->message.reset();
    if (++gap_count_ > deliveries_.size() / 2)
        gap_count_ -=
            std::erase_if(deliveries_, [](const held_delivery& each) { return !each.message; });
}

bool in_flight::is_first(scheduling::delivery_number number, const scheduling::origin& origin,
                         proto::channel_id channel_id) const {
    for (auto each = deliveries_.begin(); each != deliveries_.end() && each->number < number;
         ++each)
        if (each->is_unsettled() && each->from == origin && each->message->channel() == channel_id)
            return false;
    return true;
}

std::size_t in_flight::unsettled_count(const scheduling::origin& origin) const {
    const auto is_counted = [&origin](const held_delivery& each) {
        return each.is_unsettled() && each.from == origin;
    };
    return static_cast<std::size_t>(std::ranges::count_if(deliveries_, is_counted));
}

bool in_flight::has_unsettled_probe() const {
    return std::ranges::any_of(deliveries_, [](const held_delivery& each) {
        return each.is_unsettled() && each.from.is_probe;
    });
}

std::vector<in_flight::closed_channel> in_flight::take_closed_channels() {
    std::vector<closed_channel> result;
    for (held_delivery& each : deliveries_) {
        if (each.from.consumer || !each.is_unsettled())
            continue;
        const auto* const probe_channel = std::get_if<channel>(&each.source);
        std::optional<close_reason> reason = probe_channel != nullptr
                                                 ? probe_channel->reason()
                                                 : std::get<consumer>(each.source).reason();
        if (!reason)
            continue;
        each.source = {};
        if (std::ranges::count(result, each.from, &closed_channel::from) == 0)
            result.push_back({each.from, *std::move(reason)});
    }
    return result;
}

} // namespace taskwire::tools::worker
