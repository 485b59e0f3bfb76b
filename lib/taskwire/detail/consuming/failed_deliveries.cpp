#include <taskwire/detail/consuming/failed_deliveries.hpp>

#include <algorithm>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/printable.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

handler_failure::handler_failure(const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const permanent_error& permanent) {
        cause = permanent.what();
        is_permanent = true;
    } catch (const std::exception& other) {
        cause = other.what();
    } catch (...) {
        cause = what_of(thrown);
    }
}

failed_deliveries::failed_deliveries(std::shared_ptr<consumer_core> consumer,
                                     const run_options& options)
    : consumer_(std::move(consumer)),
      options_(options),
      schedule_(std::make_shared<requeue_schedule>(consumer_, options)) {}

std::string failed_deliveries::report(const handler_failure& thrown, std::size_t batch_size) const {
    auto text = describe(thrown.to_failure());
    if (batch_size > 1)
        text += " (in a batch of " + std::to_string(batch_size) + ")";
    if (!consumer_->queue().records().on_log)
        return printable("the consumer of '" + consumer_->queue_name() + "': " + text);
    log(consumer_->queue(), log_level::warning, text, "queue " + consumer_->queue_name());
    return {};
}

/// The header x-stream-offset does not prove that the queue is a stream: a message that was copied
/// from a stream keeps it.
void failed_deliveries::settle(delivery_span batch, handler_failure thrown, bool has_failed_before,
                               operation_id operation, callback<const failure&, next_step&&> done) {
    consumer_->set_failed_deliveries(weak_from_this());
    if (!consumer_->may_be_from_stream(batch.back().redelivered()) ||
        consumer_->is_certainly_stream() || consumer_->is_stale(batch.back()))
        return done({}, act(batch, thrown, has_failed_before));
    for (const auto& message : batch)
        retried_[message].is_pausing = true;
    consumer_->probe_queue_type(operation, [self = shared_from_this(), clones = clones_of(batch),
                                            thrown = std::move(thrown), has_failed_before,
                                            done = std::move(done)](const failure&) mutable {
        done({}, self->act(clones, thrown, has_failed_before));
    });
}

next_step failed_deliveries::act(delivery_span batch, const handler_failure& thrown,
                                 bool has_failed_before) {
    return batch.size() == 1 ? act_on_message(batch.front(), thrown, has_failed_before)
                             : act_on_batch(batch, thrown);
}

next_step failed_deliveries::act_on_batch(delivery_span batch, const handler_failure& thrown) {
    const int failure_count = retried_[batch.back()].batch_failure_count + 1;
    for (const auto& message : batch)
        retried_.erase(message);
    if (consumer_->is_stale(batch.back()))
        return {};
    if (!splits_batch(failure_count, thrown.is_permanent, batch.back().redelivered()))
        return retry_in_place(batch, {.batch_failure_count = failure_count});
    consumer_->batches().split(batch);
    return {};
}

next_step failed_deliveries::act_on_message(const delivery& message, const handler_failure& thrown,
                                            bool has_failed_before) {
    const auto earlier = retried_.extract(message);
    const bool was_early_retry = schedule_->count_early_retry(message.redelivered());
    if (consumer_->is_stale(message))
        return {};
    auto failure_count = earlier ? earlier.mapped().failure_count : 0;
    if (failure_count == 0)
        failure_count = returned_counts_.recall(message).value_or(0);
    ++failure_count;

    const auto action =
        plan_failure(options_, {.failure_count = failure_count,
                                .is_permanent = thrown.is_permanent,
                                .cannot_requeue = consumer_->cannot_requeue(message),
                                .is_no_ack = consumer_->options().no_ack,
                                .is_stream = consumer_->is_certainly_stream(),
                                .is_server_named = consumer_->queue_name().starts_with("amq."),
                                .needs_order = needs_order(),
                                .has_free_requeue = consumer_->has_free_requeue(),
                                .declared = consumer_->declared()});
    if (action == failure_action::retry_in_place)
        return retry_in_place({&message, 1}, {.failure_count = failure_count});
    if (action == failure_action::requeue)
        return {schedule_->add(message, has_failed_before, was_early_retry)};
    give_up(message, thrown, action, failure_count);
    return {};
}

/// A stream has no way back, so only its reader's stop ends the retries.
next_step failed_deliveries::retry_in_place(delivery_span batch, retried_delivery retried) {
    const bool can_return = !consumer_->options().no_ack && !consumer_->is_certainly_stream();
    retried.return_at =
        can_return ? latest_requeue(batch.front(), consumer_->limits_of_retries()) : never;
    retried.is_pausing = true;
    for (const auto& message : batch) {
        retried.fingerprint = message_memory::fingerprint_of(message);
        retried_[message] = retried;
    }
    const auto earlier_count = std::max<std::uint64_t>(retried.failure_count, 1) - 1;
    const auto retry_at = proto::saturating_add(now(), grown_pause(options_, earlier_count));
    const auto pause_end = std::min(retry_at, retried.return_at);
    schedule_->note_hold(pause_end);
    return {pause_end, /*retries=*/true};
}

