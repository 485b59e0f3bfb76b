// The part of client_core that finishes a replay without the consumers of silent queues.
#include <taskwire/detail/recovery/client_core.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

failure silence_failure(const std::string& queue) {
    return failure_with(errc::request_timed_out,
                        "the node of queue '" + queue +
                            "' may be down; raise recovery.retry_refused_for to wait longer");
}

} // namespace

/// Precedes the start of a restored consumer.
void client_core::watch_consumer(member_id id, channel_core& channel) {
    const std::string& name = consumers_.at(id).core->queue_name();
    const auto declaration = topology_.declaration_of(name);
    if (!watches_for_silence(declaration))
        return;
    // This request takes the wait. A basic.consume that succeeds after its timeout would receive
    // messages on a closing channel.
    if (declaration && silent_.uses_no_wait())
        channel.request(proto::encode_method(spec::queue::declare{.queue = name, .passive = true}),
                        0, [](const failure&, const proto::event::reply*) {});
    silent_.on_starting(id, channel.id());
    set_replay_timer(silent_.consumer_answer_time(replay_.one_by_one),
                     [this] { on_silent_consumers(); });
}

/// Goes on if the broker still opens a channel, or has opened all that there are.
void client_core::on_silent_consumers() {
    if (!silent_.has_starting())
        return;
    open_channel(0, [self = shared_from_this(), epoch = replay_timer_epoch_](
                        const failure& fault, const std::shared_ptr<channel_core>& probe) {
        if (probe)
            probe->release();
        if (epoch != self->replay_timer_epoch_ || (fault && fault.code != errc::channels_exhausted))
            return;
        for (auto count = self->silent_.stop_waiting(); count > 0; --count) {
            self->restore_next_consumer();
            self->restored_one();
        }
    });
}

/// The next retry handles a refusal that may pass, and declares a missing queue.
void client_core::on_overdue_answer(member_id id, const std::shared_ptr<channel_core>& channel,
                                    const failure& fault) {
    const bool may_pass =
        proto::may_pass_when_restoring(reason_of(fault)) || fault.code == reply_code::not_found;
    const bool may_wait = silent_queues::may_wait(replay_, options_.recovery, now() - lost_at_);
    const auto found = consumers_.find(id);
    if (found != consumers_.end() && (was_no_stream(id, fault) || (may_pass && may_wait)))
        retry_later(id, reason_of(fault));
    else if (found != consumers_.end() && fault.code == errc::request_timed_out)
        on_consumer_started(id, channel, silence_failure(found->second.core->queue_name()), true);
    else
        on_consumer_started(id, channel, fault, true);
    if (silent_.overdue().empty())
        retry_now();
}

/// A channel whose request has timed out keeps its number until the broker answers. Its consumer
/// waits for that, or it would use up the channels of others.
bool client_core::is_channel_blocked(member_id id) const {
    return silent_queues::may_wait(replay_, options_.recovery, now() - lost_at_) &&
           session_->machine().reason_of(silent_.last_channel(id)).code == errc::request_timed_out;
}

void client_core::note_overdue_consumers() {
    const close_reason reason{errc::request_timed_out,
                              "the queue does not answer; its node may be down", false,
                              spec::basic::consume::id};
    for (const auto id : silent_.overdue())
        note_refused_for_now(id, reason);
}

} // namespace taskwire::detail
