#include <scheduler/rota.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {
namespace {

/// A queue that lags by so much gets one slot above its share; no lag gets it more.
constexpr double lag_s_per_slot = 0.2;
/// What was charged in about this time adds to that, or short tasks would change channels often.
constexpr double charge_memory_s = 0.1;
/// In slots, for a queue whose channel consumes already: to change one costs round trips.
constexpr double head_start = 0.25;

/// Counts down while `runs`; otherwise it begins anew.
void count_down(time_point& end, bool runs, time_point from_now) {
    end = runs ? std::min(end, from_now) : never;
}

} // namespace

rota::rota(const std::vector<std::uint32_t>& weights, bool is_strict) : is_strict_(is_strict) {
    for (const std::uint32_t each : weights)
        queues_.push_back({.weight = static_cast<double>(each)});
}

void rota::plan(const std::vector<queue_load>& loads, std::size_t seat_count, time_point now) {
    account(now);
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        entry& each = queues_[queue];
        each.load = loads[queue];
        each.seats = 0;
        each.is_shunned = each.is_shunned || each.shunned_at <= now;
        each.is_empty = (each.is_empty || each.empty_at <= now) && !each.is_shunned;
    }
    give_seats(seat_count);
    for (entry& each : queues_) {
        each.is_shunned = each.is_shunned && each.seats == 0;
        count_down(each.empty_at, each.lacks_tasks() && queues_.size() > 1, now + seat_time_max);
        count_down(each.shunned_at, each.load.waiting > 0 && each.seats == 0 && !each.is_shunned,
                   now + hold_time_max);
    }
}

double rota::active_weight() const {
    double result = 0;
    for (const entry& each : queues_)
        result += each.has_tasks() ? each.weight : 0;
    return result;
}

void rota::charge(std::size_t queue, std::chrono::duration<double> time) {
    queues_[queue].lag_s -= time.count();
    charged_s_ += time.count();
}

/// What the queues that have tasks have used together is due to them by their weights. An empty one
/// saves nothing up.
void rota::account(time_point now) {
    const std::chrono::duration<double> passed = now - planned_at_;
    planned_at_ = now;
    charged_s_ /= 1 + passed.count() / charge_memory_s;
    double used_s = 0;
    for (entry& each : queues_) {
        each.lag_s -= passed.count() * static_cast<double>(each.load.running);
        each.lag_s = each.has_tasks() ? each.lag_s : 0;
        used_s -= each.lag_s;
    }
    const double weight = active_weight();
    for (entry& each : queues_)
        if (each.has_tasks())
            each.lag_s += used_s * each.weight / weight;
}

void rota::give_seats(std::size_t count) {
    std::size_t shared = count;
    for (const entry& each : queues_)
        shared += each.has_tasks() ? each.load.running : 0;
    const auto claim_of = [this, shared, weight = active_weight()](const entry& each) {
        const double share = static_cast<double>(shared) * each.weight / weight;
        const std::size_t has = each.load.running + each.seats;
        const bool is_supplied = each.load.waiting + each.load.hungry > each.seats;
        // The first slot of a share is never lent: the other's task might run for hours.
        return std::pair(has == 0 && share >= 1,
                         share - static_cast<double>(has) + (is_supplied ? head_start : 0) +
                             std::clamp(each.lag_s / (lag_s_per_slot + charged_s_), -1.0, 1.0));
    };
    for (; count > 0; --count) {
        entry* best = nullptr;
        for (entry& each : queues_) {
            const bool has_use = !each.is_empty || each.seats < each.load.waiting;
            if (has_use && (best == nullptr || (!is_strict_ && claim_of(each) > claim_of(*best))))
                best = &each;
        }
        if (best == nullptr)
            return;
        ++best->seats;
    }
}

void rota::on_delivery(std::size_t queue) {
    queues_[queue].is_empty = false;
    queues_[queue].empty_at = never;
}

void rota::doubt_all() {
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        on_delivery(queue);
}

void rota::on_look(std::size_t queue, bool is_empty, time_point now) {
    entry& each = queues_[queue];
    each.is_empty = each.is_empty || is_empty;
    each.look_at = is_empty ? now : now + look_pause;
}

bool rota::take_channel(std::size_t queue) {
    entry& each = queues_[queue];
    const std::size_t needed = std::max<std::size_t>(each.seats, each.is_empty ? 1 : 0);
    if (each.load.waiting + each.load.hungry >= needed)
        return false;
    ++each.load.hungry;
    return true;
}

bool rota::has_surplus(std::size_t queue) const {
    const entry& each = queues_[queue];
    return !each.is_empty && each.load.waiting + each.load.hungry > each.seats;
}

bool rota::take_look(std::size_t queue, time_point now) {
    entry& each = queues_[queue];
    if (each.empty_at == never || each.look_at > now)
        return false;
    each.look_at = never;
    return true;
}

time_point rota::next_at() const {
    time_point result = never;
    for (const entry& each : queues_) {
        const bool will_look = each.empty_at != never && each.look_at > planned_at_;
        result =
            std::min({result, each.empty_at, each.shunned_at, will_look ? each.look_at : never});
    }
    return result;
}

} // namespace taskwire::tools::scheduling
