// The part of consumer_core that carries out the steps of its proto::subscription.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/queue_probe.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/truncate.hpp>

namespace taskwire::detail {
namespace {

constexpr std::size_t consumer_tag_size_max = 255;

timestamp present_time() {
    const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
    return {static_cast<std::uint64_t>(now.time_since_epoch().count())};
}

/// basic.cancel carries no reason.
failure cancel_failure(const std::string& queue) {
    return failure_with(errc::consumer_cancelled,
                        "queue '" + queue +
                            "' was deleted, its node has stopped, or an acknowledgement was late; "
                            "set on_cancel::consume_again to resubscribe");
}

failure auto_delete_refusal(std::string_view call, const std::string& queue,
                            std::string_view remedy) {
    return failure_with(make_error_code(std::errc::operation_not_supported),
                        std::string{call} +
                            " would cancel the consumer, which can delete the "
                            "auto-delete queue '" +
                            queue + "' with its messages; " + std::string{remedy} +
                            ", or declare the queue without auto_delete");
}

} // namespace

proto::subscription_rules consumer_core::rules() const {
    const consumer_options& how = what_.options;
    const bool goes_on = how.on_cancel != on_cancel::end;
    return {.outlives_cancel = goes_on,
            .outlives_late = goes_on && how.outlives_channel,
            .away_time_max = goes_on ? keeper_.retry_refused_for : std::chrono::milliseconds{0},
            .pause_first = how.consume_again_pause,
            .pause_max = how.consume_again_pause_max};
}

void consumer_core::start(std::shared_ptr<channel_core> channel, operation_id operation,
                          close_callback done) {
    channel_ = std::move(channel);
    tags_asked_for_ = 0;
    tags_ = {};
    position_.rewind();
    note_declaration();
    if (what_.options.on_demand) {
        prefetch_sent_ = 0;
        position_.assume_no_stream();
        life_.want(aim::rest);
        return consume(operation, std::move(done));
    }
    life_.become(state::starting);
    prefetch_sent_ = what_.options.prefetch_count;
    const spec::basic::qos qos{.prefetch_count = what_.options.prefetch_count};
    channel_->request(proto::encode_method(qos), operation,
                      [self = shared_from_this(), operation, done = std::move(done)](
                          const failure& what, const proto::event::reply*) mutable {
                          if (what)
                              return done(what);
                          self->consume(operation, std::move(done));
                      });
}

/// After a cancelled wait the broker has a consumer whose tag nobody knows, and which would swallow
/// messages. Only closing the channel ends it.
void consumer_core::join(std::shared_ptr<channel_core> channel, operation_id operation,
                         close_callback done) {
    channel_ = std::move(channel);
    shares_channel_ = true;
    consume(operation, [on = channel_, done = std::move(done)](const failure& what) mutable {
        if (what)
            on->release();
        done(what);
    });
}

/// The consumer is registered while the reply is handled, before any delivery can follow it.
void consumer_core::consume(operation_id operation, close_callback done) {
    if (life_.wants(aim::rest) && !ended_) { // it only needs the channel
        channel_->attach(consumer_tag_, shared_from_this());
        life_.become(state::idle);
        follow_aim();
        return done({});
    }
    life_.become(state::starting);
    if (!std::exchange(has_begun_, true) && keeper_.on_begun)
        keeper_.on_begun();
    if (prefetch_sent_ != what_.options.prefetch_count) { // a refusal also fails what follows
        prefetch_sent_ = what_.options.prefetch_count;
        channel_->request(proto::encode_method(spec::basic::qos{.prefetch_count = prefetch_sent_}),
                          0, [](const failure&, const proto::event::reply*) {});
    }
    const auto tag = fresh_tag();
    is_renewal_due_ = was_paused_ = false;
    demand_ = what_.options.on_demand && !what_.options.no_ack ? prefetch_sent_ : 0;
    note_declaration();
    // A stream needs acknowledgements and a prefetch.
    if (what_.options.no_ack || prefetch_sent_ == 0 || !declared_.may_be_stream)
        position_.assume_no_stream();
    // A consumer that overlaps with the last one leaves no gap, and needs no offset.
    const bool may_guess = keeper_.restore && replaced_tag_.empty();
    // `run` settles every delivery that it takes, so none has to come again.
    const auto arguments = position_.begin(what_.arguments, present_time(), may_guess,
                                           is_run() ? 0 : tags_.seen_at_change);
    const spec::basic::consume consume{.queue = what_.queue,
                                       .consumer_tag = tag,
                                       .no_local = what_.options.no_local,
                                       .no_ack = what_.options.no_ack,
                                       .exclusive = what_.options.exclusive,
                                       .arguments = arguments};
    if (!shares_channel_)
        channel_->expect(weak_from_this());
    channel_->request(proto::encode_method(consume), operation,
                      [self = shared_from_this(), on = channel_, done = std::move(done)](
                          const failure& what, const proto::event::reply* reply) mutable {
                          on->expect({});
                          if (what)
                              return done(what);
                          spec::basic::consume_ok method;
                          wire::reader in{reply->arguments};
                          wire::decode(in, method);
                          if (self->ended_) { // stopped meanwhile
                              const spec::basic::cancel cancel{.consumer_tag = method.consumer_tag};
                              on->request(proto::encode_method(cancel), 0,
                                          [](const failure&, const proto::event::reply*) {});
                              return done(self->ended_);
                          }
                          on->detach(self->consumer_tag_);
                          self->consumer_tag_ = method.consumer_tag;
                          self->life_.become(state::consuming);
                          on->attach(self->consumer_tag_, self);
                          self->is_raising_prefetch_ = false;
                          self->notify(consumer_event::subscribed);
                          self->follow_aim();
                          if (std::exchange(self->may_lack_bindings_, false) && self->heals_queue())
                              self->keeper_.restore(consumer_need::bindings);
                          done({});
                      });
}

/// Deliveries in flight for the last consumer must not be taken for the next one's.
std::string consumer_core::fresh_tag() {
    if (++tags_asked_for_ == 1 || what_.consumer_tag.empty())
        return what_.consumer_tag;
    const auto suffix = "-" + std::to_string(tags_asked_for_);
    return std::string{
               cut_at_character(what_.consumer_tag, consumer_tag_size_max - suffix.size())} +
           suffix;
}

void consumer_core::note_declaration() {
    if (keeper_.topology != nullptr)
        declared_ = declared_queue{*keeper_.topology, what_.queue};
    const auto plan = ending();
    channel_->owner().set_quorum_possible(channel_->id(), plan.awaits_commit);
    channel_->owner().set_close_barrier(channel_->id(), plan.barrier);
}

/// Before RabbitMQ 4.3 the consumer's own timeout does not replace the queue's.
std::optional<std::chrono::milliseconds> consumer_core::consumer_timeout() const {
    auto timeout = what_.arguments.get<std::chrono::milliseconds>("x-consumer-timeout");
    if (const auto declared = declared_.consumer_timeout)
        timeout = std::min(*declared, timeout.value_or(*declared));
    return timeout;
}

void consumer_core::stop(operation_id operation, close_callback done) {
    if (ended_)
        return done({});
    life_.want(aim::end);
    stop_keeping_replaced();
    if (life_.is_at_rest() || life_.is(state::starting)) {
        end_on_open_channel(errc::cancelled);
        return done({});
    }
    life_.become(state::cancelling);
    stop_waiters_.add(operation, std::move(done)); // the request goes on without its waiters
    send_cancel();
}

void consumer_core::send_cancel() {
    if (delays_cancel(&consumer_core::send_cancel))
        return;
    const spec::basic::cancel cancel{.consumer_tag = consumer_tag_};
    channel_->request(proto::encode_method(cancel), 0,
                      [self = shared_from_this()](const failure& what, const proto::event::reply*) {
                          if (!what)
                              self->end_on_open_channel(errc::cancelled);
                          self->stop_waiters_.complete_all(what);
                      });
}

void consumer_core::stop_waiting_for_cancel() {
    end_on_open_channel(errc::cancelled);
    stop_waiters_.complete_all({});
}

/// The consumer stays attached without a tag: it gets no more deliveries, but those that it has
/// become stale when the channel closes.
void consumer_core::end_on_open_channel(errc why) {
    if (channel_ && !channel_->reason()) {
        channel_->detach(consumer_tag_);
        channel_->detach(replaced_tag_);
        channel_->attach(std::string{}, shared_from_this());
    }
    end(why == errc::consumer_cancelled ? cancel_failure(what_.queue) : failure{why});
}

/// A consumer on demand is cancelled all the time, so its program must keep the queue alive.
bool consumer_core::cancel_may_delete_queue() const {
    return declared_.is_auto_delete && !what_.options.on_demand && !life_.wants(aim::end) &&
           !ended_;
}

void consumer_core::aim_for(aim next, operation_id operation, close_callback done) {
    if (ended_)
        return done(ended_);
    is_raising_prefetch_ = false;
    if (next == aim::rest && cancel_may_delete_queue())
        return done(auto_delete_refusal("pause", what_.queue, "stop settling deliveries instead"));
    life_.want(next);
    tags_.seen_at_change = tags_.seen;
    aim_waiters_.add(operation, std::move(done));
    follow_aim();
}

void consumer_core::set_prefetch(std::uint16_t count, operation_id operation, close_callback done) {
    const bool is_change = !what_.options.no_ack && // else the broker ignores it
                           count != what_.options.prefetch_count;
    if (is_change && !may_overlap() && cancel_may_delete_queue())
        return done(auto_delete_refusal("set_prefetch", what_.queue,
                                        "open the consumer without the option exclusive"));
    if (is_change)
        what_.options.prefetch_count = count;
    aim_for(life_.wants(aim::rest) ? aim::rest : aim::consume, operation, std::move(done));
}

void consumer_core::raise_prefetch(std::uint16_t count) {
    what_.options.prefetch_count = count;
    is_raising_prefetch_ = life_.is(state::consuming) && life_.wants(aim::consume);
    follow_aim();
}

void consumer_core::renew_prefetch() {
    if (!may_overlap())
        return;
    is_renewal_due_ = true;
    follow_aim();
}

bool consumer_core::prefetches(std::uint16_t count) const {
    const consumer_options& how = what_.options;
    return how.no_ack || how.prefetch_count == 0 || how.prefetch_count >= count;
}

/// Two consumers of a stream would both get every message.
bool consumer_core::may_overlap() const {
    return !what_.options.exclusive && !what_.options.on_demand &&
           !position_.is_likely(what_.arguments);
}

/// basic.qos holds only for consumers that begin after it. The new one begins first: an auto-delete
/// queue would end with the old one.
/// *Source*: RabbitMQ, rabbit_channel.erl, consumer_prefetch.
void consumer_core::replace() {
    channel_->owner().expect_crossing_deliveries(channel_->id());
    replaced_tag_ = std::exchange(consumer_tag_, {});
    replaced_prefetch_ = prefetch_sent_;
    is_new_standby_ = false;
    keeps_replaced_ = is_raising_prefetch_ && aim_waiters_.empty() && !is_renewal_due_;
    channel_->attach(consumer_tag_, shared_from_this()); // in case the broker cancels the old one
    consume(0, [](const failure&) {});
    if (!keeps_replaced_)
        cancel_replaced();
}

void consumer_core::stop_keeping_replaced() {
    if (std::exchange(keeps_replaced_, false))
        cancel_replaced();
}

/// The cancel precedes the acknowledgements, so that no delivery can cross it. If it could stall a
/// backlog, it waits until the queue is empty.
void consumer_core::hand_over_if_finished(delivery_span finished) {
    const auto count = unsettled_count();
    const auto finished_count = std::ranges::count_if(
        finished, [this](const delivery& message) { return !is_stale(message); });
    if (is_raising_prefetch_ || count < replaced_prefetch_ ||
        !std::cmp_equal(count, finished_count))
        return;
    if (!channel_->owner().facts().cancel_stalls_standby || declared_.is_quorum)
        return stop_keeping_replaced();
    const spec::queue::declare check{.queue = what_.queue, .passive = true};
    channel_->request(
        proto::encode_method(check), 0,
        [self = shared_from_this()](const failure&, const proto::event::reply* reply) {
            if (reply == nullptr)
                return;
            spec::queue::declare_ok answer;
            wire::reader in{reply->arguments};
            wire::decode(in, answer);
            self->is_new_standby_ = answer.message_count != 0;
            if (!self->is_new_standby_ && self->unsettled_count() == 0)
                self->stop_keeping_replaced();
        });
}

void consumer_core::cancel_replaced() {
    channel_->request(proto::encode_method(spec::basic::cancel{.consumer_tag = replaced_tag_}), 0,
                      [self = shared_from_this()](const failure& what, const proto::event::reply*) {
                          self->channel_->detach(std::exchange(self->replaced_tag_, {}));
                          if (!what)
                              self->follow_aim();
                          self->notify(consumer_event::changed);
                      });
}

/// A consumer of a stream has to name its position after a pause; any other must not.
void consumer_core::resume() {
    if (!std::exchange(was_paused_, false) || !position_.is_in_doubt(what_.arguments))
        return consume(0, [](const failure&) {});
    life_.become(state::starting);
    probe_queue_type(0, [self = shared_from_this(), on = channel_](const failure&) {
        if (on->reason())
            return;
        self->life_.become(state::idle);
        self->follow_aim();
    });
}

/// The prefetch is used up, so there is no delivery to wait for. Without a reply to the cancel, the
/// next basic.consume goes out a round trip sooner.
void consumer_core::pause_when_full() {
    if (!life_.is(state::consuming))
        return;
    channel_->owner().cancel_no_wait(channel_->id(), consumer_tag_);
    life_.want(aim::rest);
    life_.become(state::idle);
}

void consumer_core::probe_queue_type(operation_id operation, close_callback done) {
    probe_for_stream(
        channel_->owner(), what_.queue, operation,
        [self = shared_from_this(), done = std::move(done)](const failure& outcome) mutable {
            self->position_.probed(outcome ? reason_of(outcome) : close_reason{});
            done({});
        });
}

/// A refusal closes the channel. At rest the consumer stays attached to that, to end with it.
void consumer_core::follow_aim() {
    using step = proto::subscription::step;
    if (ended_ || life_.wants(aim::end))
        return;
    if (!aim_waiters_.empty() || is_renewal_due_)
        stop_keeping_replaced();
    if (!replaced_tag_.empty())
        return;
    const bool is_outdated = life_.is(state::consuming) && life_.wants(aim::consume) &&
                             (is_renewal_due_ || prefetch_sent_ != what_.options.prefetch_count);
    if ((is_outdated || life_.next() == step::cancel) && delays_cancel(&consumer_core::follow_aim))
        return;
    if (is_outdated && may_overlap())
        return replace();
    if (life_.is_as_wanted() && !is_outdated)
        return aim_waiters_.complete_all({});
    if (life_.next() == step::consume && !channel_->reason())
        return resume();
    if (life_.next() != step::cancel && !is_outdated)
        return;
    life_.become(state::cancelling);
    const spec::basic::cancel cancel{.consumer_tag = consumer_tag_};
    channel_->request(proto::encode_method(cancel), 0,
                      [self = shared_from_this()](const failure& what, const proto::event::reply*) {
                          if (what || !self->life_.is(state::cancelling))
                              return;
                          self->life_.become(state::idle);
                          self->was_paused_ = true;
                          self->may_lack_bindings_ = self->heals_queue();
                          self->follow_aim();
                      });
}

} // namespace taskwire::detail