/// A message whose copy is refused goes back like any other that has failed, and starts anew.
void failed_deliveries::give_up(const delivery& message, const handler_failure& thrown,
                                failure_action action, std::uint64_t failure_count) {
    const auto take_back = [weak = std::weak_ptr{schedule_},
                            may_defer = !needs_order()](const delivery& refused) {
        if (const auto schedule = weak.lock())
            schedule->take_back(refused, may_defer);
    };
    const auto settle_now = [&] {
        const auto [channel, tag] = message.id();
        if (action == failure_action::move_to_failed_queue)
            consumer_->move_to_failed_queue(message.clone(), thrown.cause, failure_count,
                                            take_back);
        else if (action == failure_action::reject)
            consumer_->settle(channel, spec::basic::reject{tag, false});
        else if (!consumer_->options().no_ack)
            consumer_->settle(channel, spec::basic::ack{tag});
    };
    if (error_reply_)
        error_reply_(message, thrown.cause, settle_now);
    else
        settle_now();
}

/// With `no_ack` the message cannot go back, so it uses up its attempts even during a stop.
bool failed_deliveries::may_retry(delivery_id message) {
    const auto found = retried_.find(message);
    if (found == retried_.end())
        return false;
    const bool must_go_back = is_stopping() || now() >= found->second.return_at;
    if (consumer_->options().no_ack || (!must_go_back && !consumer_->is_stale(message))) {
        found->second.is_pausing = false;
        return true;
    }
    abandon_retry(message);
    return false;
}

void failed_deliveries::keep_retries(std::vector<delivery>& batch, const next_step& step) {
    std::erase_if(batch,
                  [&](const delivery& message) { return !step.retries || !may_retry(message); });
}

void failed_deliveries::give_back(const delivery& message) {
    retried_.erase(message);
    consumer_->give_back(message);
}

void failed_deliveries::abandon_retry(delivery_id message) {
    const auto retried = retried_.extract(message);
    if (retried && !consumer_->options().no_ack && !consumer_->is_stale(message))
        return_to_queue(message, retried.mapped());
}

/// A consumer that stays subscribed after a stop would only get the message again, behind the
/// others. It leaves it to the close, and so does the reader of a stream.
void failed_deliveries::return_to_queue(delivery_id message, const retried_delivery& retried) {
    const bool is_stream = consumer_->is_certainly_stream();
    if (is_stream || (is_stopping() && needs_order()))
        returned_at_ = never;
    else if (!is_stopping())
        returned_at_ = std::max(returned_at_, now());
    if (is_stream)
        return;
    if (retried.failure_count != 0)
        returned_counts_.remember(retried.fingerprint, retried.failure_count);
    if (is_stopped_ && !consumer_->is_ending())
        schedule_->add_at(message, retried.return_at);
    else
        schedule_->requeue(message);
}

void failed_deliveries::on_success(delivery_id message, bool is_redelivered) {
    if (!retried_.empty()) [[unlikely]]
        retried_.erase(message);
    schedule_->on_success(is_redelivered);
}

void failed_deliveries::acknowledge(delivery_span batch) {
    bool is_late = false;
    const auto acknowledge_one = [&](const delivery& message) {
        on_success(message, message.redelivered());
        const spec::basic::ack method{message.delivery_tag()};
        if (!consumer_->options().no_ack &&
            consumer_->settle(message.channel(), method) == settle_result::stale)
            is_late = true;
    };
    if (batch.size() > 1)
        consumer_->channel()->owner().group_commands(
            [&] { std::ranges::for_each(batch, acknowledge_one); });
    else if (!batch.empty())
        acknowledge_one(batch.front());
    if (is_late)
        log(consumer_->queue(), log_level::warning, late_handler_warning,
            "queue " + consumer_->queue_name());
}

bool failed_deliveries::needs_order() const {
    return consumer_->declared().has_single_active_consumer ||
           consumer_->options().on_close == on_close::keep_order ||
           options_.deferred_count_max == 0;
}

bool failed_deliveries::withholds_any() const {
    return !retried_.empty() || !schedule_->is_empty();
}

bool failed_deliveries::withholds(delivery_id message) const {
    const auto found = retried_.find(message);
    return found != retried_.end() ? found->second.is_pausing : schedule_->contains(message);
}

void failed_deliveries::on_consumer_interrupted() {
    schedule_->requeue_due();
    interruption_waiters_.complete_all({});
}

failure failed_deliveries::with_remedy(const failure& end) const {
    auto reason = reason_of(end);
    const auto cause = proto::interruption_of(reason);
    if (!schedule_->was_holding_at_end() ||
        (cause != proto::interruption::late && cause != proto::interruption::cancelled))
        return end;
    reason.text += " (a failed message was waiting for its retry; put the queue's timeout into "
                   "the consumer's argument x-consumer-timeout and keep prefetch_count times "
                   "requeue_pause below half of it, or set on_cancel::consume_again)";
    return {end.code, std::make_shared<const close_reason>(std::move(reason))};
}

} // namespace taskwire::detail
