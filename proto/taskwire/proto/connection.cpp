#include <taskwire/proto/connection.hpp>

#include <algorithm>
#include <cassert>
#include <new>
#include <utility>

#include <taskwire/proto/whole_delivery.hpp>

namespace taskwire::proto {

namespace {

/// First octet of the alert that a client without TLS gets. Source: RFC 8446, 5.1.
constexpr char tls_alert = 21;
/// The start of every AMQP version's protocol header.
constexpr std::string_view foreign_header_start = protocol_header.substr(0, 4);
constexpr std::string_view http_start = "HTTP/";

std::string words_of(std::error_code what) try {
    return what.message();
} catch (const std::bad_alloc&) { // there is no memory for them
    return {};
}

} // namespace

connection::connection(connection_options options, time_point now)
    : options_(std::move(options)),
      deadlines_(now),
      input_(std::max(options_.input_buffer_size, std::size_t{16})),
      unread_replies_(options_.unsent_replies_max),
      unread_settlements_(options_.unsent_settlements_max),
      channels_(options_.epoch_first) {
    deadlines_.begin_phase(saturating_cast(options_.handshake_timeout));
    root_.state = channel_state::open;
    const auto header = protocol_header;
    std::copy(header.begin(), header.end(), output_.prepare(header.size()));
    output_.commit(header.size());
}

void connection::sent(std::size_t size, time_point now) {
    deadlines_.sent(now);
    output_.sent(size);
    if (output_.empty()) {
        unread_replies_.all_sent();
        unread_settlements_.all_sent();
        for (const channel_id each : active_channels_)
            if (auto* found = channels_.find(each)) {
                found->active_at = now;
                found->acknowledged_at = std::min(found->acknowledged_at, now);
            }
        active_channels_.clear();
    } else {
        unread_replies_.sent(size);
        unread_settlements_.sent(size);
    }
}

/// Drops the output first: that needs no memory, and the loss may be for lack of it.
void connection::on_lost(std::error_code why) {
    output_.abandon();
    if (state_ == connection_state::closed)
        return;
    if (why.category() == taskwire_category() && state_ != connection_state::closing)
        die({why, {}, false, {}}); // the transport knows better
    else if (const auto doubt = doubt_about_login();
             !doubt.empty() || (state_ == connection_state::tune && !server_.announces_refusal))
        die({errc::login_refused,
             "the server dropped the connection after the login" + doubt,
             true,
             {}});
    else if (state_ == connection_state::closing)
        die(std::exchange(reason_, {}));
    else
        die({errc::connection_lost, words_of(why), false, {}});
}

const any_event* connection::poll() {
    event_ = std::monostate{};
    channels_.forget_removed();
    if (reported_message_ != nullptr) {
        reported_message_->incoming.end();
        reported_message_ = nullptr;
    }
    // Confirms come first: after the end of their channel the outcome would be unknown.
    [[maybe_unused]] const bool was_last = closed_reported_;
    if (next_settled() || next_notice() || next_frame()) {
        assert(!was_last || std::holds_alternative<event::failed>(event_));
        return &event_;
    }
    return nullptr;
}

/// Reports what needs no bytes from the peer: failures, closed channels, the connection's end.
bool connection::report_notice() {
    if (!failures_.empty()) {
        reported_failure_ = failures_.pop_front();
        reported_failure_.what.text = reported_failure_.text;
        event_ = reported_failure_.what;
        return true;
    }
    if (next_dying())
        return true;
    if (state_ == connection_state::closed && !closed_reported_) {
        assert(root_.requests.empty() && dying_.empty());
        closed_reported_ = true;
        event_ = event::closed{&reason_};
        return true;
    }
    return false;
}

bool connection::next_dying() {
    if (state_ == connection_state::closed && !root_.requests.empty()) {
        const auto code = reason_.code ? reason_.code : errc::connection_closed;
        event_ = event::failed{root_.id, root_.requests.pop_front().id, code};
        return true;
    }
    while (!dying_.empty()) {
        auto* which = channels_.find(dying_.front());
        if (which != nullptr && !which->requests.empty()) {
            const auto code = which->reason.code ? which->reason.code : errc::channel_closed;
            const auto request = which->requests.pop_front().id;
            event_ = event::failed{which->id, request, code, {}, request == cause_};
            return true;
        }
        dying_.pop_front();
        if (which == nullptr)
            continue;
        const bool was_reported = std::exchange(which->reported, true);
        if (!was_reported)
            event_ = event::channel_closed{which->id, &which->reason};
        if (which->state == channel_state::dying)
            remove(*which);
        if (!was_reported)
            return true;
    }
    return false;
}

/// Reports the next range that a confirm with `multiple` covers.
bool connection::report_settled() {
    if (auto* where = channels_.find(settling_.channel); where != nullptr)
        if (const auto run = where->unconfirmed.settle_up_to(settling_.up_to)) {
            event_ = event::settled{where->id, run->first, run->last, settling_.nacked};
            return true;
        }
    settling_.active = false;
    return false;
}

bool connection::next_frame() {
    while (state_ != connection_state::closed) {
        if (bulk_.active()) {
            if (!continue_bulk())
                return false;
            if (!std::holds_alternative<std::monostate>(event_) || next_notice())
                return true;
            continue;
        }
        if (input_.unread().empty() && assembling_ == nullptr)
            return false; // most reads end with a frame
        if (next_whole_delivery())
            return true;
        const auto scan = scan_frame(input_.unread(), terms_.received);
        if (scan.fault != errc{}) {
            if (foreign_greeting_begins())
                return false;
            out_of_step(scan);
        } else if (!scan.complete) {
            if (assembling_ != nullptr)
                std::exchange(assembling_, nullptr)->incoming.spill();
            if (!begin_bulk())
                return false;
        } else {
            input_.consume(scan.size);
            on_frame(scan.found);
        }
        if (!std::holds_alternative<std::monostate>(event_) || next_settled() || next_notice())
            return true;
    }
    return false;
}

/// A channel that has begun a message, or is not open, takes none the short way.
bool connection::next_whole_delivery() {
    const auto unread = input_.unread();
    if (state_ != connection_state::open || unread.size() < frame_head_size)
        return false;
    auto* where = channels_.at(wire::load<std::uint16_t>(unread.data() + 1));
    if (where == nullptr || where->state != channel_state::open || where->incoming.active())
        return false;
    spec::basic::deliver method;
    const auto size =
        read_whole_delivery(unread, terms_.received, options_, method, whole_message_);
    if (size == 0)
        return false;
    input_.consume(size);
    where->note_delivery(method, deadlines_.now());
    event_ = event::delivery{where->id, method, &whole_message_};
    return true;
}

/// A server of another AMQP version answers with its protocol header, a web server with "HTTP/".
/// True while only a part of that has come.
bool connection::foreign_greeting_begins() const {
    const auto unread = input_.unread();
    const auto begins = [&](std::string_view start, std::size_t size) {
        return unread.size() < size && start.starts_with(unread.substr(0, start.size()));
    };
    return state_ == connection_state::start &&
           (begins(foreign_header_start, protocol_header.size()) ||
            begins(http_start, http_start.size()));
}

/// The stream cannot be parsed any more: sends the reason where that is allowed, then drops it.
void connection::out_of_step(const frame_scan& scan) {
    const auto unread = input_.unread();
    if (state_ == connection_state::start && unread.starts_with(protocol_header))
        return hang_up({errc::version_mismatch, "it only echoes what it receives", true, {}});
    if (state_ == connection_state::start && unread.starts_with(http_start))
        return hang_up({errc::version_mismatch, "it speaks HTTP", true, {}});
    if (state_ == connection_state::start && unread.starts_with(foreign_header_start)) {
        const auto octet = [&](std::size_t at) {
            return std::to_string(static_cast<unsigned char>(unread[at]));
        };
        return hang_up({errc::version_mismatch,
                        "the server wants AMQP " + octet(5) + "-" + octet(6) + "-" + octet(7),
                        true,
                        {}});
    }
    if (state_ == connection_state::start && unread.front() == tls_alert)
        return hang_up({errc::tls_required, "it answers with a TLS alert", true, {}});
    close_reason why{scan.fault, make_error_code(scan.fault).message(), false, {}};
    const bool is_open = state_ == connection_state::open;
    if (scan.fault != errc::frame_too_large || (!is_open && state_ != connection_state::closing))
        return hang_up(std::move(why));
    if (is_open || !flushing_.empty()) // else connection.close is already queued or sent
        close_with_error(reply_code::frame_error, "a frame exceeds the negotiated size", {}, why);
    die(std::move(why));
}

time_point connection::deadline() const {
    auto first = deadlines_.next(state_);
    for (const auto& [number, wait] : commit_waits_)
        first = std::min(first, wait.deadline());
    if (!ack_deadlines_.empty())
        first = std::min(first, ack_deadlines_.begin()->first);
    return first;
}

void connection::on_deadline(time_point now) {
    deadlines_.pass(now);
    advance_commit_waits();
    switch (state_) {
    case connection_state::closed:
        return;
    case connection_state::start:
    case connection_state::tune:
    case connection_state::open_ok:
        if (deadlines_.phase_is_late())
            return hang_up({errc::handshake_timed_out,
                            "the broker did not finish the handshake in time" + doubt_about_login(),
                            false,
                            {}});
        break;
    case connection_state::closing:
        if (!deadlines_.phase_is_late())
            return;
        if (!reason_.code)
            reason_ = close_timeout_reason(spec::connection::close::name, acknowledged_at_);
        return hang_up(std::exchange(reason_, {}));
    case connection_state::open:
        release_acks_due_by(now);
        expire_requests();
        expire_closing_channels();
        break;
    }
    keep_heartbeat();
}

void connection::keep_heartbeat() {
    if (deadlines_.peer_is_dead())
        return hang_up({errc::heartbeat_missed,
                        "nothing received for " + std::to_string(2 * heartbeat().count()) + " s",
                        false,
                        {}});
    if (!deadlines_.heartbeat_is_due())
        return;
    deadlines_.sent(deadlines_.now());
    if (output_.empty()) { // else other bytes wait to be sent, and no heartbeat is needed
        char* to = output_.prepare(frame_overhead);
        store_frame_end(store_frame_head(to, frame_type::heartbeat, 0, 0));
        output_.commit(frame_overhead);
    }
}

/// A late reply would answer the next request, so a request that times out closes its channel.
void connection::expire_requests() {
    while (const auto late = deadlines_.pop_late_reply()) {
        if (late->channel == root_.id) {
            if (!root_.requests.empty() && root_.requests.front().id == late->request)
                return violate(reply_code::connection_forced, errc::request_timed_out,
                               "no reply in time", root_.requests.front().method);
            continue;
        }
        auto* where = channels_.find(late->channel);
        if (where == nullptr || !where->accepts_commands() || where->requests.empty() ||
            where->requests.front().id != late->request)
            continue;
        const auto method = where->requests.pop_front().method;
        fail(where->id, late->request, errc::request_timed_out);
        start_channel_close(*where, reply_code::reply_success, "no reply in time",
                            {errc::request_timed_out,
                             "no reply to " + std::string{spec::method_name(method)}, false,
                             method});
    }
}

/// Drops the timers in front whose requests were answered: ids ascend in a channel's queue.
void connection::forget_answered_timers() {
    deadlines_.drop_replies_until([this](const deadlines::timer& first) {
        const auto* where = first.channel == root_.id ? &root_ : channels_.find(first.channel);
        return where != nullptr && !where->requests.empty() &&
               where->requests.front().id <= first.request;
    });
}

/// Reports channels whose close-ok is late; their numbers stay in use until it comes.
void connection::expire_closing_channels() {
    while (const auto late = deadlines_.pop_late_close_ok()) {
        auto* where = channels_.find(late->channel);
        if (where == nullptr || where->state != channel_state::closing || where->reported)
            continue;
        if (!where->reason.code)
            where->reason =
                close_timeout_reason(spec::channel::close::name, where->acknowledged_at);
        where->reason.scope = close_scope::channel;
        dying_.push_back(where->id);
    }
}

/// The peer broke a rule: connection.close is queued before the fault is reported.
void connection::violate(reply_code code, errc what, std::string_view text, method_id method) {
    close_reason why{what, std::string{text}, false, method};
    if (state_ == connection_state::closing)
        return;
    if (state_ != connection_state::open) // errors before open-ok: no close handshake
        return hang_up(std::move(why));
    close_with_error(code, text, method, std::move(why));
}

/// Ends the connection. Queued output may still be written.
void connection::die(close_reason why) {
    if (state_ == connection_state::closed)
        return;
    state_ = connection_state::closed;
    reason_ = std::move(why);
    reason_.scope = close_scope::connection;
    input_.clear();
    commit_waits_.clear();
    kill_channels(reason_);
}

/// Ends the connection and drops the queued output.
void connection::hang_up(close_reason why) {
    output_.abandon();
    die(std::move(why));
}

void connection::kill_channels(const close_reason& why) {
    channels_.for_each([&](channel& each) {
        if (each.state != channel_state::dying)
            kill_channel(each, why);
    });
}

void connection::kill_channel(channel& which, close_reason why) {
    if (!why.code)
        why.code = errc::connection_closed;
    if (!which.reason.code) // a channel that closes for a reason of its own keeps it
        which.reason = std::move(why);
    assert(which.state != channel_state::dying && which.state != channel_state::free);
    drop_delayed_acks(which);
    which.state = channel_state::dying;
    dying_.push_back(which.id);
}

void connection::remove(channel& which) {
    if (assembling_ == &which)
        assembling_ = nullptr;
    if (reported_message_ == &which)
        reported_message_ = nullptr;
    channels_.remove(which);
}

const close_reason& connection::reason_of(channel_id where) const {
    const auto* found = channels_.find(where);
    return found != nullptr && found->reason.code ? found->reason : reason_;
}

} // namespace taskwire::proto
