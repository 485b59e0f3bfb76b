#include <taskwire/detail/handlers/handler_driver.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/url_passwords.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

failure invalid_options(std::string text) {
    return failure_with(make_error_code(asio::error::invalid_argument), std::move(text));
}

bool keeps_order(const consumer_core& consumer) {
    return consumer.declared().has_single_active_consumer ||
           consumer.options().on_close == on_close::keep_order;
}

} // namespace

bool is_orderly(const failure& end, const channel_core& channel) {
    if (!end.reason)
        return end.code == errc::cancelled || end.code == errc::channel_closed;
    return !end.reason->code ||
           (end.reason == channel.reason() && end.code == errc::connection_closed);
}

failure refusal_of_run(const consumer_core& consumer, std::uint16_t count,
                       const std::optional<batch_options>& batching) {
    if (count == 0)
        return invalid_options("run_options::concurrency is 0: give 1 or more");
    if (batching && batching->size_max == 0)
        return invalid_options("batch_options::size_max is 0: give 1 or more");
    if (batching && batching->bytes_max == 0)
        return invalid_options("batch_options::bytes_max is 0: give 1 or more");
    const auto demand = handler_demand{count, batching}.delivery_count();
    if (consumer.prefetches(demand) ||
        (consumer.may_overlap() && !(batching && keeps_order(consumer))))
        return {};
    return invalid_options(std::string{batching ? "batch_options::size_max, for each handler,"
                                                : "run_options::concurrency"} +
                           " is above the consumer's prefetch_count, and this consumer cannot "
                           "safely subscribe again: raise that to " +
                           std::to_string(demand));
}

handler_failure failure_of_handler(const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const permanent_error& permanent) {
        return {mask_url_passwords(permanent.what()), /*is_permanent=*/true};
    } catch (...) {
        return {mask_url_passwords(what_of(thrown))};
    }
}

handler_driver::handler_driver(std::shared_ptr<consumer_core> consumer, const run_options& options,
                               bool is_event_loop)
    : consumer_(std::move(consumer)),
      options_(options),
      is_event_loop_(is_event_loop),
      machine_(make_port(), options, is_event_loop),
      replier_(std::make_shared<replier>(consumer_)),
      timer_(consumer_->get_strand()) {
    consumer_->listener() = {.on_event = std::bind_front(&handler_driver::on_event, this),
                             .withholds_any =
                                 std::bind_front(&handler_machine::withholds_any, &machine_),
                             .withholds = std::bind_front(&handler_machine::withholds, &machine_)};
}

handler_driver::~handler_driver() {
    consumer_->listener() = {};
    consumer_->set_run(false);
}

consumer_port handler_driver::make_port() {
    auto& core = *consumer_;
    return {.now = now,
            .status = [&core]() -> consumer_status {
                return {.ready = core.ready(),
                        .ready_bytes = core.ready_bytes(),
                        .prefetch = core.options().no_ack ? std::uint16_t{0}
                                                          : core.options().prefetch_count,
                        .is_prefetch_used_up = core.is_prefetch_used_up(),
                        .is_raising_prefetch = core.is_raising_prefetch(),
                        .has_two_subscriptions = core.has_two_subscriptions(),
                        .is_ending = core.is_ending(),
                        .has_ended = core.has_ended()};
            },
            .is_on_hold = [&core] { return core.is_holding(); },
            .is_stale = [&core](delivery_id message) { return core.is_stale(message); },
            .facts_of = std::bind_front(&handler_driver::facts_of, this),
            .take = [&core] { return core.take(); },
            .put_back = std::bind_front(&consumer_core::take_back, &core),
            .acknowledge = [&core](delivery_span batch,
                                   bool is_urgent) { core.acknowledge(batch, is_urgent); },
            .requeue = std::bind_front(&handler_driver::requeue, this),
            .give_back = std::bind_front(&consumer_core::give_back, &core),
            .give_up = std::bind_front(&handler_driver::give_up, this),
            .raise_prefetch = std::bind_front(&consumer_core::raise_prefetch, &core),
            .renew_prefetch = std::bind_front(&consumer_core::renew_prefetch, &core),
            .probe_queue_type = std::bind_front(&handler_driver::probe_queue_type, this)};
}

failure_facts handler_driver::facts_of(const delivery& message) const {
    const auto& core = *consumer_;
    const auto& declared = core.declared();
    return {.cannot_requeue = core.cannot_requeue(message),
            .is_no_ack = core.options().no_ack,
            .is_stream = core.is_certainly_stream(),
            .may_be_stream = core.may_be_from_stream(message.redelivered()),
            .is_temporary_queue = core.has_temporary_queue(),
            .names_failed_queue = core.names_failed_queue(),
            .needs_order = keeps_order(core) || options_.deferred_count_max == 0,
            .has_free_requeue = core.has_free_requeue(),
            .uses_prefetch = core.is_subscribed_as(message.consumer_tag()),
            .declared = declared,
            .limits = {declared.may_be_quorum, core.consumer_timeout()}};
}

/// Delayed acknowledgements can take up half of the prefetch. The buffer has room for the batches
/// that arrive while all handlers work.
void handler_driver::set_handlers(std::uint16_t count,
                                  const std::optional<batch_options>& batching) {
    handler_demand demand{count, batching};
    if (consumer_->may_overlap())
        demand.prefetch_factor = consumer_->options().ack_delay > duration::zero() ? 2 : 1;
    consumer_->reserve(std::size_t{batching ? 2U : 1U} * demand.delivery_count());
    consumer_->set_run(count != 0 && !is_event_loop_);
    machine_.set_handlers(demand);
    advance();
}

