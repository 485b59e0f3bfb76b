#include <commands/worker/scheduler/permit_pool.hpp>

#include <commands/worker/scheduler/rate_limiter.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// The most permits into which a rate is divided. All workers that share a limit must use the same
/// value.
constexpr std::uint64_t rate_permits_max = 32;
/// The most permits that one worker holds. A cap is needed because the permits of a burst pile up
/// while the broker accepts no records of starts; see permit_limit::records_starts().
constexpr std::uint64_t held_permits_max = 1'000;
constexpr std::uint64_t candidates_max = 8;
/// An unused permit is kept this long for the next task.
constexpr std::chrono::milliseconds permit_idle_max{100};
constexpr std::chrono::hours renewal_interval{1};
constexpr std::chrono::seconds line_interval{1};
/// The mean gap between attempts to acquire a permit, over all waiting workers together, and the
/// bounds for the mean pause of one worker.
constexpr std::chrono::milliseconds attempt_gap{60};
constexpr std::chrono::milliseconds attempt_pause_min{100};
constexpr std::chrono::seconds attempt_pause_max{10};
/// An answer that takes longer than this is an outlier, and does not predict the next round trip.
constexpr std::chrono::seconds round_trip_max{1};
/// Workers do not try to space their starts closer than this, because acquiring a permit takes too
/// long.
constexpr std::chrono::milliseconds spacing_min{40};
/// The pauses between tries to reconnect, with and without permits to reclaim. Both are well within
/// reclaim_time.
constexpr std::chrono::milliseconds holder_restore_pause{250};
constexpr std::chrono::milliseconds other_restore_pause{2'000};

} // namespace

/// There is about one permit for each start per second, so that workers can divide the rate. A
/// window must be a whole number of periods, which may cost up to 3% of the rate.
permit_limit permits_for_rate(std::uint64_t start_count, std::chrono::nanoseconds window) {
    const auto per_second = static_cast<std::uint64_t>(
        std::chrono::seconds{static_cast<std::int64_t>(start_count)} / window);
    std::uint64_t count =
        std::clamp<std::uint64_t>(per_second, 1, std::min(start_count, rate_permits_max));
    while (start_count % count * 100 > start_count * 3)
        --count;
    const auto period = window / static_cast<std::int64_t>(start_count / count);
    // The margin allows for commands that differ in how long they take to start.
    const std::chrono::nanoseconds margin =
        period < std::chrono::seconds{1} ? period / 100 : std::chrono::milliseconds{20};
    return {count, period + margin};
}

/// The margin can be larger than in permits_for_rate(), because the start-up times of commands vary
/// more when they start together.
permit_limit permits_for_burst(std::uint64_t start_count, std::chrono::nanoseconds window,
                               std::uint64_t burst) {
    const auto period = window / static_cast<std::int64_t>(start_count / burst);
    const auto margin = std::min<std::chrono::nanoseconds>(period / 100, std::chrono::seconds{1});
    return {burst, period + margin};
}

permit_pool::permit_pool(const permit_limit& limit, std::uint64_t seed)
    : limit_(limit), random_(static_cast<std::uint32_t>(seed)) {}

// --- using permits

void permit_pool::update(const permit_demand& demand, time_point now) {
    if (!limit_.is_rate())
        end_runs(demand.running, now);
    retire(demand, now);
    std::erase_if(permits_,
                  [now](const permit& each) { return each.is_retiring && each.free_at <= now; });
    const std::uint64_t lacking = saturating_sub(demand.taken + demand.wanted, count_free(now));
    const std::uint64_t missing = std::min(
        lacking, saturating_sub(std::min(limit_.count, held_permits_max), permits_.size()));
    if (std::exchange(missing_count_, missing) > 0 || missing > 0)
        missed_at_ = now;
    if (now >= missed_at_ + permit_idle_max)
        waiting_since_ = never;
    if (now >= missed_at_ + limit_.period && phase_ == phase::idle)
        last_count_ = permits_.size();
    is_reached_ = demand.has_tasks && (is_waiting() || (lacking > 0 && missing == 0));
}

