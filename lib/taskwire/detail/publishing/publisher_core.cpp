#include <taskwire/detail/publishing/publisher_core.hpp>

#include <algorithm>
#include <string>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/publishing/confirm_watch.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

using kind = publish_outcome::kind;

publish_outcome refused(std::error_code why) {
    return publish_outcome{kind::refused, why, why.message()};
}

/// The broker's text gives the size of the first oversized message, but all oversized messages fail
/// with that text. This function inserts the size of `message` instead.
std::string with_own_size(std::string text, const outgoing* message) {
    constexpr std::string_view label = "message size ";
    if (auto at = text.find(label); at != std::string::npos && message != nullptr) {
        at += label.size();
        text.replace(at, text.find(' ', at) - at, std::to_string(message->body().size()));
    }
    return text;
}

/// For a program that has not read the outcome. `message` is null if the publisher kept no copy.
std::string explain(const publish_outcome& failed, const outgoing* message) {
    auto text = to_string(failed);
    if (message != nullptr) {
        const auto method = message->head().method();
        text.append(", for the exchange '").append(method.exchange);
        text.append("' with the key '").append(method.routing_key).append("'");
    }
    if (failed.status() == kind::returned)
        text += "; declare or bind a queue, or set .mandatory = false";
    return text;
}

std::uint64_t& counter_of(kind what, counters& all) {
    switch (what) {
    case kind::confirmed:
        break;
    case kind::returned:
        return all.returned;
    case kind::nacked:
        return all.nacked;
    case kind::unknown:
        return all.unknown;
    case kind::refused:
        return all.refused;
    }
    return all.confirmed;
}

} // namespace

bool publisher_core::is_writable() const {
    return channel_ && channel_->is_writable(unsent_bytes_max_);
}

/// For a message that never enters the window.
void publisher_core::refuse(outcome_callback& done, publish_outcome why) {
    ++queue_->records().counted.refused;
    watch_reading(why);
    done(std::move(why));
}

void publisher_core::watch_reading(publish_outcome& failed) {
    if (options().report_unread_failures)
        failed.details_->notice =
            queue_->records().unread.watch(*queue_, weak_from_this(), failed.code(),
                                           explain(failed, failed.details_->message.get()));
}

TASKWIRE_INLINE publisher_core::entry& publisher_core::enter(proto::ticket ticket,
                                                             operation_id operation) {
    if (ticket >= entries_.size())
        entries_.resize(ticket + std::size_t{1});
    auto& added = entries_[ticket];
    if (operation != 0) {
        cancellable_.emplace(operation, ticket);
        added.operation = operation;
    }
    if (may_flush_new_ && flushes_new()) [[unlikely]]
        add_to_flush(added);
    return added;
}

TASKWIRE_INLINE void publisher_core::send_once(const proto::message_head& head, bool is_immediate,
                                               const offered_body& body, operation_id operation,
                                               outcome_callback&& done) {
    const auto size = body.size();
    const auto sent = channel_->owner().publish(channel_->id(), head, body);
    if (sent.error)
        return refuse(done, refused(sent.error));
    const auto ticket = window_.add_sent({size, is_immediate}, sent.sequence, coarse_now());
    enter(ticket, operation).done = std::move(done);
    if (!timer_armed_ || window_.is_probing())
        arm_timer();
    if (watch_)
        report_sent(sent.sequence);
}

void publisher_core::report_sent(std::uint64_t sequence) {
    watch_->on_published(channel_->owner(), channel_->id(), sequence, expected_within_);
}

void publisher_core::publish(const spec::basic::publish& method,
                             const spec::basic::properties& properties, const offered_body& body,
                             operation_id operation, outcome_callback&& done) {
    const auto head = published_head(method, properties);
    if (sends_once() && admits(body.size()) && !has_invalid_expiration(properties))
        return send_once(head, method.immediate, body, operation, std::move(done));
    auto kept = spares_.take();
    kept->assign(method, properties, body, queue_->records().bodies);
    keep_and_send(std::move(kept), head, operation, std::move(done));
}

void publisher_core::publish(outgoing message, operation_id operation, outcome_callback done) {
    if (message.fault() == errc{} && sends_once() && admits(message.body().size()))
        return send_once(message.head(), message.is_immediate(), message.offer_body(), operation,
                         std::move(done));
    auto kept = spares_.take();
    *kept = std::move(message);
    const auto head = kept->head();
    keep_and_send(std::move(kept), head, operation, std::move(done));
}

