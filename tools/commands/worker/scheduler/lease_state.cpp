#include <commands/worker/scheduler/lease_state.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {

std::uint64_t lease_state::begin_turn(clock::time_point now) {
    sent_ = copy{++turn_, now};
    return turn_;
}

lease_step lease_state::on_published(bool is_confirmed, clock::time_point now) {
    if (!is_confirmed)
        return on_failure(now);
    if (held_)
        return lease_step::look;
    held_ = sent_;
    return left_since_ ? lease_step::remove : lease_step::wait;
}

lease_step lease_state::on_oldest(std::optional<std::uint64_t> turn, clock::time_point now) {
    if (!turn)
        return on_failure(now); // somebody has taken both, or both have gone back
    if (!is_last_turn(*turn))
        return lease_step::lose;
    held_ = sent_;
    return lease_step::wait;
}

lease_step lease_state::on_removed(clock::time_point now) {
    if (left_since_ && may_have_gone_back(*left_since_, now))
        return lease_step::lose;
    left_since_.reset();
    return lease_step::wait;
}

lease_step lease_state::on_due(clock::time_point now) const {
    return !held_ || may_have_gone_back(held_->sent_at, now) ? lease_step::lose
                                                             : lease_step::publish;
}

lease_step lease_state::on_failure(clock::time_point now) {
    if (const auto oldest = held_ ? held_ : sent_)
        left_since_ = std::min(left_since_.value_or(oldest->sent_at), oldest->sent_at);
    held_.reset();
    sent_.reset();
    return left_since_ && may_have_gone_back(*left_since_, now) ? lease_step::lose
                                                                : lease_step::replace;
}

} // namespace taskwire::tools::scheduling
