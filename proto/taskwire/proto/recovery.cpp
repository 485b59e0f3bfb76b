#include <taskwire/proto/recovery.hpp>

#include <algorithm>
#include <numeric>
#include <utility>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::proto {

namespace {

/// By reference: GCC compares the value of an empty copy, which valgrind reports.
time_point after(const std::optional<std::chrono::milliseconds>& time, time_point now) {
    return time ? saturating_add(now, *time) : never;
}

} // namespace

recovery::recovery(const recovery_options& options, std::uint64_t seed)
    : options_(options), generator_(seed) {
    options_.endpoint_count = std::max<std::size_t>(options_.endpoint_count, 1);
    order_.resize(options_.endpoint_count);
    std::iota(order_.begin(), order_.end(), std::size_t{0});
    if (options_.shuffle_endpoints)
        for (auto left = order_.size(); left > 1; --left)
            std::swap(order_[left - 1], order_[static_cast<std::size_t>(draw() % left)]);
}

any_recovery_action recovery::next(const any_recovery_event& event, time_point now) {
    if (!is_legal(state_, event.index()))
        return recovery_action::nothing{};
    return std::visit([&](const auto& each) { return handle(each, now); }, event);
}

any_recovery_action recovery::handle(const recovery_event::start& /*event*/, time_point now) {
    begin_outage(now);
    if (options_.start_for)
        give_up_at_ = after(options_.start_for, now);
    return connect();
}

any_recovery_action recovery::handle(const recovery_event::connect_failed& event, time_point now) {
    if (!event.why.code)
        return give_up(event.why);
    if ((event.fatal || is_fatal(event.why.code)) && !options_.retry_fatal && is_final(event, now))
        return give_up(event.why);
    return attempt_failed(event.why, now);
}

/// `retry_refused_for` begins with the first refusal after a successful login.
bool recovery::is_final(const recovery_event::connect_failed& event, time_point now) {
    if (event.fatal || !may_pass_at_login(event.why, has_logged_in_))
        return true;
    if (refused_until_ == never)
        refused_until_ = after(options_.retry_refused_for, now);
    return now >= refused_until_;
}

any_recovery_action recovery::handle(const recovery_event::opened& /*event*/, time_point now) {
    if (!std::exchange(has_logged_in_, true))
        give_up_at_ = after(options_.reconnect_for, now);
    refused_until_ = never;
    state_ = recovery_state::replaying;
    const bool is_last = options_.retry_refused_for == std::chrono::milliseconds::zero();
    return recovery_action::replay{false, is_last, one_by_one_};
}

any_recovery_action recovery::handle(const recovery_event::replayed& event, time_point now) {
    if (state_ == recovery_state::replaying) {
        established_at_ = now;
        refused_until_ = after(options_.retry_refused_for, now);
        refused_rounds_ = 0;
    }
    state_ = event.is_complete ? recovery_state::established : recovery_state::incomplete;
    if (event.is_complete)
        return recovery_action::done{};
    wait_until_ = saturating_add(now, draw_pause(++refused_rounds_));
    return recovery_action::done{wait_until_};
}

/// No reason for the loss is final: only the next login shows whether the broker still accepts us.
any_recovery_action recovery::handle(const recovery_event::lost& event, time_point now) {
    if (!event.why.code)
        return give_up(event.why);
    one_by_one_ = is_blamed_on_us(event.why);
    refused_until_ = never;
    const bool served = is_established();
    if (!served || now < saturating_add(established_at_, options_.stable_after)) {
        if (options_.reconnect_for == std::chrono::milliseconds::zero())
            return give_up(event.why);
        if (served) // this was not an outage
            give_up_at_ = saturating_add(give_up_at_, now - established_at_);
        if (event.cause_is_left_out && now < give_up_at_) {
            --tried_in_round_; // the round is as long as without it
            return connect();
        }
        return attempt_failed(event.why, now);
    }
    begin_outage(now);
    if (now >= give_up_at_)
        return give_up(event.why);
    return connect();
}

any_recovery_action recovery::handle(const recovery_event::timer& /*event*/, time_point now) {
    if (now < wait_until_) // a timer that fires too early does no harm
        return recovery_action::wait{wait_until_};
    if (state_ == recovery_state::waiting)
        return connect();
    state_ = recovery_state::completing;
    return recovery_action::replay{true, now >= refused_until_, false};
}

any_recovery_action recovery::handle(const recovery_event::retry_now& /*event*/, time_point now) {
    wait_until_ = now;
    return handle(recovery_event::timer{}, now);
}

any_recovery_action recovery::handle(const recovery_event::stop& /*event*/, time_point /*now*/) {
    return give_up({});
}

/// `retry_refused_for` and the pauses start anew, as on a new connection.
any_recovery_action recovery::handle(const recovery_event::repair& /*event*/, time_point now) {
    refused_until_ = after(options_.retry_refused_for, now);
    refused_rounds_ = 0;
    state_ = recovery_state::completing;
    return recovery_action::replay{true, now >= refused_until_, false};
}

void recovery::begin_outage(time_point now) {
    tried_in_round_ = 0;
    failed_rounds_ = 0;
    give_up_at_ = after(options_.reconnect_for, now);
}

any_recovery_action recovery::connect() {
    state_ = recovery_state::connecting;
    const auto chosen = order_[next_];
    next_ = (next_ + 1) % order_.size();
    ++tried_in_round_;
    return recovery_action::connect{chosen};
}

any_recovery_action recovery::attempt_failed(const close_reason& why, time_point now) {
    if (tried_in_round_ < options_.endpoint_count)
        return connect();
    tried_in_round_ = 0;
    ++failed_rounds_;
    if (now >= give_up_at_)
        return give_up(why);
    state_ = recovery_state::waiting;
    wait_until_ = std::min(saturating_add(now, draw_pause(failed_rounds_)), give_up_at_);
    return recovery_action::wait{wait_until_};
}

any_recovery_action recovery::give_up(const close_reason& why) {
    state_ = recovery_state::ended;
    return recovery_action::give_up{why};
}

/// Source: "Exponential Backoff And Jitter", AWS Architecture Blog: of the ways to spread clients
/// that lost the same server, full jitter needs the fewest attempts.
std::chrono::milliseconds recovery::draw_pause(std::uint32_t round) {
    auto longest = options_.pause_first;
    for (; round > 1 && longest < options_.pause_max; --round)
        longest *= 2;
    longest = std::clamp(longest, std::chrono::milliseconds::zero(), options_.pause_max);
    const auto choices = static_cast<std::uint64_t>(longest.count()) + 1;
    return std::chrono::milliseconds{draw() % choices};
}

/// splitmix64: any seed will do, and every platform draws the same.
/// Source: Steele, Lea, Flood: "Fast Splittable Pseudorandom Number Generators", 2014.
std::uint64_t recovery::draw() {
    generator_ += 0x9e3779b97f4a7c15U;
    auto bits = generator_;
    bits = (bits ^ (bits >> 30U)) * 0xbf58476d1ce4e5b9U;
    bits = (bits ^ (bits >> 27U)) * 0x94d049bb133111ebU;
    return bits ^ (bits >> 31U);
}

} // namespace taskwire::proto
