#include <taskwire/detail/test_broker/consumer_set.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/test_broker/link.hpp>

namespace taskwire::detail::test_broker {

bool subscriber::has_room() const {
    return client->is_up() && unacknowledged < prefetch;
}

bool consumer_set::admits(const subscriber& consumer) const {
    if (consumer.is_exclusive)
        return empty() && !is_single_active_;
    return empty() || !members_.front()->is_exclusive;
}

void consumer_set::add(std::shared_ptr<subscriber> consumer) {
    // At equal priorities, a quorum queue activates the consumer with the largest prefetch.
    const auto rank = [this](const std::shared_ptr<subscriber>& member) {
        return std::pair{member->priority, is_quorum_ && is_single_active_ ? member->prefetch : 0};
    };
    const auto position = std::ranges::upper_bound(members_, rank(consumer), std::greater{}, rank);
    members_.insert(position, std::move(consumer));
}

void consumer_set::remove(const subscriber& consumer) {
    if (active_ == &consumer)
        active_ = nullptr;
    std::erase_if(members_, [&](const auto& member) { return member.get() == &consumer; });
}

void consumer_set::cancel_all() {
    active_ = nullptr;
    for (const auto& member : std::exchange(members_, {}))
        member->on_cancelled();
}

void consumer_set::update() {
    if (is_single_active_)
        return elect_active();
    for (const auto& member : std::vector(members_)) {
        if (member->has_room() && std::exchange(member->has_lost_turn, false)) {
            remove(*member);
            add(member);
        }
    }
}

subscriber* consumer_set::take_turn() {
    if (is_single_active_)
        return active_ != nullptr && !is_handing_over_ && active_->has_room() ? active_ : nullptr;
    for (const auto& member : std::vector(members_)) {
        // A classic queue notices that a consumer has reached its prefetch limit when that consumer
        // is next in the round robin. A quorum queue notices with the delivery that reaches the
        // limit.
        if (!member->has_room()) {
            member->has_lost_turn = true;
            continue;
        }
        member->has_lost_turn = is_quorum_ && member->unacknowledged + 1 == member->prefetch;
        remove(*member);
        add(member);
        return member.get();
    }
    return nullptr;
}

/// Only a quorum queue replaces its active consumer with one of a higher priority.
void consumer_set::elect_active() {
    if (empty())
        return;
    subscriber& first = *members_.front();
    if (is_quorum_ && active_ != nullptr && first.priority > active_->priority)
        is_handing_over_ = true;
    if (active_ == nullptr || (is_handing_over_ && active_->unacknowledged == 0)) {
        active_ = &first;
        is_handing_over_ = false;
    }
}

} // namespace taskwire::detail::test_broker
