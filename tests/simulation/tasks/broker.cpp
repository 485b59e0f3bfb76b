#include <simulation/tasks/broker.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

namespace {

bool is_lease(const std::string& name) {
    return name.starts_with("lease.");
}

} // namespace

broker::broker(timeline& time, task_book& book, const settings& how)
    : time_(time),
      book_(book),
      how_(how),
      outages_(how.traits.size()),
      cancelled_at_(how.traits.size()) {
    declare(tasks, {});
    declare(failed, {});
}

void broker::close(session which) {
    closed_.insert(which);
    remove_consumer(which);
    for (auto each = unacked_.begin(); each != unacked_.end();) {
        const auto found = each++;
        if (found->second.by == which)
            give_back(found);
    }
    deliver();
}

void broker::declare(const std::string& name, std::chrono::milliseconds time) {
    queues_.try_emplace(name, queue{time, {}, {}});
}

tools::queue_counts broker::count(const std::string& name) const {
    if (!has_leader(name))
        return {};
    return {static_cast<std::uint32_t>(ready_count(name)),
            name == tasks ? static_cast<std::uint32_t>(consumers_.size()) : 0, false};
}

void broker::lose_leader(const std::string& name, duration time) {
    queues_.at(name).leader_back_at = time_.now() + time;
}

bool broker::has_leader(const std::string& name) const {
    return time_.now() >= queues_.at(name).leader_back_at;
}

bool broker::publish(const std::string& name, message what) {
    if (!has(name))
        return false;
    what.copy = ++last_copy_;
    what.has_timed_out = false;
    what.death.reset();
    what.is_redelivered = false;
    what.delivery_count = what.acquired_count = 0;
    book_.on_copied(what.task, name);
    put(name, std::move(what));
    return true;
}

void broker::put(const std::string& name, message what) {
    auto& to = queues_.at(name);
    if (what.expires_at == never && to.time.count() > 0) {
        auto time = to.time;
        if (what.expiration.count() > 0)
            time = std::min(time, what.expiration);
        else if (!is_lease(name))
            time = std::min(time, how_.rung_time_max);
        what.expires_at = time_.now() + time;
    }
    what.ready_at = time_.now();
    to.ready.push_back(std::move(what));
    if (name == tasks)
        deliver();
    else if (to.time.count() > 0)
        expire(name);
}

/// A message expires when it is the first of its queue. Then it goes to the queue of tasks.
void broker::expire(const std::string& name) {
    const auto found = queues_.find(name);
    if (found == queues_.end() || found->second.ready.empty())
        return;
    const auto due = found->second.ready.front().expires_at;
    if (due > time_.now()) {
        if (std::exchange(found->second.armed_for, due) != due)
            time_.after(due - time_.now(), [this, name] { expire(name); });
        return;
    }
    message first = std::move(found->second.ready.front());
    found->second.ready.pop_front();
    if (!first.lease.empty())
        book_.on_run_lost(first.task);
    first.death = {found->second.time,
                   std::chrono::floor<std::chrono::seconds>(time_.now().time_since_epoch())};
    first.expires_at = never;
    first.expiration = {};
    first.is_redelivered = false;
    first.delivery_count = first.acquired_count = 0;
    put(tasks, std::move(first));
    expire(name);
}

void broker::remove(const std::string& name) {
    const auto found = queues_.find(name);
    if (found == queues_.end())
        return;
    for (const auto& each : found->second.ready)
        book_.on_removed(each.task);
    std::erase_if(unacked_, [&](const auto& each) {
        if (each.second.from != name)
            return false;
        book_.on_removed(each.second.what.task);
        return true;
    });
    queues_.erase(found);
}

void broker::lose_leases() {
    for (auto each = queues_.begin(); each != queues_.end();) {
        const auto& [name, lease] = *each++;
        if (!is_lease(name))
            continue;
        for (const message& copy : lease.ready)
            book_.on_theft(copy.task);
        remove(std::string(name));
    }
}

void broker::replace_queue(std::size_t number) {
    const auto goes = [&](const message& each) {
        const bool is_there = book_.plan(each.task).queue == number;
        if (is_there)
            book_.on_deleted(each.task);
        return is_there;
    };
    std::erase_if(queues_.at(tasks).ready, goes);
    std::erase_if(unacked_, [&](const auto& each) {
        return each.second.from == tasks && goes(each.second.what);
    });
    std::erase_if(consumers_, [number](const auto& each) {
        if (each.second.queue == number)
            each.second.on_deleted();
        return each.second.queue == number;
    });
}

void broker::consume(session which, consumer how) {
    consumers_.insert_or_assign(which, std::move(how));
    deliver();
}

/// The next single active consumer takes over at once.
void broker::cancel(session which) {
    remove_consumer(which);
    deliver();
}

void broker::remove_consumer(session which) {
    if (const auto cancelled = consumers_.extract(which))
        cancelled_at_[cancelled.mapped().queue] = time_.now();
}

std::uint64_t broker::hand_out(session to, const std::string& from, std::ptrdiff_t at) {
    auto& ready = queues_.at(from).ready;
    unacked_.emplace(++last_number_, unacked{to, from, std::move(ready.begin()[at])});
    ready.erase(ready.begin() + at);
    return last_number_;
}

