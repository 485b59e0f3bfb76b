#include <scheduler/outbox.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// A queue also refuses messages for a moment while its node stops.
constexpr unsigned refusal_count_max = 3;

} // namespace

std::optional<outbox::result> outbox::put(delivery_number task, std::vector<outgoing> messages,
                                          deadlines until) {
    if (messages.empty() || is_forbidden_)
        return result{.task = task, .is_confirmed = messages.empty(), .until = until};
    entry& added = entries_.insert_or_assign(task, entry{until}).first->second;
    for (outgoing& each : messages)
        send(task, added, std::move(each));
    set_timer(added);
    return std::nullopt;
}

void outbox::send(delivery_number task, entry& to, outgoing message) {
    ++to.in_flight_count;
    const action::publish request{++last_number_, task, std::move(message)};
    in_flight_.emplace(request.number, request);
    actions_.push(request);
}

time_point outbox::gives_up_at(const entry& of) const {
    return of.in_flight_count > 0
               ? std::max(of.until.confirm_until, confirmed_at_ + of.until.after_confirm)
               : of.until.retry_until;
}

void outbox::set_timer(const entry& of) {
    actions_.wake_at(std::min(gives_up_at(of), of.retry_at));
}

void outbox::shorten(delivery_number task, deadlines until) {
    entry& found = entries_.at(task);
    found.until = {std::min(found.until.retry_until, until.retry_until),
                   std::min(found.until.confirm_until, until.confirm_until), until.after_confirm};
    if (!found.refused.empty())
        found.retry_at = {};
    set_timer(found);
}

void outbox::remove(delivery_number task) {
    const auto removed = entries_.extract(task);
    if (removed && removed.mapped().in_flight_count > 0)
        std::erase_if(in_flight_, [task](const auto& each) { return each.second.task == task; });
}

outbox::result outbox::conclude(delivery_number task, bool is_confirmed) {
    const entry& of = entries_.at(task);
    const result concluded{task, is_confirmed, of.is_redirected, of.is_refused, of.until};
    remove(task);
    return concluded;
}

outbox::results outbox::on_published(std::uint64_t number, publish_result outcome, time_point now) {
    auto answered = in_flight_.extract(number);
    if (!answered) // its task has given up on it
        return {};
    const delivery_number task = answered.mapped().task;
    outgoing& message = answered.mapped().message;
    entry& of = entries_.at(task);
    --of.in_flight_count;
    switch (outcome) {
    case publish_result::confirmed:
        confirmed_at_ = now;
        if (of.in_flight_count == 0 && of.refused.empty())
            return {conclude(task, true)};
        break;
    case publish_result::refused:
        of.is_refused = ++message.refusal_count == refusal_count_max;
        if (of.is_refused)
            return {conclude(task, false)};
        [[fallthrough]];
    case publish_result::failed:
        of.refused.push_back(std::move(message));
        if (of.retry_at == never)
            of.retry_at = now + of.pause.next();
        break;
    case publish_result::no_retry_queue:
        of.is_redirected = true;
        message.to = destination::failed_queue;
        message.retry_in.reset();
        message.delay.reset();
        send(task, of, std::move(message));
        break;
    case publish_result::forbidden:
        is_forbidden_ = true;
        return on_deadline(now);
    }
    if (now >= gives_up_at(of))
        return {conclude(task, false)};
    set_timer(of);
    return {};
}

outbox::results outbox::on_deadline(time_point now) {
    results failed;
    for (auto next = entries_.begin(); next != entries_.end();) {
        auto& [task, each] = *next++;
        if (is_forbidden_ || now >= gives_up_at(each)) {
            failed.push_back(conclude(task, false));
            continue;
        }
        if (now >= each.retry_at) {
            each.retry_at = never;
            for (outgoing& message : std::exchange(each.refused, {}))
                send(task, each, std::move(message));
        }
        set_timer(each);
    }
    return failed;
}

bool outbox::is_in_flight(delivery_number task) const {
    const auto found = entries_.find(task);
    return found != entries_.end() && found->second.in_flight_count > 0;
}

} // namespace taskwire::tools::scheduling
