#include <simulation/producer.hpp>

#include <algorithm>
#include <charconv>
#include <utility>

#include <simulation/client.hpp>
#include <taskwire/proto/rejection.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;

producer::producer(client& owner, const scenario& options, dice& roll, task_book& book)
    : owner_(&owner), options_(&options), roll_(&roll), book_(&book), window_(options.publishing) {
    for (std::uint32_t task = 1; task < book.tasks.size(); ++task) {
        book.tasks[task].body_size =
            static_cast<std::uint32_t>(roll.below(options.body_size_max + 1));
        tasks_.push_back(task);
    }
}

time_point producer::due() const {
    if (channel_.number == 0)
        return open_at_;
    return std::min(cancel_at_, tasks_.empty() ? never : publish_at_);
}

void producer::step(time_point now) {
    if (channel_.number == 0 && open_at_ <= now) {
        open_at_ = never;
        if (id_ == 0)
            id_ = owner_->restoration().add_publisher();
        else
            owner_->restoration().on_unbound(id_);
    }
    if (cancel_at_ <= now)
        cancel(now);
    while (!tasks_.empty() && publish_at_ <= now)
        hand_over(now);
}

void producer::start(proto::channel_id channel, time_point now) {
    channel_ = channel;
    is_selected_ = true;
    selected_at_ = now;
    last_sent_ = last_sequence_ = first_bad_ = 0;
    has_answers_ = false;
    window_.on_opened(now);
    send_waiting();
}

void producer::on_ended(time_point now) {
    id_ = 0;
    open_at_ = now + 200ms;
}

/// The restoration gives it a channel of the next connection.
void producer::on_connection_lost() {
    if (id_ != 0)
        open_at_ = never;
}

bool producer::may_publish() const {
    return is_selected_ && !is_refused_ && !owner_->is_paused(channel_);
}

/// Publishes the next task, or lets it wait in the window, or has it refused.
void producer::hand_over(time_point now) {
    const auto task = tasks_.pop_front();
    publish_at_ = now + options_->publish_pause;
    const bool slips = roll_->chance(options_->immediate); // a fault, and they end
    const proto::publish_window::traits what{book_->tasks[task].body_size,
                                             slips && now < options_->faults_end};
    const flight added{.task = task,
                       .immediate = what.is_immediate,
                       .flaw = draw_defect(now),
                       .open_before = open_for(now),
                       .added_at = now};
    if (window_.admits(what.size) && may_publish()) {
        if (const auto sequence = publish(added); sequence != 0)
            return enter(window_.add_sent(what, sequence, now), added, sequence);
    }
    if (!window_.may_wait(what.size))
        return try_later(task, now);
    enter(window_.add(what, now), added, 0);
}

producer::defect producer::draw_defect(time_point now) {
    if (now >= options_->faults_end || !roll_->chance(options_->bad_message))
        return defect::none;
    return roll_->chance(50) ? defect::exchange : defect::property;
}

void producer::enter(proto::ticket which, flight added, std::uint64_t sequence) {
    if (which >= flights_.size())
        flights_.resize(which + std::size_t{1});
    check(flights_[which].task == 0, "a ticket is used again only when its message has ended");
    added.number = ++handed_over_;
    flights_[which] = added;
    if (sequence != 0)
        note_sent(flights_[which], sequence);
    if (cancel_at_ == never && roll_->chance(options_->cancel))
        cancel_at_ = added.added_at + roll_->between(duration{0}, 500ms);
}

void producer::send_waiting() {
    while (may_publish()) {
        const auto next = window_.next_to_send();
        if (!next)
            return;
        auto& each = flights_[*next];
        const auto sequence = publish(each);
        if (sequence == 0)
            return;
        window_.sent(*next, sequence);
        note_sent(each, sequence);
    }
}

spec::basic::publish producer::method_of(const flight& message) {
    return {.exchange = message.flaw == defect::exchange ? "absent" : "in",
            .routing_key = "jobs",
            .mandatory = true,
            .immediate = message.immediate};
}

