// The part of the simulated worker that opens, starts and closes its consumer.
#include <simulation/worker.hpp>

#include <algorithm>

#include <simulation/client.hpp>
#include <taskwire/detail/consuming/consumer_ending.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;

/// Opens a consumer if the last one has ended, and otherwise asks for another channel.
void worker::open() {
    open_at_ = never;
    if (id_ != 0)
        return owner_->restoration().on_unbound(id_);
    id_ = owner_->restoration().add_consumer(queue_);
    owner_->referee().on_consumer_added(id_);
    has_begun_ = false;
}

detail::consumer_ending worker::ending() const {
    return detail::plan_ending(
        {.prefetch_count = options_->prefetch, .on_close = options_->on_close},
        {.declared = {owner_->restoration().topology(), queue_},
         .has_free_requeue = options_->has_free_requeue});
}

void worker::start(proto::channel_id channel, time_point now) {
    channel_ = channel;
    state_ = state::starting;
    last_tag_ = last_revoked_ = 0;
    const auto plan = ending();
    owner_->machine().set_quorum_possible(channel_, plan.awaits_commit);
    owner_->machine().set_close_barrier(channel_, plan.barrier);
    owner_->request(channel_, spec::basic::qos{.prefetch_count = options_->prefetch},
                    purpose::worker_qos, id_, now);
}

void worker::consume(time_point now) {
    if (!std::exchange(has_begun_, true))
        owner_->restoration().on_begun(id_);
    tag_.clear();
    owner_->request(channel_, spec::basic::consume{.queue = queue_},
                    state_ == state::starting ? purpose::worker_start : purpose::worker_resubscribe,
                    id_, now);
}

void worker::on_consuming(std::string_view tag) {
    check(std::exchange(state_, state::consuming) != state::consuming, "a consumer begins once");
    tag_ = tag;
    first_tag_ = last_tag_ + 1;
}

/// The broker or the worker has cancelled: it consumes again under a new tag.
void worker::on_cancelled(time_point now) {
    // The worker's cancel and the broker's cancel can cross. The second one is ignored.
    if (state_ != state::consuming)
        return;
    state_ = state::resubscribing;
    consume(now);
}

/// The restoration deals with a start that fails, and with a lost connection.
void worker::on_channel_closed(time_point now) {
    if (state_ != state::starting && id_ != 0 && owner_->restoration().is_connected())
        open_at_ = now + 10ms;
    state_ = state::idle;
    channel_ = {};
    settle_at_ = never;
}

void worker::on_connection_lost() {
    if (id_ != 0)
        open_at_ = never;
}

void worker::on_refused(time_point now) {
    open_at_ = now + 200ms;
}

/// If the broker closed the connection to refuse this consumer, the worker opens the next one only
/// after the period of refusals has ended.
void worker::on_ended(const taskwire::failure& fault, time_point now) {
    owner_->referee().on_consumer_closed(std::exchange(id_, 0));
    open_at_ = now + 200ms;
    if (fault.is_cause && !proto::is_away_answer(reason_of(fault)))
        open_at_ = std::max(open_at_, options_->refusal_of(refusal_kind::consumer).until);
}

/// The program closes its consumer, in whatever state that is, and opens another one later.
void worker::close(time_point now) {
    close_at_ = now + roll_->between(duration{1ms}, options_->consumer_life_max);
    if (close_at_ >= options_->faults_end)
        close_at_ = never;
    if (id_ == 0)
        return;
    owner_->restoration().on_ended(id_, now);
    owner_->referee().on_consumer_closed(std::exchange(id_, 0));
    open_at_ = now + roll_->between(duration{0}, duration{300ms});
    if (channel_.number != 0 && owner_->machine().is_open(channel_))
        close_channel(now);
    state_ = state::idle;
    channel_ = {};
    settle_at_ = never;
}

/// The program has seen the deliveries up to the last one that it has finished.
void worker::close_channel(time_point now) {
    std::uint64_t last_seen_tag = 0;
    for (const auto& each : jobs_)
        if (owns(each) && each.worked)
            last_seen_tag = std::max(last_seen_tag, each.tag);

    // What the manual promises. The queue is declared, and none of its messages is near its limit.
    const on_close choice = options_->on_close;
    const bool is_single_active = options_->has_single_active_consumer;
    const bool is_automatic = choice == on_close::automatic;
    promised_end& promise = owner_->wire().promised_ends[channel_.number];
    const bool is_subscribed = state_ == state::consuming && queue_ == "jobs";
    promise.keeps_order =
        is_subscribed && (choice == on_close::keep_order || (is_automatic && is_single_active));
    if (is_subscribed && options_->has_free_requeue &&
        (choice == on_close::keep_attempts || (is_automatic && !is_single_active)))
        for (const auto& each : jobs_)
            if (owns(each) && each.tag > last_seen_tag)
                promise.unseen.push_back(each.number);
    std::erase_if(jobs_, [&](const job& each) { return owns(each) && each.tag > last_seen_tag; });

    auto& machine = owner_->machine();
    if (const auto unseen = ending().unseen; unseen != detail::unseen_deliveries::leave)
        machine.requeue_unseen(channel_, last_seen_tag,
                               unseen == detail::unseen_deliveries::cancel_and_requeue, now);
    machine.close_channel(channel_, now);
}

} // namespace taskwire::simulation