void permit_pool::end_runs(std::uint64_t running, time_point now) {
    auto busy = static_cast<std::uint64_t>(std::ranges::count(permits_, never, &permit::free_at));
    for (; busy > running; --busy)
        std::ranges::find(permits_, never, &permit::free_at)->free_at = now;
}

/// Marks free permits for release if they are unused, or if a waiting worker should get them next.
/// Permits for tasks that the worker has already taken are kept.
void permit_pool::retire(const permit_demand& demand, time_point now) {
    const time_point soon = now + rate_limiter::lead;
    std::uint64_t spare = saturating_sub(count_free(soon), demand.taken);
    for (permit& each : permits_) {
        if (spare == 0 || !each.is_free(soon))
            continue;
        const bool is_unused = spare > demand.wanted && each.free_at + permit_idle_max <= now;
        const bool is_owed = owed_count_ > 0 && each.acquired_at + turn <= soon;
        if (is_owed) { // pause, so that another worker can take the permit
            --owed_count_;
            const auto pause =
                std::max<std::chrono::nanoseconds>(draw_pause(now), 2 * attempt_pause_min);
            attempt_at_ = std::max(attempt_at_, std::max(now, each.free_at) + pause);
        }
        each.is_retiring = is_unused || is_owed;
        spare -= each.is_retiring ? 1 : 0;
    }
}

std::uint64_t permit_pool::count_free(time_point time) const {
    return static_cast<std::uint64_t>(
        std::ranges::count_if(permits_, [time](const permit& each) { return each.is_free(time); }));
}

bool permit_pool::has_running_commands() const {
    return !limit_.is_rate() && std::ranges::count(permits_, never, &permit::free_at) > 0;
}

std::uint64_t permit_pool::room(time_point now) const {
    return now < trusted_until_ ? count_free(now + rate_limiter::lead) : 0;
}

/// Takes the most recently used permit, so that surplus permits become idle and are released.
void permit_pool::reserve(time_point now) {
    const auto chosen = std::ranges::max_element(permits_, {}, [now](const permit& each) {
        return each.is_free(now) ? each.free_at : time_point::min();
    });
    chosen->free_at = never;
}

void permit_pool::on_start(time_point now) {
    if (!limit_.is_rate())
        return;
    const auto reserved = std::ranges::find(permits_, never, &permit::free_at);
    assert(reserved != permits_.end());
    reserved->free_at = occupied_until_ = now + limit_.period;
    reserved->needs_record = limit_.records_starts();
}

time_point permit_pool::unrecorded_until(time_point now) const {
    time_point result = never;
    for (const permit& each : permits_)
        if (each.needs_record && each.free_at > now)
            result = std::min(result, each.free_at);
    return result;
}

/// Under a limit with a burst, a permit is released once the broker has recorded the task's start.
/// The single permit of a slow rate is kept, so that the next start need not wait for the broker.
void permit_pool::on_recorded(time_point period_end) {
    const auto recorded = std::ranges::find(permits_, period_end, &permit::free_at);
    if (recorded == permits_.end())
        return;
    recorded->needs_record = false;
    if (limit_.has_burst())
        permits_.erase(recorded);
}

time_point permit_pool::changes_at(time_point now) const {
    time_point result = is_waiting() && missing_count_ == 0 ? missed_at_ + permit_idle_max : never;
    for (const permit& each : permits_) {
        if (each.free_at == never)
            continue;
        for (const time_point time :
             {each.free_at - rate_limiter::lead, each.free_at, each.free_at + permit_idle_max})
            if (time > now)
                result = std::min(result, time);
    }
    return result;
}

// --- requests