/// Returns its sequence number; 0: the channel is closing.
std::uint64_t producer::publish(const flight& message) {
    const auto task = message.task;
    auto& known = book_->tasks[task];
    char id[12];
    const auto* id_end = std::to_chars(id, id + sizeof id, task).ptr;
    spec::basic::properties properties{
        .delivery_mode = std::uint8_t{2},
        .message_id = std::string_view{id, static_cast<std::size_t>(id_end - id)}};
    if (message.flaw == defect::property)
        properties.expiration = "-1";
    const auto result = owner_->machine().publish(channel_, method_of(message), properties,
                                                  body_of(task, known.body_size));
    if (result.error) {
        check(result.error == errc::channel_closed && !owner_->machine().is_open(channel_),
              "a publish is refused only when its channel is on its way out");
        is_refused_ = true;
        return 0;
    }
    check(result.sequence > std::exchange(last_sequence_, result.sequence),
          "sequence numbers ascend");
    ++known.published;
    return result.sequence;
}

void producer::note_sent(flight& which, std::uint64_t sequence) {
    check(which.number > std::exchange(last_sent_, which.number),
          "messages leave in the order in which they came, also when they go out again");
    check(which.sent == 0 || !window_.sends_once(), "a message goes out again only when asked");
    check(which.losses <= options_->publishing.republish_max,
          "what may cost its connection goes out again a few times only");
    which.sequence = sequence;
    if (which.flaw != defect::none && first_bad_ == 0)
        first_bad_ = sequence;
    ++which.sent;
    check(window_.unconfirmed_count() <= options_->publishing.unconfirmed_count_max,
          "the window bounds what is unconfirmed");
}

/// Cancels one message: the user no longer waits for it.
void producer::cancel(time_point now) {
    cancel_at_ = never;
    const auto first = roll_->below(flights_.size());
    for (std::size_t i = 0; i < flights_.size(); ++i) {
        const auto which = (first + i) % flights_.size();
        if (flights_[which].task == 0)
            continue;
        window_.cancel(static_cast<proto::ticket>(which));
        take_outcomes(cause::wish, now);
        return send_waiting();
    }
}

void producer::on_deadline(time_point now) {
    window_.on_deadline(now);
    take_outcomes(cause::time, now);
    check(window_.deadline() > now, "what was not confirmed in time has ended");
    send_waiting();
    leave_silent_channel(now);
}

/// Another channel may confirm.
void producer::leave_silent_channel(time_point now) {
    if (is_selected_ && window_.is_overdue())
        owner_->machine().close_channel(channel_, now);
}

void producer::try_later(std::uint32_t task, time_point now) {
    tasks_.push_back(task);
    publish_at_ = std::max(publish_at_, now + 100ms);
}

void producer::on_settled(const proto::event::settled& settled, time_point now) {
    check(settled.channel == channel_, "a confirm is for the present channel");
    check(settled.first <= settled.last, "a range of confirms is not empty");
    for (auto& each : flights_)
        if (each.sequence >= settled.first && each.sequence <= settled.last)
            each.settled = true;
    has_answers_ = true;
    window_.on_settled(settled.first, settled.last, settled.nacked);
    take_outcomes(cause::answer, now);
    check(std::none_of(flights_.begin(), flights_.end(),
                       [](const flight& each) { return each.task != 0 && each.settled; }),
          "what is settled has ended");
    send_waiting();
    leave_silent_channel(now);
}

void producer::on_returned(const proto::event::returned& returned) {
    const auto id = returned.message->properties.message_id.value_or("");
    const auto task = task_of(id);
    check(task != 0 && returned.sequence != 0, "a return finds its publish");
    check(is_body_of(returned.message->body, task, book_->tasks[task].body_size),
          "a returned body is intact");
    const auto which = window_.on_returned(returned.sequence);
    if (!which)
        return; // nobody waits for it any more
    check(flights_[*which].sequence == returned.sequence && flights_[*which].task == task,
          "a return is about the publish that it names");
    flights_[*which].returned = true;
}

void producer::take_outcomes(cause why, time_point now) {
    while (const auto ended = window_.poll()) {
        const auto each = std::exchange(flights_[ended->which], {});
        check(each.task != 0, "a message ends once");
        judge_outcome(each, ended->what, why, now);
        if (ended->what == proto::outcome::confirmed)
            confirm(each.task);
        else
            try_later(each.task, now);
        if (ended->what == proto::outcome::refused && why == cause::loss && !each.immediate &&
            !is_rejection())
            book_->tasks[each.task].body_size = options_->message_size_max;
    }
}

