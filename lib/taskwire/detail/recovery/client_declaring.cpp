// The part of client_core that restores exchanges, queues and bindings on a new session.
#include <taskwire/detail/recovery/client_core.hpp>

#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

/// "queue.declare jobs"
std::string describe_step(const proto::encoded_method& step) {
    const auto line = [&](std::string_view a, std::string_view b = {}) {
        std::string text{spec::method_name(step.id)};
        return text.append(" ").append(a).append(b.empty() ? "" : " to ").append(b);
    };
    if (step.id == spec::queue::declare::id)
        return line(proto::decoded<spec::queue::declare>(step.arguments).queue);
    if (step.id == spec::exchange::declare::id)
        return line(proto::decoded<spec::exchange::declare>(step.arguments).exchange);
    if (step.id == spec::queue::bind::id) {
        const auto bind = proto::decoded<spec::queue::bind>(step.arguments);
        return line(bind.queue, bind.exchange);
    }
    const auto bind = proto::decoded<spec::exchange::bind>(step.arguments);
    return line(bind.destination, bind.source);
}

/// Declarations come before consumers in a report, since they may be the cause.
void prepend(std::vector<client_event::recovered::failure>& report,
             const std::vector<proto::topology::failure>& steps) {
    auto position = report.begin();
    for (const auto& step : steps)
        position = report.insert(position, {describe_step(step.method), step.why}) + 1;
}

/// Declares a queue without asking it for its counts. A channel handles its methods in order, so
/// the reply to a basic.qos stands for declare-ok.
void declare_without_counts(channel_core& channel, const spec::queue::declare& method,
                            reply_callback done) {
    if (!channel.owner().declare_no_wait(channel.id(), method))
        return channel.request(proto::encode_method(method), 0, std::move(done)); // for its error
    channel.request(
        proto::encode_method(spec::basic::qos{}), 0,
        [&connection = channel.owner(), name = "'" + std::string{method.queue} + "'",
         done = std::move(done)](failure fault, const proto::event::reply* reply) mutable {
            const auto reason = reason_of(fault);
            fault.is_cause = connection.has_ended() && reason.by_peer &&
                             reason.method == spec::queue::declare::id &&
                             reason.text.find(name) != std::string::npos;
            done(fault, reply);
        });
}

} // namespace

void client_core::restore_topology() {
    consumers_without_queue_.clear();
    topology_.set_exchange_guards(session_->facts().has_auto_delete_race);
    if (replay_.only_refused) {
        topology_.begin_retry(replay_.is_last);
    } else {
        former_.begin_replay(topology_.temporary_queues());
        topology_.begin_replay(replay_.is_last);
    }
    send_step(nullptr);
}

void client_core::note_topology() {
    const auto& replay = topology_.replay();
    report_.restored += replay.restored;
    prepend(report_.failures, replay.failures);
    if (!replay_.only_refused)
        prepend(report_.refused_for_now, replay.put_off);
    for (const auto& each : replay.renamings)
        report_.renamed.push_back({each.old_name, each.new_name});
}

/// Sends one request at a time. A refusal closes the channel: the next step gets another.
void client_core::send_step(const std::shared_ptr<channel_core>& channel) {
    auto step = topology_.next_step();
    if (!step) {
        if (channel)
            channel->release();
        return restoring_ == 0 ? restore_members() : restore_consumers_again();
    }
    if (!channel)
        return open_step_channel();
    if (!topology_.unguarded_exchange().empty())
        if (const auto name = former_.next(now()))
            return check_former_queue(channel, *name);

    auto done = [self = shared_from_this(), channel, attempt = ++step_attempt_](
                    const failure& fault, const proto::event::reply* reply) {
        if (attempt != self->step_attempt_) // it was silent, and has been repeated
            channel->release();
        else if (self->session_.get() == &channel->owner())
            self->on_step_answer(channel, fault, reply);
    };
    if (step->id == spec::queue::declare::id) {
        const auto method = proto::decoded<spec::queue::declare>(step->arguments);
        if (watches_for_silence(method)) {
            if (silent_.uses_no_wait())
                return declare_without_counts(*channel, method, std::move(done));
            set_replay_timer(silent_queues::answer_time, [this] { on_silent_declaration(); });
        }
    }
    channel->request(std::move(*step), 0, std::move(done));
}

void client_core::open_step_channel() {
    open_channel(0, [self = shared_from_this(), connection = session_](
                        const failure& fault, const std::shared_ptr<channel_core>& channel) {
        if (self->session_ != connection || connection->has_ended())
            return;
        if (fault.code == errc::channels_exhausted) // by members, which live on
            self->topology_.step_failed(reason_of(fault));
        else if (fault)
            return connection->close(0, {});
        self->send_step(channel);
    });
}

void client_core::on_step_answer(const std::shared_ptr<channel_core>& channel, const failure& fault,
                                 const proto::event::reply* reply) {
    cancel_replay_timer();
    if (fault.code == reply_code::internal_error)
        warn_if_unguarded(log_level::error);
    if (fault.is_cause)
        cause_is_left_out_ = topology_.step_was_fatal(reason_of(fault));
    if (session_->has_ended() || is_session_at_fault(fault, asked::queue))
        return;
    if (fault) {
        topology_.step_failed(reason_of(fault));
        if (fault.code == reply_code::access_refused)
            warn_if_unguarded(log_level::warning);
        return send_step(nullptr);
    }
    if (const auto renamed = topology_.step_succeeded(reply->arguments))
        for (auto& [id, each] : consumers_)
            if (each.core->queue_name() == renamed->old_name)
                each.core->rename_queue(renamed->new_name);
    send_step(channel);
}

bool client_core::watches_for_silence(const std::optional<spec::queue::declare>& queue) const {
    return options_.connect.protocol.request_timeout > silent_queues::answer_time &&
           silent_queues::may_be_silent(queue);
}

/// Repeats the step on another channel. If the members and one request need all the other channels,
/// only a new connection frees the blocked one.
void client_core::on_silent_declaration() {
    silent_.on_silent_declaration();
    const auto& machine = session_->machine();
    if (!recovery_.is_established() &&
        publishers_.size() + consumers_.size() + 2 > machine.channel_max())
        return session_->close(0, {});
    if (!machine.has_free_channel())
        return;
    ++step_attempt_;
    send_step(nullptr);
}

/// While the queue exists, the broker answers 405, or succeeds if it is not exclusive. Any other
/// refusal ends the wait for it.
void client_core::check_former_queue(const std::shared_ptr<channel_core>& channel,
                                     const std::string& name) {
    auto done = [self = shared_from_this(), channel, name](const failure& fault,
                                                           const proto::event::reply*) {
        if (channel->owner().has_ended() || self->is_session_at_fault(fault, asked::queue))
            return;
        channel->release();
        if (!fault || fault.code == reply_code::resource_locked)
            return self->set_replay_timer(self->former_.next_pause(),
                                          [self] { self->send_step(nullptr); });
        self->former_.on_gone(name);
        self->send_step(nullptr);
    };
    declare_without_counts(*channel, {.queue = name, .passive = true}, std::move(done));
}

} // namespace taskwire::detail
