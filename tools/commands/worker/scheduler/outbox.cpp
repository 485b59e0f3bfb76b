#include <commands/worker/scheduler/outbox.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// One refusal is not final, because a queue also refuses messages briefly while its node stops.
constexpr unsigned refusal_count_max = 3;
/// Each confirm releases this many messages from the backlog, so the rate doubles with each round
/// trip. Sending the whole backlog at once would be wasteful: a full queue may have room for only a
/// few.
constexpr std::size_t retries_per_confirm = 2;

} // namespace

std::optional<outbox::result> outbox::put(delivery_number task, std::vector<outgoing> messages,
                                          deadlines time_limits, bool may_gather) {
    if (messages.empty() || is_forbidden_)
        return result{.task = task, .is_confirmed = messages.empty(), .until = time_limits};
    assert(!entries_.contains(task));
    const entry& added = entries_.emplace(task, entry{time_limits, messages.size()}).first->second;
    for (outgoing& each : messages)
        enqueue(task, std::move(each));
    if (!may_gather)
        flush();
    actions_.wake_at(gives_up_at(added));
    return std::nullopt;
}

void outbox::enqueue(delivery_number task, outgoing message) {
    entry& owner = entries_.at(task);
    assert(owner.in_flight_count < owner.unconfirmed_count);
    ++owner.in_flight_count;
    ++last_number_;
    in_flight_.emplace(last_number_, action::publish{last_number_, task, std::move(message)});
}

void outbox::flush() {
    gathering_.on_sent();
    const std::uint64_t last_sent = std::exchange(flushed_number_, last_number_);
    for (auto next = in_flight_.upper_bound(last_sent); next != in_flight_.end(); ++next)
        actions_.push(next->second);
}

void outbox::send(delivery_number task, outgoing message) {
    enqueue(task, std::move(message));
    flush();
}

time_point outbox::gives_up_at(const entry& owner) const {
    return owner.in_flight_count > 0
               ? std::max(owner.until.confirm_until, confirmed_at_ + owner.until.after_confirm)
               : owner.until.retry_until;
}

/// Each task has a separate backlog for its `refused` messages. In a shared backlog, the confirms
/// of other tasks would trigger retries and quickly use up the refusal_count_max tries of a refused
/// message.
outbox::backlog_key outbox::key_of(delivery_number task, const outgoing& message) {
    return {message.to, message.address, message.retry_queue, message.refusal_count > 0 ? task : 0};
}

void outbox::back_off(delivery_number task, outgoing message, time_point now) {
    backlog& waiting = backlogs_[key_of(task, message)];
    const std::pair place(task, message.position);
    waiting.messages.emplace(place, std::move(message));
    if (waiting.retry_at == never)
        waiting.retry_at = now + waiting.pause.next();
    actions_.wake_at(waiting.retry_at);
}

void outbox::resume(const backlog_key& key, time_point now) {
    const auto found = backlogs_.find(key);
    if (found == backlogs_.end())
        return;
    backlog& waiting = found->second;
    send_oldest(waiting, retries_per_confirm);
    if (waiting.messages.empty()) {
        backlogs_.erase(found);
        return;
    }
    waiting.pause.reset();
    waiting.retry_at = now + waiting.pause.next();
    actions_.wake_at(waiting.retry_at);
}

void outbox::send_oldest(backlog& waiting, std::size_t count) {
    for (; count > 0 && !waiting.messages.empty(); --count) {
        auto oldest = waiting.messages.extract(waiting.messages.begin());
        send(oldest.key().first, std::move(oldest.mapped()));
    }
}

void outbox::shorten(delivery_number task, deadlines time_limits) {
    entry& found = entries_.at(task);
    found.until = {std::min(found.until.retry_until, time_limits.retry_until),
                   std::min(found.until.confirm_until, time_limits.confirm_until),
                   time_limits.after_confirm};
    actions_.wake_at(gives_up_at(found));
    if (found.in_flight_count == found.unconfirmed_count)
        return;
    for (auto& [key, each] : backlogs_)
        each.retry_at = {};
    actions_.wake_at({});
}

void outbox::remove(delivery_number task) {
    const auto removed = entries_.extract(task);
    if (!removed || removed.mapped().unconfirmed_count == 0)
        return;
    std::erase_if(in_flight_, [task](const auto& each) { return each.second.task == task; });
    for (auto& [key, each] : backlogs_)
        each.messages.erase(each.messages.lower_bound({task, 0}),
                            each.messages.lower_bound({task + 1, 0}));
    std::erase_if(backlogs_, [](const auto& each) { return each.second.messages.empty(); });
}

outbox::result outbox::conclude(delivery_number task, bool is_confirmed) {
    const entry& owner = entries_.at(task);
    const result concluded{task, is_confirmed, owner.is_redirected, owner.is_refused, owner.until};
    remove(task);
    return concluded;
}

outbox::results outbox::on_published(std::uint64_t number, publish_result outcome, time_point now) {
    auto answered = in_flight_.extract(number);
    if (!answered) // the outbox has already given up on this message
        return {};
    const delivery_number task = answered.mapped().task;
    outgoing& message = answered.mapped().message;
    entry& owner = entries_.at(task);
    assert(owner.in_flight_count > 0);
    --owner.in_flight_count;
    switch (outcome) {
    case publish_result::confirmed:
        confirmed_at_ = now;
        resume(key_of(task, message), now);
        if (--owner.unconfirmed_count == 0)
            return {conclude(task, true)};
        break;
    case publish_result::undeliverable:
        owner.is_refused = true;
        return {conclude(task, false)};
    case publish_result::refused:
        owner.is_refused = ++message.refusal_count == refusal_count_max;
        if (owner.is_refused)
            return {conclude(task, false)};
        [[fallthrough]];
    case publish_result::failed:
        back_off(task, std::move(message), now);
        break;
    case publish_result::no_retry_queue:
        owner.is_redirected = true;
        message.to = destination::failed_queue;
        message.retry_in.reset();
        message.delay.reset();
        send(task, std::move(message));
        break;
    case publish_result::forbidden:
        is_forbidden_ = true;
        return on_deadline(now);
    }
    if (now >= gives_up_at(owner))
        return {conclude(task, false)};
    actions_.wake_at(gives_up_at(owner));
    return {};
}

outbox::results outbox::on_deadline(time_point now) {
    results failed;
    for (auto next = entries_.begin(); next != entries_.end();) {
        auto& [task, each] = *next++;
        if (is_forbidden_ || now >= gives_up_at(each))
            failed.push_back(conclude(task, false));
    }
    for (auto& [key, each] : backlogs_) {
        if (actions_.is_due(each.retry_at, now)) {
            each.retry_at = never;
            send_oldest(each, each.messages.size());
        }
    }
    for (const auto& [task, each] : entries_)
        actions_.wake_at(gives_up_at(each));
    return failed;
}

bool outbox::is_in_flight(delivery_number task) const {
    const auto found = entries_.find(task);
    return found != entries_.end() && found->second.in_flight_count > 0;
}

} // namespace taskwire::tools::scheduling