/// `head` is the head of `message`. The caller passes it because it may still have the original
/// structs, which saves decoding them again.
void publisher_core::keep_and_send(std::unique_ptr<outgoing> message,
                                   const proto::message_head& head, operation_id operation,
                                   outcome_callback&& done) {
    if (message->fault() != errc{}) {
        const std::error_code fault = message->fault();
        return refuse(done, publish_outcome{kind::refused, fault,
                                            fault.message() + ": " + message->fault_text()});
    }
    if (ended_)
        return refuse(done, publish_outcome{kind::refused, ended_.code, describe(ended_)});
    const auto size = message->body().size();
    const bool leaves_at_once = admits(size);
    if (!leaves_at_once && !window_.may_wait(size))
        return refuse(done, refused(errc::window_full));
    const auto ticket = window_.add({size, message->is_immediate()}, coarse_now());
    auto& added = enter(ticket, operation);
    added.message = std::move(message);
    added.done = std::move(done);
    if (leaves_at_once)
        send(ticket, head);
    arm_timer();
}

/// Sends the first waiting message, and keeps it if it may have to be sent again.
void publisher_core::send(proto::ticket ticket, const proto::message_head& head) {
    proto::publish_result sent;
    try {
        sent =
            channel_->owner().publish(channel_->id(), head, entries_[ticket].message->offer_body());
        if (!sent.error)
            window_.sent(ticket, sent.sequence);
    } catch (...) { // reported to the caller, or to the thread of the strand
        window_.forget(ticket);
        if (std::exchange(entries_[ticket], {}).is_flushed)
            flush_.on_outcome(/*is_answer=*/false);
        throw;
    }
    if (sent.error) {
        window_.forget(ticket);
        return complete(ticket, refused(sent.error));
    }
    if (sends_once())
        spares_.give_back(std::move(entries_[ticket].message));
    if (watch_)
        report_sent(sent.sequence);
}

void publisher_core::send_waiting() {
    for (auto next = window_.next_to_send(); next && is_writable(); next = window_.next_to_send())
        send(*next, entries_[*next].message->head());
    if (window_.is_probing())
        arm_timer();
    wake();
    close_if_drained();
}

/// After `request_stop`, a publisher without unconfirmed messages is ready even if it cannot send.
/// The next message then waits in the window, where the flush timeout limits the wait.
bool publisher_core::is_ready() const {
    return admits(0) ||
           (flush_.is_stopping() && !is_flushed_by_owner_ && window_.awaited_count() == 0);
}

/// Completes `ready` when there is room, `drain` when every message has its outcome, and `close`
/// when there will be no further one.
void publisher_core::wake() {
    if (!ready_waiters_.empty() && (ended_ || is_ready()))
        ready_waiters_.complete_all(ended_);
    if (!drain_waiters_.empty() && window_.awaited_count() == 0)
        drain_waiters_.complete_all({});
    if (ended_ && is_drained_to_close())
        close_waiters_.complete_all({});
}

void publisher_core::ready(operation_id operation, close_callback done) {
    if (ended_)
        return done(ended_);
    if (is_ready())
        return done({});
    ready_waiters_.add(operation, std::move(done));
}

void publisher_core::drain(operation_id operation, close_callback done) {
    if (window_.awaited_count() == 0)
        return done({});
    drain_waiters_.add(operation, std::move(done));
}

void publisher_core::cancel(operation_id operation) {
    if (const auto found = cancellable_.find(operation); found != cancellable_.end()) {
        window_.cancel(found->second);
        tell_outcomes(make_error_code(asio::error::operation_aborted), "no longer waited for",
                      "cancelled before it was sent");
        return send_waiting();
    }
    if (!ready_waiters_.cancel(operation) && !drain_waiters_.cancel(operation) &&
        !cancel_close(operation) && channel_)
        channel_->cancel(operation);
}

void publisher_core::stop_probing() {
    window_.stop_probing();
    if (window_.next_to_send())
        send_waiting();
    else
        wake();
}

void publisher_core::abandon() {
    ended_ = {errc::channel_closed};
    keeper_ = {};
    const auto entries = std::exchange(entries_, {});
    const auto count =
        std::ranges::count_if(entries, [](const entry& each) { return bool{each.done}; });
    if (count != 0 && options().report_unread_failures)
        print_to_stderr(describe(flush_failure(static_cast<std::size_t>(count),
                                               "or more; the io_context was destroyed")));
    ready_waiters_.abandon();
    drain_waiters_.abandon();
    close_waiters_.abandon();
    flush_.abandon();
}

void publisher_core::on_returned(const proto::event::returned& returned) {
    if (const auto ticket = window_.on_returned(returned.sequence))
        entries_[*ticket].returned = std::make_unique<publish_outcome>(
            kind::returned, static_cast<reply_code>(returned.method.reply_code),
            std::string{returned.method.reply_text});
}

