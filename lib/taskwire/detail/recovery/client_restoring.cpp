#include <taskwire/detail/recovery/client_core.hpp>

#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/server_version.hpp>
#include <taskwire/detail/session/session.hpp>

/// Restores on a new session: the topology first, then publishers, then consumers.
namespace taskwire::detail {

namespace recovery_event = proto::recovery_event;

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

} // namespace

// --- exchanges, queues, bindings

void client_core::restore_topology() {
    consumers_without_queue_.clear();
    const auto version = server_version(session_->server_properties());
    // RabbitMQ 4.2 needs guards too. It accepts a bind that coincides with the deletion of its
    // source, but never routes by that binding. A guard takes that risk for the real bindings.
    // Source: RabbitMQ 4.2.5, rabbit_db_binding.erl, create_in_khepri/2.
    topology_.set_exchange_guards(version >= std::array{4U, 2U, 0U});
    if (replay_.only_refused)
        topology_.begin_retry(replay_.is_last);
    else
        topology_.begin_replay(replay_.is_last);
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

/// Closes the session if it is to blame for a request that timed out. A connection that opens no
/// channel is useless, even if its heartbeats go on: RabbitMQ's can wait for a lost node. A blocked
/// one is not to blame. While restoring, other hosts may also know more about a queue; when all
/// have been tried, and later, a slow queue fails only its own request.
bool client_core::is_session_at_fault(const failure& what, asked whom) {
    if (what.code != errc::request_timed_out)
        return false;
    const bool is_restoring = recovery_.state() == proto::recovery_state::replaying;
    const bool others_may_know = is_restoring && recovery_.failed_rounds() == 0;
    if (whom == asked::queue ? !others_may_know : !is_restoring && session_->machine().blocked())
        return false;
    session_->close(0, {});
    return true;
}

/// Sends one request at a time. A refusal closes the channel: the next step gets another.
void client_core::send_step(std::shared_ptr<channel_core> on) {
    auto step = topology_.next_step();
    if (!step) {
        if (on)
            on->release();
        return restoring_ == 0 ? restore_members() : restore_consumers_again();
    }
    if (!on)
        return open_channel(0, [self = shared_from_this(), of = session_](
                                   const failure& what, std::shared_ptr<channel_core> fresh) {
            if (self->session_ != of || of->has_ended())
                return;
            if (what.code == errc::channels_exhausted) { // by members, which live on
                self->topology_.step_failed(reason_of(what));
                return self->send_step(nullptr);
            }
            if (what)
                return of->close(0, {});
            self->send_step(std::move(fresh));
        });
    on->request(std::move(*step), 0,
                [self = shared_from_this(), of = session_,
                 on](const failure& what, const proto::event::reply* reply) mutable {
                    if (self->session_ != of)
                        return;
                    if (what.is_cause)
                        self->cause_is_left_out_ = self->topology_.step_was_fatal(reason_of(what));
                    if (of->has_ended() || self->is_session_at_fault(what, asked::queue))
                        return;
                    if (what) {
                        self->topology_.step_failed(reason_of(what));
                        return self->send_step(nullptr);
                    }
                    if (const auto renamed = self->topology_.step_succeeded(reply->arguments))
                        for (auto& [id, each] : self->consumers_)
                            if (each.core->queue_name() == renamed->old_name)
                                each.core->rename_queue(renamed->new_name);
                    self->send_step(std::move(on));
                });
}

// --- publishers and consumers

void client_core::restore_members() {
    const auto put_off = std::exchange(consumers_put_off_, {});
    const auto away = std::exchange(consumers_away_, {});
    // By id, since a member that fails at once leaves the map.
    std::vector<member_id> publishers;
    consumers_due_.clear();
    if (!replay_.only_refused)
        for (const auto& [id, each] : publishers_)
            publishers.push_back(id);
    for (const auto& [id, each] : consumers_) {
        if (replay_.only_refused && !put_off.contains(id))
            continue;
        const auto is_away = away.find(id);
        if (is_away != away.end())
            report_.refused_for_now.push_back(
                {"basic.consume " + each.core->queue_name(), is_away->second});
        if (is_away != away.end() || topology_.is_put_off(each.core->queue_name()))
            consumers_put_off_.insert(id);
        else
            consumers_due_.push_back(id);
    }
    bind_members(publishers);
}

/// Starts the consumers whose queues had vanished, and have been declared again.
void client_core::restore_consumers_again() {
    for (const auto id : std::exchange(consumers_without_queue_, {})) {
        const auto found = consumers_.find(id);
        if (found != consumers_.end() && topology_.is_put_off(found->second.core->queue_name()))
            consumers_put_off_.insert(id);
        else
            consumers_due_.push_back(id);
    }
    bind_members({});
}

/// Binds these publishers and the consumers that are due.
void client_core::bind_members(const std::vector<member_id>& publishers) {
    restoring_ = publishers.size() + consumers_due_.size() + 1;
    for (const auto id : publishers)
        bind_publisher(id, true);
    for (auto at_once = replay_.one_by_one ? 1 : consumers_due_.size(); at_once > 0; --at_once)
        restore_next_consumer();
    restored_one();
}

void client_core::restore_next_consumer() {
    while (!consumers_due_.empty()) {
        const auto next = consumers_due_.front();
        consumers_due_.pop_front();
        if (consumers_.contains(next))
            return bind_consumer(next, true);
        restored_one();
    }
}

void client_core::restored_one() {
    if (restoring_ == 0)
        return;
    if (restoring_ == 1 && (!consumers_without_queue_.empty() || topology_.next_step()))
        return send_step(nullptr); // `restoring_` stays above 0, so new members are still bound
    if (--restoring_ != 0)
        return;
    note_topology();
    drive(recovery_event::replayed{topology_.is_complete() && consumers_put_off_.empty()});
}

/// May a member be bound now? If not, it waits for `restore_members`.
bool client_core::takes_members() const {
    return is_connected() && (restoring_ > 0 || recovery_.is_established());
}

void client_core::open_publisher(const publisher_options& options, operation_id operation,
                                 publisher_callback done) {
    if (has_ended())
        return done({errc::connection_closed, reason_}, nullptr);
    const auto id = next_member_++;
    auto core = std::make_shared<publisher_core>(*queue_, options);
    core->keep({.on_unbound = [this, id] { on_publisher_unbound(id); },
                .on_ended = [this, id] { publishers_.erase(id); }});
    publishers_.emplace(id, member<publisher_core>{std::move(core), operation, std::move(done)});
    if (takes_members())
        bind_publisher(id, false);
}

/// Its channel closed. If the connection has ended, `restore_members` will bind it.
void client_core::on_publisher_unbound(member_id which) {
    if (takes_members())
        bind_publisher(which, false);
}

void client_core::bind_publisher(member_id which, bool is_restored) {
    make_room();
    open_confirming(*session_, publishers_.at(which).operation,
                    [self = shared_from_this(), of = session_, which,
                     is_restored](const failure& what, std::shared_ptr<channel_core> on) {
                        if (self->session_ != of || of->has_ended() ||
                            self->is_session_at_fault(what, asked::connection))
                            return;
                        if (const auto found = self->publishers_.find(which);
                            found == self->publishers_.end()) {
                            if (on)
                                on->release();
                        } else if (what) {
                            const auto core = found->second.core;
                            if (auto opened = std::move(found->second.opened))
                                opened(what, nullptr);
                            core->end(what);
                        } else {
                            const auto core = found->second.core;
                            core->bind(std::move(on));
                            if (self->restoring_ > 0)
                                ++self->report_.publishers;
                            if (auto opened = std::move(found->second.opened))
                                opened({}, core);
                        }
                        if (is_restored)
                            self->restored_one();
                    });
}

void client_core::open_consumer(consumer_request what, operation_id operation,
                                consumer_callback done) {
    if (has_ended())
        return done({errc::connection_closed, reason_}, nullptr);
    const auto id = next_member_++;
    what.queue = topology_.present_name(what.queue);
    auto core = std::make_shared<consumer_core>(*queue_, std::move(what));
    core->keep({.on_begun = [this](const std::string& name) { topology_.consumer_began(name); },
                .on_unbound = [this, id] { on_consumer_unbound(id); },
                .on_ended = [this, id] { on_consumer_ended(id); },
                .topology = &topology_,
                .retry_refused_for = options_.recovery.retry_refused_for});
    consumers_.emplace(id, member<consumer_core>{std::move(core), operation, std::move(done)});
    if (takes_members())
        bind_consumer(id, false);
}

void client_core::on_consumer_unbound(member_id which) {
    if (takes_members())
        bind_consumer(which, false);
}

void client_core::on_consumer_ended(member_id which) {
    if (const auto found = consumers_.find(which); found != consumers_.end()) {
        if (found->second.core->has_begun())
            topology_.consumer_ended(found->second.core->queue_name());
        consumers_.erase(found);
    }
}

void client_core::bind_consumer(member_id which, bool is_restored) {
    const auto operation = consumers_.at(which).operation;
    make_room();
    session_->open_channel(
        operation, [self = shared_from_this(), of = session_, which, is_restored,
                    operation](const failure& what, const std::shared_ptr<channel_core>& on) {
            if (self->session_ != of || of->has_ended() ||
                self->is_session_at_fault(what, asked::connection))
                return;
            const auto started = [self, of, which, is_restored, on](const failure& fault) {
                if (self->session_ != of)
                    return;
                if (fault.is_cause)
                    return self->on_fatal_consumer(which, fault);
                if (of->has_ended() || self->is_session_at_fault(fault, asked::queue))
                    return;
                if (self->was_no_stream(which, fault))
                    return self->bind_consumer(which, is_restored);
                if (is_restored ? !self->put_off(which, fault) : !self->outlasts(which, fault))
                    self->on_consumer_started(which, on, fault);
                if (!is_restored)
                    return;
                self->restore_next_consumer();
                self->restored_one();
            };
            const auto found = self->consumers_.find(which);
            if (what || found == self->consumers_.end())
                return started(what);
            found->second.core->start(on, operation, started);
        });
}

void client_core::on_consumer_started(member_id which, const std::shared_ptr<channel_core>& on,
                                      const failure& what) {
    const auto found = consumers_.find(which);
    if (on && (what || found == consumers_.end()))
        on->release();
    if (found == consumers_.end())
        return;
    const auto core = found->second.core;
    auto opened = std::move(found->second.opened);
    if (restoring_ > 0 && what) {
        report_.failures.push_back({"basic.consume " + core->queue_name(), reason_of(what)});
    } else if (restoring_ > 0) {
        ++report_.consumers;
        topology_.consumer_restored(core->queue_name());
    }
    if (what)
        core->end(what);
    if (opened)
        opened(what, what ? nullptr : core);
}

/// What the broker refuses for a while costs no consumer that was there before. Nor does a recorded
/// queue that the broker has deleted during the replay.
bool client_core::put_off(member_id which, const failure& what) {
    const auto found = consumers_.find(which);
    if (found == consumers_.end() || !what.reason)
        return false;
    if (topology_.consumer_refused(found->second.core->queue_name(), *what.reason)) {
        consumers_without_queue_.insert(which);
        return true;
    }
    if (replay_.is_last || !proto::may_pass_when_restoring(*what.reason))
        return false;
    consumers_put_off_.insert(which);
    if (!replay_.only_refused)
        report_.refused_for_now.push_back(
            {"basic.consume " + found->second.core->queue_name(), *what.reason});
    return true;
}

/// The same between two losses: the consumer itself asks again.
bool client_core::outlasts(member_id which, const failure& what) {
    const auto found = consumers_.find(which);
    return found != consumers_.end() && !found->second.opened && what.reason &&
           found->second.core->outlasts(*what.reason);
}

/// Then the consumer begins again at once, without an offset.
bool client_core::was_no_stream(member_id which, const failure& what) {
    const auto found = consumers_.find(which);
    return found != consumers_.end() && what.reason &&
           found->second.core->was_no_stream(*what.reason);
}

/// The broker closed the connection for it: it does not begin on the next one, or later if its
/// queue is only away. A consumer that was there before has one such end; one that a program opens
/// anew each time counts as a failed attempt.
void client_core::on_fatal_consumer(member_id which, const failure& what) {
    const auto found = consumers_.find(which);
    if (found == consumers_.end())
        return;
    if (!found->second.opened && !replay_.is_last && proto::is_away_answer(reason_of(what))) {
        consumers_away_.emplace(which, reason_of(what));
        return;
    }
    const auto core = found->second.core;
    auto opened = std::move(found->second.opened);
    cause_is_left_out_ = !opened;
    fatal_.push_back({"basic.consume " + core->queue_name(), reason_of(what)});
    core->end(what);
    if (opened)
        opened(what, nullptr);
}

} // namespace taskwire::detail