time_point permit_pool::request_at() const {
    if (unanswered_)
        return never;
    if (phase_ == phase::lost)
        return attempt_at_;
    if (phase_ != phase::idle || consumer_count_ != permits_.size())
        return {};
    return std::min({line_due_at(), missing_count_ > 0 ? attempt_at_ : never, renew_at_});
}

/// Returns when to count the workers that wait for a permit (the waiting line). A worker with
/// permits counts the line regularly. A worker that only waits counts the line no more often than
/// it tries for a permit.
time_point permit_pool::line_due_at() const {
    if (!permits_.empty() || is_in_line_ != is_waiting())
        return line_stale_at_;
    return is_waiting() ? std::max(line_stale_at_, attempt_at_) : never;
}

std::optional<permit_request> permit_pool::next_request(time_point now) {
    if (now < request_at())
        return std::nullopt;
    asked_at_ = now;
    unanswered_ = choose_request(now);
    return unanswered_;
}

permit_request permit_pool::choose_request(time_point now) const {
    using enum permit_request::kind;
    if (phase_ == phase::lost)
        return {restore, permits_.size()};
    if (consumer_count_ != permits_.size() + candidate_count_)
        return {hold, permits_.size() + candidate_count_};
    if (phase_ == phase::calling_roll)
        return {roll_call, counted_};
    if (phase_ == phase::idle && now >= renew_at_)
        return {renew};
    if (phase_ == phase::idle && now >= line_due_at())
        return {count_line, is_waiting() ? 1U : 0U};
    return {count};
}

void permit_pool::on_answer(std::uint64_t number, time_point now) {
    using enum permit_request::kind;
    const std::optional<permit_request> request = std::exchange(unanswered_, std::nullopt);
    if (!request) // a failure has overtaken the answer
        return;
    trusted_until_ = asked_at_ + trust_time;
    switch (request->type) {
    case restore:
        phase_ = phase::idle;
        attempt_at_ = has_failed_ ? now + reclaim_time + draw_pause(now) : now;
        roll_call_pause_.reset();
        roll_call_at_ = now + roll_call_pause_.next();
        renew_at_ = now + renewal_interval;
        [[fallthrough]];
    case hold:
        consumer_count_ = request->count;
        return;
    case renew:
        renew_at_ = now + renewal_interval;
        return;
    case count_line:
        is_in_line_ = request->count > 0;
        owed_count_ = rival_count_ = saturating_sub(number, request->count);
        line_stale_at_ = now + line_interval;
        return;
    case roll_call:
        return on_roll_call(number, now);
    case count:
        round_trip_ = std::min<std::chrono::nanoseconds>(now - asked_at_, round_trip_max);
        if (gives_way(number, now))
            return;
        if (phase_ == phase::idle)
            return on_first_count(number, now);
        if (number <= limit_.count || (dead_count_ == 0 && now < roll_call_at_))
            return end_attempt(number, now);
        counted_ = number;
        phase_ = phase::calling_roll;
    }
}

/// After a failure, the worker reclaims its occupied permits without checking the limit. Those
/// permits must therefore not be used for another run.
void permit_pool::on_failure(time_point now) {
    std::erase_if(permits_, [now](const permit& each) { return each.free_at <= now; });
    for (permit& each : permits_)
        each.is_retiring = true;
    const auto pause = permits_.empty() ? other_restore_pause : holder_restore_pause;
    attempt_at_ = std::exchange(phase_, phase::lost) == phase::lost ? now + pause : now;
    line_stale_at_ = now + line_interval;
    unanswered_.reset();
    candidate_count_ = 0;
    has_failed_ = true;
}

// --- acquiring permits

