#include <worker/hand.hpp>

#include <algorithm>
#include <stdexcept>

namespace taskwire::tools::worker {

taken_task* hand::find(scheduling::delivery_number number) {
    if (tasks_.empty() || number > tasks_.back().number)
        return nullptr;
    taken_task& found = number == tasks_.front().number
                            ? tasks_.front()
                            : *std::ranges::lower_bound(tasks_, number, {}, &taken_task::number);
    return found.number == number && found.message ? &found : nullptr;
}

taken_task& hand::at(scheduling::delivery_number number) {
    taken_task* const found = find(number);
    if (found == nullptr)
        throw std::out_of_range("the desk names a delivery that it has forgotten");
    return *found;
}

void hand::forget(scheduling::delivery_number number) {
    taken_task* const found = find(number);
    if (found == nullptr)
        return;
    bytes_ -= found->message->size();
    if (found == &tasks_.front())
        return tasks_.pop_front();
    found->from = {};
    found->message.reset();
    if (++gap_count_ > tasks_.size() / 2)
        gap_count_ -= std::erase_if(tasks_, [](const taken_task& each) { return !each.message; });
}

bool hand::is_first(scheduling::delivery_number number, proto::channel_id of) const {
    for (auto each = tasks_.begin(); each != tasks_.end() && each->number < number; ++each)
        if (each->from && each->message->channel() == of)
            return false;
    return true;
}

} // namespace taskwire::tools::worker