std::ptrdiff_t broker::first_of(std::size_t number) const {
    const auto& ready = queues_.at(tasks).ready;
    const auto queue_of = [this](const message& each) { return book_.plan(each.task).queue; };
    return std::ranges::find(ready, number, queue_of) - ready.begin();
}

time_point broker::ready_since(std::size_t number) const {
    const auto& ready = queues_.at(tasks).ready;
    const auto first = ready.begin() + first_of(number);
    return first == ready.end() ? never : first->ready_at;
}

tools::queue_counts broker::count(std::size_t number) const {
    if (time_.now() < available_since(number))
        return {};
    const auto queue_of = [this](const message& each) { return book_.plan(each.task).queue; };
    const auto is_consumer = [number](const auto& each) { return each.second.queue == number; };
    return {
        static_cast<std::uint32_t>(std::ranges::count(queues_.at(tasks).ready, number, queue_of)),
        static_cast<std::uint32_t>(std::ranges::count_if(consumers_, is_consumer))};
}

void broker::make_unavailable(std::size_t number, duration time) {
    if (time_.now() < available_since(number))
        return;
    outages_[number] = {time_.now(), time_.now() + time};
    time_.after(time, [this] { deliver(); });
}

time_point broker::sole_consumer_since(std::size_t number) const {
    return count(number).consumers > 1 ? never : cancelled_at_[number];
}

/// To the consumers in turn.
void broker::deliver() {
    const auto& ready = queues_.at(tasks).ready;
    for (std::size_t left = consumers_.size(); left > 0 && !ready.empty(); --left) {
        auto next = consumers_.upper_bound(served_);
        if (next == consumers_.end())
            next = consumers_.begin();
        served_ = next->first;
        if (!may_receive(served_))
            continue;
        left = consumers_.size() + 1;
        deliver_first(served_, next->second);
    }
}

bool broker::may_receive(session which) const {
    const consumer& own = consumers_.at(which);
    if (first_of(own.queue) == std::ssize(queues_.at(tasks).ready) ||
        time_.now() < available_since(own.queue))
        return false;
    const auto oldest = std::ranges::find_if(
        consumers_, [&own](const auto& each) { return each.second.queue == own.queue; });
    const auto held = std::ranges::count_if(
        unacked_, [which](const auto& each) { return each.second.by == which; });
    return static_cast<std::size_t>(held) < own.prefetch_count &&
           (!traits(own.queue).has_single_active_consumer || oldest->first == which);
}

void broker::deliver_first(session which, const consumer& to) {
    const auto number = hand_out(which, tasks, first_of(to.queue));
    to.on_delivery({number, unacked_.at(number).what});
    if (!to.may_time_out)
        return;
    time_.after(how_.ack_timeout, [this, which, number, tell = to.on_overdue] {
        if (!unacked_.contains(number))
            return;
        if (book_.has_met_fault(unacked_.at(number).what.task))
            on_fault(which, never); // the other tasks of its channel go back with it
        for (auto& [tag, each] : unacked_)
            each.what.has_timed_out |= each.by == which;
        close(which);
        tell();
    });
}

std::optional<std::uint32_t> broker::get(session which, const consumer& to, std::size_t count) {
    if (time_.now() < available_since(to.queue))
        return std::nullopt;
    for (; count > 0 && !closed_.contains(which) && ready_since(to.queue) != never; --count)
        deliver_first(which, to);
    return this->count(to.queue).ready;
}

std::optional<std::uint64_t> broker::take_oldest(session which, const std::string& name,
                                                 std::uint64_t turn) {
    if (queues_.at(name).ready.empty())
        return std::nullopt;
    const auto number = hand_out(which, name);
    const auto oldest = unacked_.at(number).what.turn;
    oldest <= turn ? ack(which, number) : requeue(which, number);
    return oldest;
}

void broker::ack(session which, std::uint64_t number) {
    const auto found = unacked_.find(number);
    if (found == unacked_.end() || found->second.by != which)
        return;
    const auto task = found->second.what.task;
    unacked_.erase(found);
    book_.on_removed(task);
    deliver();
}

void broker::requeue(session which, std::uint64_t number) {
    const auto found = unacked_.find(number);
    if (found != unacked_.end() && found->second.by == which)
        give_back(found, !how_.forgives_returns);
    deliver();
}

void broker::give_back(place which, bool is_failure) {
    auto [by, from, what] = std::move(which->second);
    unacked_.erase(which);
    if (time_.now() <= faulty_until_[by])
        book_.on_fault(what.task);
    if (foreign_crashes_.contains(by))
        book_.on_foreign_crash(what.task);
    if (from == tasks)
        book_.on_run_lost(what.task);
    what.is_redelivered = true;
    what.delivery_count += is_failure ? 1 : 0;
    ++what.acquired_count;
    auto& to = queues_.at(from);
    what.ready_at = time_.now();
    to.ready.push_front(std::move(what));
    if (to.time.count() > 0)
        expire(from);
}

bool broker::has_waiting_tasks() const {
    return std::ranges::any_of(queues_, [](const auto& each) {
        return each.first != failed && !is_lease(each.first) && !each.second.ready.empty();
    });
}

bool broker::is_idle() const {
    return unacked_.empty() && std::all_of(queues_.begin(), queues_.end(), [](const auto& each) {
               return each.first == failed || each.second.ready.empty();
           });
}

} // namespace taskwire::simulation::tasks