/// A permit is a consumer on the limit's queue. An attempt to acquire permits first counts the
/// consumers, which is cheaper than subscribing and does not raise the count that other workers
/// see. Waiting workers try for one permit each, so that they can all succeed.
void permit_pool::on_first_count(std::uint64_t taken, time_point now) {
    const std::uint64_t available = std::max<std::uint64_t>(
        saturating_sub(limit_.count + dead_count_, taken), now >= roll_call_at_ ? 1 : 0);
    candidate_count_ = std::min(
        {available, missing_count_, limit_.spreads_starts() || is_waiting() ? 1 : candidates_max});
    if (candidate_count_ > 0)
        phase_ = phase::verifying;
    else if (available == 0)
        end_attempt(taken, now);
}

/// Returns true if the attempt is put off because the number of taken permits has grown, which
/// means that another worker has just started a task. Waiting for about an interval spreads the
/// permits of a rate over its period, and later starts keep that spacing.
bool permit_pool::gives_way(std::uint64_t taken, time_point now) {
    const std::uint64_t others = saturating_sub(taken, candidate_count_);
    const bool has_grown = others > std::exchange(last_count_, taken);
    const auto gap_min = std::max<std::chrono::nanoseconds>(spacing_min, 3 * round_trip_);
    if (!has_grown || others >= limit_.count || !limit_.spreads_starts() ||
        limit_.interval() < gap_min)
        return false;
    last_count_ = others;
    candidate_count_ = 0;
    phase_ = phase::idle;
    // The pauses of two workers must differ by a round trip, or their attempts collide again.
    const auto jitter = std::max(limit_.interval() / 2, 6 * round_trip_);
    attempt_at_ =
        now + limit_.interval() * 3 / 4 + jitter * static_cast<std::int64_t>(random_() % 51) / 50;
    return true;
}

void permit_pool::on_roll_call(std::uint64_t live, time_point now) {
    const std::uint64_t dead = live == 0 ? dead_count_ : saturating_sub(counted_, live);
    // The workers of a node that has just died may still be running their tasks.
    const bool has_node_died = dead > std::exchange(dead_count_, dead);
    end_attempt(live == 0 || has_node_died ? counted_ : live, now);
    if (has_node_died)
        attempt_at_ = now + reclaim_time;
    roll_call_at_ = now + roll_call_pause_.next() + draw_pause(now);
}

/// `taken` includes this worker's candidates: its new consumers that are not permits yet.
void permit_pool::end_attempt(std::uint64_t taken, time_point now) {
    const std::uint64_t granted =
        saturating_sub(std::exchange(candidate_count_, 0), saturating_sub(taken, limit_.count));
    permits_.insert(permits_.end(), granted, {now, now});
    missing_count_ = saturating_sub(missing_count_, granted);
    phase_ = phase::idle;
    waiting_since_ = granted > 0 ? never : std::min(waiting_since_, now);
    if (granted == 0)
        attempt_at_ = std::max(attempt_at_, now + draw_pause(now));
    else if (limit_.spreads_starts())
        attempt_at_ = std::max(attempt_at_, now + limit_.interval());
}

/// Returns a random pause before the next attempt to acquire a permit. The pause grows with the
/// number of waiting workers, so that more workers do not mean more load on the broker. The pause
/// is shorter if many permits can change hands, or if this worker's turn is overdue. It always
/// lasts more than a round trip, because otherwise workers that have raced for a permit would
/// collide at every attempt.
std::chrono::nanoseconds permit_pool::draw_pause(time_point now) {
    const auto waiting = static_cast<std::int64_t>(rival_count_ + 1);
    const auto count = static_cast<std::int64_t>(limit_.has_burst() ? 1 : limit_.count);
    const bool is_overdue = is_waiting() && (now - waiting_since_) * count > turn * waiting;
    const auto mean = std::clamp<std::chrono::nanoseconds>(attempt_gap * waiting / (1 + count / 4) /
                                                               (is_overdue ? 3 : 1),
                                                           attempt_pause_min, attempt_pause_max);
    return std::max(mean, 3 * round_trip_) * static_cast<std::int64_t>(50 + random_() % 101) / 100;
}

} // namespace taskwire::tools::scheduling