bool handler_driver::take_call(handler_call& call) {
    const bool is_taken = machine_.take_call(call);
    if (!is_taken || !call_waiters_.empty())
        advance();
    return is_taken;
}

void handler_driver::await_call(operation_id operation, close_callback done) {
    call_waiters_.add(operation, std::move(done));
    advance();
}

void handler_driver::await_decisions(close_callback done) {
    if (!machine_.is_probing())
        return done({});
    decision_waiters_.add(0, std::move(done));
}

std::string handler_driver::on_threw(handler_call call, handler_failure thrown) {
    auto text = describe(failure_with(errc::handler_failed, thrown.cause));
    if (call.batch.size() > 1)
        text += " (in a batch of " + std::to_string(call.batch.size()) + ")";
    log(consumer_->queue(), log_level::warning, text, "queue " + consumer_->queue_name());
    machine_.on_threw(std::move(call), std::move(thrown));
    arm_timer();
    return consumer_->queue().records().on_log
               ? ""
               : printable("the consumer of '" + consumer_->queue_name() + "': " + text);
}

void handler_driver::on_abandoned(delivery_span batch) {
    for (const auto& message : batch)
        consumer_->return_unfinished(message, message.redelivered());
}

void handler_driver::release() {
    machine_.release();
    call_waiters_.empty() ? arm_timer() : advance();
}

void handler_driver::advance() {
    const bool is_call_due = machine_.advance();
    arm_timer();
    if (call_waiters_.empty())
        return;
    if (is_call_due)
        call_waiters_.complete_first({});
    else if (machine_.is_exhausted())
        call_waiters_.complete_all({});
}

/// An action of the machine can cause an event, and deliveries arrive in bursts. So the machine
/// advances a little later.
void handler_driver::on_event(consumer_event event) {
    if (event == consumer_event::abandoned)
        return call_waiters_.abandon();
    if (event == consumer_event::interrupted) {
        replier_->on_interrupted();
        machine_.on_interrupted();
        arm_timer();
    }
    if (call_waiters_.empty() || std::exchange(is_advance_due_, true))
        return;
    consumer_->queue().push([weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
            self->is_advance_due_ = false;
            self->advance();
        }
    });
}

/// A later deadline leaves the timer running, which saves a system call for each batch.
void handler_driver::arm_timer() {
    const auto deadline = machine_.deadline();
    if (deadline >= timer_deadline_ && (timer_deadline_ == never || !consumer_->has_ended()))
        return;
    timer_.expires_at(timer_deadline_ = deadline);
    if (deadline == never)
        return;
    timer_.async_wait([weak = weak_from_this()](std::error_code stopped) {
        const auto self = weak.lock();
        if (!self || stopped)
            return;
        self->timer_deadline_ = never;
        self->machine_.on_timer();
        self->advance();
    });
}

/// RabbitMQ 4.3 counts a reject as a failure, but not a nack.
void handler_driver::requeue(delivery_id message) {
    if (consumer_->leaves_requeues_to_close())
        return;
    const auto [channel, tag] = message;
    if (options_.on_throw == on_throw::requeue_uncounted)
        consumer_->settle(channel, spec::basic::nack{tag, false, true});
    else
        consumer_->settle(channel, spec::basic::reject{tag, true});
}

void handler_driver::give_up(const delivery& message, failure_action action,
                             const std::string& cause, std::uint64_t failure_count) {
    const auto on_refused = [weak = weak_from_this()](const delivery& refused) {
        if (const auto self = weak.lock()) {
            self->machine_.on_copy_refused(refused);
            self->arm_timer();
        }
    };
    const auto settle = [&] {
        const auto [channel, tag] = message.id();
        if (action == failure_action::move_to_failed_queue)
            consumer_->move_to_failed_queue(message.clone(), cause, failure_count, on_refused);
        else if (action == failure_action::reject)
            consumer_->settle(channel, spec::basic::reject{tag, false});
        else if (!consumer_->options().no_ack)
            consumer_->settle(channel, spec::basic::ack{tag});
    };
    if (replies_to_failed_calls_)
        replier_->reply_and_settle(message, error_response(cause), settle);
    else
        settle();
}

void handler_driver::probe_queue_type() {
    consumer_->probe_queue_type(0, [self = shared_from_this()](const failure&) {
        self->consumer_->queue().push([self] {
            self->machine_.on_probed();
            self->decision_waiters_.complete_all({});
            self->advance();
        });
    });
}

failure handler_driver::with_remedy(const failure& end) const {
    auto reason = reason_of(end);
    const auto cause = proto::interruption_of(reason);
    if (!machine_.was_holding_at_end() ||
        (cause != proto::interruption::late && cause != proto::interruption::cancelled))
        return end;
    reason.text += " (a failed message was waiting for its retry; put the queue's timeout into "
                   "the consumer's argument x-consumer-timeout and keep prefetch_count times "
                   "requeue_pause below half of it, or set on_cancel::consume_again)";
    return {end.code, std::make_shared<const close_reason>(std::move(reason))};
}

} // namespace taskwire::detail
