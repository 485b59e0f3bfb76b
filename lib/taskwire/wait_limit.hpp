#pragma once

#include <chrono>
#include <optional>
#include <stop_token>
#include <utility>

#include <taskwire/types.hpp>

namespace taskwire {

/// Limits how long a call waits. It can be a duration of any unit, a time point of any clock, a
/// `std::stop_token`, or a time and a token, as in `{5s, token}`. Without a time, the call's
/// default timeout applies. The largest duration or time point means no limit.
class wait_limit {
  public:
    /// The call's default timeout.
    wait_limit() = default;
    /// The call's default timeout.
    wait_limit(std::nullopt_t /*none*/) {}
    /// The call's default timeout. The wait also ends when a stop is requested on the token.
    wait_limit(std::stop_token token) : token_(std::move(token)) {}
    /// A time from the start of the call, rounded up to a millisecond.
    template <class Rep, class Period>
    wait_limit(std::chrono::duration<Rep, Period> time, std::stop_token token = {})
        : time_(time == time.max() ? no_limit : round_up(time)), token_(std::move(token)) {}
    /// The given time, or the call's default timeout if `time` is empty.
    template <class Rep, class Period>
    wait_limit(std::optional<std::chrono::duration<Rep, Period>> time)
        : time_(time ? wait_limit{*time}.time_ : std::nullopt) {}
    /// A deadline, which several calls can share. A later change of the clock does not affect it.
    template <class Clock, class Duration>
    wait_limit(std::chrono::time_point<Clock, Duration> deadline, std::stop_token token = {})
        : wait_limit(deadline == deadline.max()
                         ? real_milliseconds::max()
                         : real_milliseconds{deadline.time_since_epoch()} -
                               real_milliseconds{Clock::now().time_since_epoch()},
                     std::move(token)) {
        if (time_ != no_limit)
            start_ = time_point::clock::now();
    }

    /// How long a call that starts now may wait. Empty if the call's default timeout applies.
    std::optional<std::chrono::milliseconds> time_left() const {
        if (start_ == never || !time_)
            return time_;
        return round_up(real_milliseconds{*time_} - (time_point::clock::now() - start_));
    }
    /// The token; an empty one never stops.
    const std::stop_token& token() const { return token_; }

    /// The time that means no limit.
    static constexpr auto no_limit = std::chrono::milliseconds::max();

  private:
    /// A floating-point duration, so that converting any other duration to it cannot overflow.
    using real_milliseconds = std::chrono::duration<double, std::milli>;

    static std::chrono::milliseconds round_up(real_milliseconds time) {
        if (time >= real_milliseconds{no_limit})
            return no_limit;
        return std::chrono::ceil<std::chrono::milliseconds>(time.count() > 0 ? time : time.zero());
    }

    std::optional<std::chrono::milliseconds> time_;
    time_point start_ = never; ///< when `time_` began to run; `never` if it starts with each call
    std::stop_token token_;
};

} // namespace taskwire
