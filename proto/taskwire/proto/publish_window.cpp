#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/rejection.hpp>
#include <taskwire/proto/saturating.hpp>

#include <algorithm>
#include <bit>
#include <cassert>
#include <chrono>
#include <limits>
#include <utility>

namespace taskwire::proto {
namespace {

/// The lowest limit from `size` on that an administrator is likely to choose: a power of two, or
/// one significant digit of bytes, KiB or MiB.
std::size_t next_round_size(std::size_t size) {
    std::size_t result = std::bit_ceil(size);
    for (std::size_t step : {1U, 1U << 10U, 1U << 20U}) {
        while (step <= size / 10)
            step *= 10;
        result = std::min(result, (size + step - 1) / step * step);
    }
    return result;
}

} // namespace

const char* to_string(outcome what) {
    switch (what) {
    case outcome::confirmed:
        return "confirmed";
    case outcome::returned:
        return "returned";
    case outcome::nacked:
        return "nacked";
    case outcome::unknown:
        return "unknown";
    case outcome::refused:
        return "refused";
    }
    return "unknown";
}

// --- lists of tickets

void publish_window::append(list& to, ticket which) {
    messages_[which].previous = to.last;
    messages_[which].next = none;
    (to.last == none ? to.first : messages_[to.last].next) = which;
    to.last = which;
    ++to.count;
}

void publish_window::remove(list& from, ticket which) {
    assert(from.count != 0);
    const auto& each = messages_[which];
    (each.previous == none ? from.first : messages_[each.previous].next) = each.next;
    (each.next == none ? from.last : messages_[each.next].previous) = each.previous;
    --from.count;
}

TASKWIRE_INLINE void publish_window::free(ticket which) {
    messages_[which].next = free_;
    free_ = which;
}

// --- sending messages

TASKWIRE_INLINE ticket publish_window::open(traits what, time_point now) {
    if (free_ == none) {
        messages_.emplace_back();
        free_ = static_cast<ticket>(messages_.size() - 1);
    }
    const auto which = free_;
    free_ = messages_[which].next;
    auto& added = messages_[which];
    assert(added.where == place::nowhere);
    added.is = what;
    added.added_at = own_time(now);
    added.was_sent = added.was_returned = added.may_have_arrived = false;
    added.apart = isolation::none;
    added.losses = added.arrivals = 0;
    ++awaited_count_;
    return which;
}

TASKWIRE_INLINE void publish_window::note_sent(ticket which, std::uint64_t sequence) {
    assert(is_open_);
    auto& each = messages_[which];
    each.where = place::sent;
    each.was_sent = true;
    ++each.arrivals;
    in_flight_ = each.apart;
    if (each.is.size > safe_size_) [[unlikely]]
        probe_ = sequence;
    sent_bytes_ += each.is.size;
    sent_.open(sequence, which);
}

ticket publish_window::add(traits what, time_point now) {
    const auto which = open(what, now);
    messages_[which].where = place::waiting;
    waiting_bytes_ += what.size;
    append(waiting_, which);
    return which;
}

ticket publish_window::add_sent(traits what, std::uint64_t sequence, time_point now) {
    assert(admits(what.size));
    const auto which = open(what, now);
    note_sent(which, sequence);
    return which;
}

void publish_window::sent(ticket which, std::uint64_t sequence) {
    assert(which == next_to_send());
    stop_waiting(which);
    note_sent(which, sequence);
}

void publish_window::stop_waiting(ticket which) {
    assert(messages_[which].where == place::waiting);
    assert(waiting_bytes_ >= messages_[which].is.size);
    waiting_bytes_ -= messages_[which].is.size;
    remove(waiting_, which);
}

void publish_window::forget(ticket which) {
    stop_waiting(which);
    messages_[which].where = place::nowhere;
    --awaited_count_;
    free(which);
}

/// Messages that wait for a probe may also use the room that they would have had in the window.
bool publish_window::may_wait(std::size_t size) const {
    std::size_t count = waiting_.count;
    std::size_t bytes = waiting_bytes_ + size;
    if (waits_for_probe(count != 0 ? messages_[waiting_.first].is.size : size) && !sent_.empty()) {
        const auto beyond = [](std::size_t used, std::size_t room) {
            return used - std::min(used, room);
        };
        bytes = beyond(bytes, beyond(options_.unconfirmed_bytes_max, sent_bytes_));
        if (bytes == 0 && count + sent_.size() < options_.unconfirmed_count_max)
            return true;
        count = beyond(count, beyond(options_.unconfirmed_count_max, sent_.size()));
    }
    return count < options_.waiting_count_max &&
           (waiting_bytes_ == 0 || bytes <= options_.waiting_bytes_max);
}

/// Sizes in random order need few probes: about the logarithm of their number. Ascending sizes
/// would all be probes, so later probes vouch for the next round size.
void publish_window::accept_probe() {
    constexpr std::size_t exact_count_max = 16;
    const std::size_t size = messages_[*sent_.find(std::exchange(probe_, 0))].is.size;
    safe_size_ = ++probe_count_ > exact_count_max ? next_round_size(size) : size;
}

/// A queue that confirms nothing must not hold up the messages for other queues.
time_point publish_window::probe_deadline() const {
    constexpr std::chrono::seconds wait_max{5};
    if (!is_probing())
        return never;
    return messages_[sent_.front()->value].added_at + wait_max;
}

void publish_window::stop_probing() {
    probe_ = 0;
    safe_size_ = std::numeric_limits<std::size_t>::max();
}

// --- how messages end

/// Ends a message. If it is still unconfirmed, it takes room until it is settled.
void publish_window::finish(ticket which, outcome what) {
    assert(awaited_count_ != 0);
    --awaited_count_;
    messages_[which].what = what;
    append(ended_, which);
}

/// The message takes no room any more. False when its outcome is known already.
TASKWIRE_INLINE bool publish_window::leave(ticket which) {
    const auto was = std::exchange(messages_[which].where, place::nowhere);
    if (was == place::given_up)
        free(which);
    return was == place::sent;
}

/// The outcome of a message that has left the window; nullopt when it is known already.
TASKWIRE_INLINE std::optional<outcome> publish_window::settle(ticket which) {
    const auto& each = messages_[which];
    assert(sent_bytes_ >= each.is.size);
    sent_bytes_ -= each.is.size;
    if (!leave(which))
        return std::nullopt;
    assert(awaited_count_ != 0);
    --awaited_count_;
    free(which);
    return settled_.nacked ? outcome::nacked
                           : (each.was_returned ? outcome::returned : outcome::confirmed);
}

std::optional<publish_window::ended> publish_window::poll() {
    while (settled_.first <= settled_.last)
        if (const auto which = sent_.take(settled_.first++))
            if (const auto what = settle(*which))
                return ended{*which, *what};
    const auto which = ended_.first;
    if (which == none)
        return std::nullopt;
    remove(ended_, which);
    auto& each = messages_[which];
    if (each.where == place::nowhere)
        free(which);
    else
        each.where = place::given_up;
    return ended{which, each.what};
}

std::optional<ticket> publish_window::on_returned(std::uint64_t sequence) {
    const auto* which = sent_.find(sequence);
    if (which == nullptr || messages_[*which].where != place::sent)
        return std::nullopt;
    messages_[*which].was_returned = true;
    return *which;
}

/// The broker has answered: the messages leave the window while `poll` reports them.
void publish_window::on_settled(std::uint64_t first, std::uint64_t last, bool nacked) {
    assert(settled_.first > settled_.last);
    has_answers_ = true;
    settled_ = {first, last, nacked};
    if (probe_ != 0 && first <= probe_ && probe_ <= last) [[unlikely]]
        accept_probe();
}

/// A message that was never sent is refused; the outcome of any other is unknown.
void publish_window::cancel(ticket which) {
    auto& each = messages_[which];
    if (each.where == place::waiting) {
        stop_waiting(which);
        each.where = place::nowhere;
    } else {
        assert(each.where == place::sent);
        each.where = place::giving_up;
    }
    finish(which, each.was_sent ? outcome::unknown : outcome::refused);
}

void publish_window::cancel_all() {
    for (const auto* each = sent_.front(); each != nullptr; each = sent_.at_or_above(each->tag + 1))
        if (messages_[each->value].where == place::sent)
            cancel(each->value);
    while (waiting_.count != 0)
        cancel(waiting_.first);
}

void publish_window::end() {
    options_.on_loss = on_loss::report; // messages in flight will not be sent again either
    while (waiting_.count != 0)
        cancel(waiting_.first);
}

// --- channels that come and go

void publish_window::on_opened(time_point now) {
    assert(!is_open_);
    if (stands_still())
        paused_ += now - lost_at_;
    is_open_ = true;
    has_answers_ = false;
    unexpired_from_ = 0;
}

/// Queues a message to be sent again, behind those that were sent before it.
void publish_window::wait_again(ticket which) {
    auto& each = messages_[which];
    each.where = place::waiting;
    each.was_returned = false;
    waiting_bytes_ += each.is.size;
    append(waiting_, which);
}

/// The sequence number of the rejected message. One that was given up cannot be compared with the
/// broker's text.
std::optional<std::uint64_t>
publish_window::find_culprit(const std::function<bool(ticket)>& is_named) const {
    for (const auto* each = sent_.front();
         each != nullptr && messages_[each->value].where == place::sent;
         each = sent_.at_or_above(each->tag + 1))
        if (sent_.size() == 1 || is_named(each->value))
            return each->tag;
    return std::nullopt;
}

void publish_window::on_lost(const close_reason& why, bool is_connection_lost, time_point now,
                             const std::function<bool(ticket)>& is_named) {
    assert(is_open_);
    is_open_ = false;
    lost_at_ = now;
    using blamed = detail::loss_verdict::blamed;
    const auto loss = detail::judge_loss(why, is_connection_lost);
    const bool is_rejected = loss.whom == blamed::rejected;
    const bool goes_again = loss.whom != blamed::unclear && !sends_once();
    const std::uint32_t counted = !is_rejected && (loss.names_publish || !has_answers_) ? 1 : 0;
    probe_ = 0;
    was_size_refused_ = loss.whom == blamed::too_large;
    if (was_size_refused_)
        safe_size_ = loss.size_max;
    else if (is_connection_lost) // the next node may have another limit
        safe_size_ = std::min(safe_size_, safe_size_min);
    const auto is_blamed = [&](ticket which) {
        const auto& what = messages_[which].is;
        return loss.blames(what.size, what.is_immediate) ||
               (is_rejected && is_named && is_named(which));
    };
    const auto finish_blamed = [&](ticket which) {
        const bool is_in_doubt = is_rejected && messages_[which].may_have_arrived;
        finish(which, is_in_doubt ? outcome::unknown : outcome::refused);
    };

    const auto culprit = is_rejected ? find_culprit(is_blamed) : std::nullopt;
    bool is_discarded = false; // by the broker, as all is from the blamed message on
    auto unsent = std::exchange(waiting_, {});
    sent_bytes_ = 0;
    while (const auto* first = sent_.front()) {
        const auto which = first->value;
        const auto sequence = first->tag;
        sent_.close(sequence);
        auto& each = messages_[which];
        is_discarded = is_discarded || loss.blames(each.is.size, each.is.is_immediate);
        if (!leave(which))
            continue;
        each.losses += counted;
        each.arrivals -= is_discarded ? 1 : 0;
        if (culprit)
            each.apart = sequence < *culprit ? isolation::accepted : isolation::none;
        else if (is_rejected)
            each.apart = isolation::alone;
        each.may_have_arrived |= !is_rejected && !is_discarded;
        if (sequence == culprit || is_blamed(which))
            finish_blamed(which);
        else if (goes_again && each.losses <= options_.republish_max)
            wait_again(which);
        else
            finish(which, outcome::unknown);
    }
    while (unsent.count != 0) {
        const auto which = unsent.first;
        remove(unsent, which);
        if (culprit)
            messages_[which].apart = isolation::none;
        if (is_blamed(which)) {
            waiting_bytes_ -= messages_[which].is.size;
            messages_[which].where = place::nowhere;
            finish_blamed(which);
        } else {
            append(waiting_, which);
        }
    }
}

// --- time

time_point publish_window::deadline_of(ticket entry) const {
    return saturating_add(messages_[entry].added_at, options_.confirm_timeout);
}

void publish_window::on_deadline(time_point now) {
    if (stands_still())
        return;
    const auto own = own_time(now);
    while (const auto* next = sent_.at_or_above(unexpired_from_)) {
        const auto which = next->value;
        if (deadline_of(which) > own)
            break;
        unexpired_from_ = next->tag + 1;
        if (next->tag == probe_)
            probe_ = 0;
        if (messages_[which].where == place::sent)
            cancel(which);
    }
    while (waiting_.count != 0 && deadline_of(waiting_.first) <= own)
        cancel(waiting_.first);
    if (probe_deadline() <= own) { // larger sizes than these are still probed
        if (probe_ != 0)
            accept_probe();
        for (auto each = waiting_.first; each != none; each = messages_[each].next)
            safe_size_ = std::max(safe_size_, messages_[each].is.size);
    }
}

/// The first of each kind is enough: deadlines ascend, since every message has the same timeout.
time_point publish_window::deadline() const {
    if (stands_still())
        return never;
    const auto* next = sent_.at_or_above(unexpired_from_);
    auto first = next == nullptr ? never : deadline_of(next->value);
    if (waiting_.count != 0)
        first = std::min(first, deadline_of(waiting_.first));
    first = std::min(first, probe_deadline());
    return saturating_add(first, paused_);
}

} // namespace taskwire::proto