void producer::judge_outcome(const flight& ended, proto::outcome what, cause why,
                             time_point now) const {
    const auto confirm_timeout = options_->publishing.confirm_timeout;
    switch (what) {
    case proto::outcome::confirmed:
        return check(ended.settled && !ended.returned, "what is confirmed was not returned");
    case proto::outcome::returned:
        return check(ended.settled && ended.returned, "a return counts on its own channel");
    case proto::outcome::nacked:
        return check(ended.settled, "only the broker refuses to store a message");
    case proto::outcome::unknown:
        check(ended.sent != 0, "what was never sent is refused");
        break;
    case proto::outcome::refused:
        check(ended.sent == 0 || why == cause::loss, "what was sent is unknown");
        break;
    }
    if (why == cause::loss)
        return judge_loss(ended, what);
    check(why != cause::answer, "the broker's answer is told as it is");
    if (why != cause::time)
        return;
    const auto waited =
        window_.sends_once() ? now - ended.added_at : open_for(now) - ended.open_before;
    check(waited == confirm_timeout, "the time to be confirmed is kept, outages not counted");
}

bool producer::is_rejection() const {
    return loss_.method == spec::basic::publish::id &&
           (loss_.code == reply_code::not_found || loss_.text == "invalid expiration");
}

bool producer::is_blamed(const flight& which) const {
    if (loss_.method != spec::basic::publish::id)
        return false;
    if (is_rejection())
        return loss_.text.contains("'absent'") && which.flaw == defect::exchange;
    return loss_.code == reply_code::not_implemented
               ? which.immediate
               : loss_.code == reply_code::precondition_failed &&
                     book_->tasks[which.task].body_size > options_->message_size_max;
}

/// A message ends with its channel only when there is a reason.
void producer::judge_loss(const flight& ended, proto::outcome what) const {
    if (is_rejection())
        return judge_rejection(ended, what);
    check((what == proto::outcome::refused) == is_blamed(ended),
          "what the broker blames is refused, and nothing else");
    check(what == proto::outcome::refused || window_.sends_once() || !connection_lost_ ||
              loss_.code == reply_code::internal_error ||
              ended.losses > options_->publishing.republish_max,
          "an outage ends no message that may go out again");
}

/// Any message is bad while the exchange "in" is missing.
void producer::judge_rejection(const flight& ended, proto::outcome what) const {
    const bool is_bad = ended.flaw != defect::none || loss_.text.contains("'in'");
    if (window_.sends_once())
        return check(is_bad || what == proto::outcome::unknown, "no good message is refused");
    owner_->host().rules.check(rule::bad_message_fails_alone, is_bad);
    check(what == proto::outcome::refused || ended.was_lost,
          "a bad message is refused, unless another loss has left it in doubt");
}

void producer::confirm(std::uint32_t task) {
    check(owner_->host().has_on_disk(task), "what is confirmed is in the broker's log");
    auto& known = book_->tasks[task];
    check(!known.confirmed, "a confirmed task is not published again");
    known.confirmed = true;
    ++book_->confirmed;
}

duration producer::open_for(time_point now) const {
    return open_before_ + (is_selected_ ? now - selected_at_ : duration{0});
}

/// The broker may have the messages in flight, or not: they are published again, under the same
/// ids.
void producer::on_channel_closed(const proto::close_reason& why, time_point now) {
    if (is_selected_) {
        open_before_ = open_for(now);
        is_selected_ = false;
        loss_ = why;
        const auto state = owner_->machine().state();
        connection_lost_ =
            state == proto::connection_state::closing || state == proto::connection_state::closed;
        const bool may_be_ours =
            !is_rejection() && (why.method == spec::basic::publish::id || !has_answers_);
        for (auto& each : flights_) {
            each.losses += each.sequence != 0 && may_be_ours ? 1 : 0;
            if (each.sequence != 0 && each.sequence < first_bad_ && is_rejection())
                check(++each.dropped_confirms == 1, "bad messages duplicate another one only once");
            each.was_lost |= each.sequence != 0 && !is_rejection();
            each.sequence = 0;
            each.returned = false;
        }
        const proto::rejected_names names{why};
        window_.on_lost(why, connection_lost_, now, [&](proto::ticket which) {
            return names.match({method_of(flights_[which]), spec::basic::properties{}});
        });
        take_outcomes(cause::loss, now);
        check(std::none_of(flights_.begin(), flights_.end(),
                           [&](const flight& each) { return each.task != 0 && is_blamed(each); }),
              "what the broker blames does not go out again");
    }
    channel_ = {};
    is_refused_ = false;
    open_at_ = now + 10ms;
}

void producer::judge() const {
    if (is_selected_ && owner_->machine().is_open(channel_))
        check(owner_->machine().unconfirmed_count(channel_) == window_.unconfirmed_count(),
              "the ledger knows what is unconfirmed");
}

} // namespace taskwire::simulation
