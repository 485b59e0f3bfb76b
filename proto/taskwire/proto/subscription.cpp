#include <taskwire/proto/subscription.hpp>

#include <algorithm>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::proto {
namespace {

/// RabbitMQ closes a channel on which an acknowledgement is late, up to 4.2 or with a classic
/// queue. A settlement that it refuses is a 406 too, but then it names the method.
bool is_late_acknowledgement(const close_reason& why) {
    return why.by_peer && why.code == reply_code::precondition_failed && why.method == method_id{};
}

} // namespace

interruption interruption_of(const close_reason& why) {
    if (why.code == errc::consumer_cancelled)
        return interruption::cancelled;
    if (why.code == errc::request_timed_out || is_away_answer(why))
        return interruption::away;
    return is_late_acknowledgement(why) ? interruption::late : interruption::gone;
}

void subscription::become(state next) {
    state_ = next;
    if (next == state::consuming && away_since_) {
        away_since_.reset();
        pause_.reset();
    }
}

std::optional<std::chrono::milliseconds>
subscription::interrupted(interruption why, std::chrono::steady_clock::time_point now) {
    state_ = state::idle;
    if (wants(aim::end) || !outlives(why, now))
        return std::nullopt;
    state_ = state::waiting;
    if (why == interruption::cancelled && now > saturating_add(pause_end_, rules_.pause_max))
        pause_.reset();
    const auto grown = pause_.next();
    const auto pause = why == interruption::away ? std::min(grown, rules_.away_pause_max) : grown;
    pause_end_ = saturating_add(now, pause);
    return pause;
}

bool subscription::outlives(interruption why, std::chrono::steady_clock::time_point now) {
    switch (why) {
    case interruption::cancelled:
        return rules_.outlives_cancel;
    case interruption::late:
        return rules_.outlives_late;
    case interruption::away:
        away_since_ = away_since_.value_or(now);
        return std::chrono::floor<std::chrono::milliseconds>(now - *away_since_) <
               rules_.away_time_max;
    case interruption::gone:
        break;
    }
    return false;
}

subscription::step subscription::next() const {
    if (wants(aim::consume))
        return is(state::idle) ? step::consume : step::none;
    return is(state::consuming) ? step::cancel : step::none;
}

} // namespace taskwire::proto