void publisher_core::on_settled(const proto::event::settled& settled) {
    if (watch_)
        watch_->on_settled(settled);
    flush_.on_answer();
    window_.on_settled(settled.first, settled.last, settled.nacked);
    tell_outcomes();
    send_waiting();
}

/// Completes the messages that have an outcome. Those without an answer from the broker fail with
/// `code`, and with the text `if_sent` or `if_not`. `is_blamed` means that the refused messages are
/// themselves the cause of the refusal.
void publisher_core::tell_outcomes(std::error_code code, std::string_view if_sent,
                                   std::string_view if_not, bool is_blamed) {
    const auto outcome_of = [&](const proto::publish_window::ended& message) {
        switch (message.what) {
        case kind::confirmed:
            break;
        case kind::returned:
            return std::move(*entries_[message.which].returned);
        case kind::nacked:
            return publish_outcome{kind::nacked, errc::nacked, "the broker refused it"};
        case kind::unknown:
            return publish_outcome{kind::unknown, code, std::string{if_sent}};
        case kind::refused:
            const auto* const kept = is_blamed ? entries_[message.which].message.get() : nullptr;
            publish_outcome result{kind::refused, code, with_own_size(std::string{if_not}, kept)};
            result.details_->is_blamed = is_blamed;
            return result;
        }
        return publish_outcome{kind::confirmed};
    };
    while (const auto ended = window_.poll())
        complete(ended->which, outcome_of(*ended));
}

TASKWIRE_INLINE void publisher_core::complete(proto::ticket ticket, publish_outcome outcome) {
    const auto status = outcome.status();
    ++counter_of(status, queue_->records().counted);
    auto& ended = entries_[ticket];
    if (ended.operation != 0)
        cancellable_.erase(std::exchange(ended.operation, 0));
    if (ended.message && window_.may_be_duplicated(ticket) && status != kind::refused)
        [[unlikely]] {
        outcome.may_be_duplicated_ = true;
        ++queue_->records().counted.repeated;
    }
    if (status != kind::confirmed) [[unlikely]] {
        ended.returned = nullptr;
        if (ended.message)
            outcome.keep(std::move(ended.message), queue_->records().bodies);
        watch_reading(outcome);
    } else if (ended.message) {
        spares_.give_back(std::move(ended.message));
    }
    if (ended.done) { // else there was no memory for the callback
        ended.done.call_in_place(std::move(outcome));
        ended.done.reset();
    }
    if (std::exchange(ended.is_flushed, false)) [[unlikely]]
        flush_.on_outcome(proto::is_answer(status));
}

void publisher_core::on_writable() {
    send_waiting();
    leave_silent_channel();
}

void publisher_core::end(failure why) {
    if (ended_)
        return;
    ended_ = std::move(why);
    why_ended_.set(ended_);
    timer_.cancel();
    again_.cancel();
    window_.end();
    const auto text = describe(ended_);
    tell_outcomes(ended_.code, text, text);
    wake();
    if (const auto told = std::exchange(keeper_, {}); told.on_ended)
        told.on_ended();
}

/// One timer for all messages.
void publisher_core::arm_timer() {
    if ((timer_armed_ && !window_.is_probing()) ||
        ended_) // only a size probe can make the deadline earlier
        return;
    const auto next = window_.deadline();
    if (next == never || (timer_armed_ && timer_.expiry() <= next))
        return;
    timer_armed_ = true;
    timer_.expires_at(next);
    timer_.async_wait([weak = weak_from_this()](std::error_code fault) {
        const auto self = weak.lock();
        if (!self || fault || self->ended_)
            return;
        self->timer_armed_ = false;
        self->expire();
        self->arm_timer();
    });
}

void publisher_core::expire() {
    spares_.clear();
    window_.on_deadline(std::chrono::steady_clock::now());
    if (channel_ && channel_->owner().machine().blocked())
        tell_outcomes(errc::request_timed_out, "no confirm in time, during a resource alarm",
                      "the broker's resource alarm did not end in time");
    else
        tell_outcomes(errc::request_timed_out, "no confirm in time",
                      channel_ ? "no room in the window in time"
                               : "no connection to the broker in time");
    send_waiting();
    leave_silent_channel();
}

asio::awaitable<void> wait_ready(std::shared_ptr<publisher_core> core) {
    auto& queue = core->queue();
    if (queue.on_strand() && core->admits(0) && queue.may_go_on())
        co_return;
    co_await initiate<>(core, asio::use_awaitable,
                        [](publisher_core& self, operation_id operation, auto done) {
                            self.ready(operation, std::move(done));
                        });
}

} // namespace taskwire::detail
