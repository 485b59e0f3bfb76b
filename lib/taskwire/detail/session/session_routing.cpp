#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/refusal.hpp>

#include <chrono>
#include <utility>
#include <variant>

namespace taskwire::detail {

void session::drain_events() {
    while (const auto* event = machine_.poll())
        std::visit([this](const auto& each) { on_event(each); }, *event);
}

channel_core* session::find(proto::channel_id where) const {
    if (where.number >= channels_.size())
        return nullptr;
    const auto& found = channels_[where.number];
    return found && found->id() == where ? found.get() : nullptr;
}

void session::on_event(const proto::event::opened&) {
    facts_ = describe_broker(server_properties());
    queue().records().status->is_connected = true;
    log(queue(), log_level::info, "connected");
    proto::wipe(options_.protocol.credentials.password);
    renew_before_expiry();
    if (options_.on_connected)
        queue().push([self = shared_from_this()] {
            self->options_.on_connected(self->options_.endpoints[self->endpoint_]);
        });
    complete_later(opened_, {});
}

void session::on_event(const proto::event::reply& reply) {
    counted().delivered += reply.message != nullptr ? 1U : 0U;
    const auto found = requests_.find(reply.request);
    if (found == requests_.end()) // its waiter was cancelled
        return hand_back_got(reply);
    auto done = std::move(found->second.done);
    requests_.erase(found);
    done({}, &reply);
}

/// Requeues the message of a cancelled basic.get, which would else stay unacknowledged.
void session::hand_back_got(const proto::event::reply& reply) {
    spec::basic::get_ok method;
    wire::reader in{reply.arguments};
    if (reply.method == method.id && wire::decode(in, method))
        hand_back(reply.channel, method.delivery_tag);
}

void session::on_event(const proto::event::failed& failed) {
    const auto found = requests_.find(failed.request);
    if (found == requests_.end())
        return;
    auto done = std::move(found->second.done);
    requests_.erase(found);
    if (!failed.text.empty())
        return done(failure_with(failed.code, std::string{failed.text}), nullptr);
    // The next event tells why the channel died, but the handler needs it now.
    const auto* core = find(failed.channel);
    failure what{failed.code, core != nullptr ? core->reason() : nullptr};
    if (!what.reason)
        what.reason = with_endpoint(machine_.reason_of(failed.channel));
    if (!what.reason->code)
        what.reason = nullptr;
    what.is_cause = failed.is_cause;
    done(what, nullptr);
}

void session::on_event(const proto::event::delivery& delivery) {
    ++counted().delivered;
    if (auto* core = find(delivery.channel))
        core->on_delivery(delivery);
}

void session::on_event(const proto::event::returned& returned) {
    if (auto* core = find(returned.channel))
        core->on_returned(returned);
}

void session::on_event(const proto::event::settled& settled) {
    if (auto* core = find(settled.channel))
        core->on_settled(settled);
}

void session::on_event(const proto::event::consumer_cancelled& cancelled) {
    if (auto* core = find(cancelled.channel))
        core->on_consumer_cancelled(cancelled.consumer_tag);
}

void session::on_event(const proto::event::flow& flow) {
    if (auto* core = find(flow.channel))
        core->on_flow(flow.active);
}

void session::on_event(const proto::event::blocked& blocked) {
    log(queue(), log_level::warning, "blocked: " + std::string{blocked.reason});
    tell_blocked(true, blocked.reason);
}

void session::on_event(const proto::event::unblocked&) {
    log(queue(), log_level::info, "unblocked");
    tell_blocked(false, {});
    tell_writable();
}

void session::tell_blocked(bool is_blocked, std::string_view reason) {
    queue().records().status->is_blocked = is_blocked;
    if (options_.on_blocked)
        queue().push([self = shared_from_this(), is_blocked, text = std::string{reason}] {
            self->options_.on_blocked(is_blocked, text);
        });
}

void session::tell_writable() {
    room_awaited_ = 0;
    for (const auto& each : channels_)
        if (each)
            each->on_writable();
}

void session::on_event(const proto::event::channel_closed& closed) {
    if (find(closed.channel) == nullptr)
        return;
    if (proto::is_token_expired(*closed.reason))
        renew_after({});
    const auto core = std::exchange(channels_[closed.channel.number], nullptr);
    core->on_closed(with_endpoint(*closed.reason));
    if (!has_ended())
        open_waiting_channels();
}

/// As many as there are numbers for; all when no channel is closing, to be refused.
void session::open_waiting_channels() {
    while (!number_waiters_.empty() &&
           (machine_.has_free_channel() || !machine_.has_closing_channel())) {
        auto first = number_waiters_.take_first();
        open_channel(first.operation, std::move(first.done));
    }
}

/// The last event. Queued output, such as a close-ok, may still be written until the timer fires.
void session::on_event(const proto::event::closed& closed) {
    queue().records().status->is_blocked = false;
    queue().records().status->is_connected = false;
    if (!reason_)
        reason_ = with_endpoint(*closed.reason);
    log(queue(), reason_->code ? log_level::error : log_level::info, describe(*reason_));
    if (moves_on(*reason_))
        return;
    why_ended_.set({{}, reason_});
    const failure why{reason_->code ? reason_->code : make_error_code(errc::connection_closed),
                      reason_};
    complete_later(opened_, why);
    number_waiters_.complete_all(why);
    if (state_ == state::connecting || machine_.output().empty())
        return finish();
    state_ = state::draining;
    armed_for_ = never;
    timer_.expires_at(deadline_after(options_.protocol.close_timeout));
    timer_.async_wait([self = running()](std::error_code fault) {
        if (!fault)
            self->on_timer();
    });
}

} // namespace taskwire::detail
