#include <taskwire/detail/recovery/client_core.hpp>

#include <utility>

#include <taskwire/detail/consuming/consumer_opening.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

/// Restores publishers and then consumers on a new session, after its topology.
namespace taskwire::detail {

namespace recovery_event = proto::recovery_event;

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
        if (is_away != away.end() || topology_.is_put_off(each.core->queue_name()) ||
            is_channel_blocked(id))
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
    cancel_replay_timer();
    former_.clear();
    note_topology();
    note_overdue_consumers();
    drive(recovery_event::replayed{topology_.is_complete() && consumers_put_off_.empty() &&
                                   silent_.overdue().empty()});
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
                if (self->session_ == of)
                    self->on_consumer_answer(which, on, fault, is_restored);
            };
            const auto found = self->consumers_.find(which);
            if (what || found == self->consumers_.end())
                return started(what);
            const auto core = found->second.core;
            if (is_restored)
                self->watch_consumer(which, *on);
            else if (found->second.opened)
                return start_new_consumer(core, on, operation, started);
            core->start(on, operation, started);
        });
}

void client_core::on_consumer_answer(member_id id, const std::shared_ptr<channel_core>& channel,
                                     const failure& fault, bool is_restored) {
    if (fault.is_cause)
        return on_fatal_consumer(id, fault);
    if (session_->has_ended())
        return;
    if (silent_.on_answer(id))
        return on_overdue_answer(id, channel, fault);
    if (is_session_at_fault(fault, asked::queue))
        return;
    if (was_no_stream(id, fault))
        return bind_consumer(id, is_restored);
    if (is_restored ? !put_off(id, fault) : !outlasts(id, fault))
        on_consumer_started(id, channel, fault, restoring_ > 0);
    if (!is_restored)
        return;
    restore_next_consumer();
    restored_one();
}

void client_core::on_consumer_started(member_id id, const std::shared_ptr<channel_core>& channel,
                                      const failure& fault, bool is_reported) {
    const auto found = consumers_.find(id);
    if (channel && (fault || found == consumers_.end()))
        channel->release();
    if (found == consumers_.end())
        return;
    const auto core = found->second.core;
    auto opened = std::move(found->second.opened);
    if (is_reported && fault) {
        report_.failures.push_back({"basic.consume " + core->queue_name(), reason_of(fault)});
    } else if (is_reported) {
        ++report_.consumers;
        topology_.consumer_restored(core->queue_name());
    }
    if (fault)
        core->end(fault);
    if (opened)
        opened(fault, fault ? nullptr : core);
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
    retry_later(which, *what.reason);
    return true;
}

void client_core::retry_later(member_id id, const close_reason& reason) {
    consumers_put_off_.insert(id);
    note_refused_for_now(id, reason);
}

/// Only the event `recovered` lists these.
void client_core::note_refused_for_now(member_id id, const close_reason& reason) {
    const auto found = consumers_.find(id);
    if (found != consumers_.end() && !recovery_.is_established())
        report_.refused_for_now.push_back(
            {"basic.consume " + found->second.core->queue_name(), reason});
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
