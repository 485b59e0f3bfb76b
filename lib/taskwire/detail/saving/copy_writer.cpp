#include <taskwire/detail/saving/copy_writer.hpp>

#include <limits>
#include <utility>

#include <taskwire/detail/publishing/publisher_core.hpp>
#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

/// How long a copy waits for a connection, and for its confirm: half of RabbitMQ's default
/// acknowledgement timeout.
constexpr std::chrono::minutes copy_wait_max{15};
/// In the last minute of its delay, a task comes back every ten seconds. This time is longer, so
/// that the connection stays open in between.
constexpr std::chrono::seconds writer_idle_time{15};
/// For this long after a refusal, further copies to the same queue fail without being sent. The
/// broker logs each refusal, and a program may requeue its message hundreds of times a second.
constexpr std::chrono::seconds refusal_time{5};
/// How often a copy is retried after a lost connection or a deleted queue. The number is limited
/// because the copy itself may be the cause.
constexpr unsigned copy_retry_max = 3;

/// The publisher needs no limits on waiting messages, because the consumers' prefetch already
/// limits the number of copies.
constexpr publisher_options copy_publishing{
    .waiting_count_max = std::numeric_limits<std::uint32_t>::max(),
    .waiting_bytes_max = std::numeric_limits<std::size_t>::max() / 2,
    .confirm_timeout = copy_wait_max,
    .on_loss = on_loss::report,
    .report_unread_failures = false};

void declare_on_side_channel(session& connection, const spec::queue::declare& method,
                             close_callback done) {
    try_on_side_channel(
        connection, [](channel_core&) {}, proto::encode_method(method), 0, std::move(done));
}

} // namespace

std::shared_ptr<copy_writer> copy_writer::shared_by(completion_queue& queue) {
    auto& shared = queue.records();
    if (const auto existing = shared.copies.lock())
        return std::static_pointer_cast<copy_writer>(existing);
    auto created = std::make_shared<copy_writer>(queue);
    shared.copies = created;
    shared.status->has_made_copies = true;
    return created;
}

copy_writer::copy_writer(completion_queue& queue)
    : pending_copies{[this](callback<> done) { flush_and_disconnect(std::move(done)); },
                     [this] { give_up_and_disconnect(); }},
      queue_(queue.shared_from_this()),
      timer_(queue.get_strand()) {}

void copy_writer::add_user(std::weak_ptr<delivery_saver> user) {
    std::erase_if(users_, [](const auto& each) { return each.expired(); });
    users_.push_back(std::move(user));
}

void copy_writer::write(std::shared_ptr<const delivery> message, std::shared_ptr<session> origin,
                        copy_order order, close_callback done) {
    if (const auto last = refusals_.find(order.target.name());
        last != refusals_.end() && now() < last->second.expires_at)
        return queue_->push(
            [fault = last->second.fault, done = std::move(done)]() mutable { done(fault); });
    waiting_.push_back(
        std::make_shared<job>(job{std::move(message), std::move(origin), std::move(order),
                                  std::move(done), deadline_after(copy_wait_max)}));
    advance();
}

/// Makes the callback for a step that prepares a connection, a queue or a publisher. It queues
/// `next`, so that `next` does not run inside a state transition of the session. `next` is skipped
/// if the writer no longer uses that session.
template <class Function>
auto copy_writer::on_step_end(const Function& next) {
    is_preparing_ = true;
    return
        [weak = weak_from_this(), asked = std::weak_ptr{session_}, next](const auto&... results) {
            const auto self = weak.lock();
            if (!self)
                return;
            self->queue_->push([self, asked, next, results...] {
                if (!self->session_ || self->session_ != asked.lock())
                    return;
                self->is_preparing_ = false;
                next(results...);
                self->advance();
            });
        };
}

void copy_writer::advance() {
    while (!waiting_.empty() && !is_preparing_) {
        const auto first = waiting_.front();
        const auto publisher = publishers_.find(first->target());
        if (has_ended_) {
            finish_first({errc::connection_closed});
        } else if (!session_ || session_->has_ended()) {
            connect();
        } else if (publisher == publishers_.end() || publisher->second->why_ended().get()) {
            first->order.needs_planned_arguments ? declare_queue(first->order)
                                                 : check_queue(first->target());
        } else {
            waiting_.pop_front();
            publish(*publisher->second, first);
        }
    }
    if (session_)
        disconnect_when_idle();
}

// --- connecting and declaring

void copy_writer::connect() {
    publishers_.clear();
    const auto& make_session = queue_->records().make_second_session;
    session_ = make_session ? make_session() : nullptr;
    owns_session_ = session_ != nullptr;
    if (!session_)
        return on_connect_failed({errc::connection_closed});
    session_->start(next_operation(), on_step_end([this](const failure& fault) {
                        if (fault)
                            on_connect_failed(fault);
                        else
                            pause_.reset();
                    }));
}

/// Falls back to the connection on which the message was delivered. If that connection is gone too,
/// the broker is probably down, and may have discarded the message. A client then keeps trying to
/// connect, because it has the only copy.
void copy_writer::on_connect_failed(const failure& fault) {
    const bool may_reconnect = std::exchange(owns_session_, false);
    const job& first = *waiting_.front();
    session_ = first.origin->has_ended() ? nullptr : first.origin;
    if (session_)
        return;
    if (!may_reconnect || now() >= first.deadline)
        return finish_first(fault);
    is_preparing_ = true;
    timer_.expires_after(pause_.next());
    timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
        if (stopped)
            return;
        self->is_preparing_ = false;
        self->advance();
    });
}

/// A user who may not check or declare a queue may still be allowed to publish to it.
void copy_writer::check_queue(const std::string& queue) {
    declare_on_side_channel(*session_, {.queue = queue, .passive = true, .durable = false},
                            on_step_end([this, queue](const failure& fault) {
                                if (fault.code == reply_code::not_found)
                                    declare_queue(waiting_.front()->order);
                                else if (!fault || fault.code == reply_code::access_refused)
                                    open_publisher_for(queue);
                                else
                                    on_step_failed(fault);
                            }));
}

/// An existing queue with other arguments is accepted as a failed queue, but not as a retry queue,
/// where it could lose a task.
void copy_writer::declare_queue(const copy_order& order) {
    const auto on_answer = [this, queue = order.target.name(),
                            is_strict = order.needs_planned_arguments](const failure& fault) {
        const bool is_usable = is_strict ? fault.code == reply_code::access_refused
                                         : reason_of(fault).text.contains("inequivalent arg");
        if (!fault || is_usable)
            open_publisher_for(queue);
        else
            on_step_failed(fault);
    };
    declare_on_side_channel(*session_,
                            {.queue = order.target.name(), .arguments = order.target.arguments()},
                            on_step_end(on_answer));
}

void copy_writer::open_publisher_for(const std::string& queue) {
    open_publisher(*session_, copy_publishing, 0,
                   on_step_end([this, queue](const failure& fault, const auto& publisher) {
                       if (fault)
                           on_step_failed(fault);
                       else
                           publishers_[queue] = publisher;
                   }));
}

void copy_writer::on_step_failed(const failure& fault) {
    if (session_->has_ended() && waiting_.front()->retry_count++ < copy_retry_max)
        return;
    const auto queue = waiting_.front()->target();
    for (const auto& each : std::exchange(waiting_, {}))
        if (each->target() == queue)
            finish(each, fault);
        else
            waiting_.push_back(each);
}

// --- publishing

void copy_writer::publish(publisher_core& publisher, const job_ptr& next) {
    if (!next->copy)
        next->copy = next->order.make_copy(next->message->properties(), uuids_.next(),
                                           session_->login().credentials.user);
    ++unconfirmed_count_;
    publisher.publish({.routing_key = next->target()}, next->copy->properties(),
                      offered_body{next->message->body()}, 0,
                      [weak = weak_from_this(), next](publish_outcome&& outcome) {
                          if (const auto self = weak.lock())
                              self->queue_->push([self, next, outcome = std::move(outcome)] {
                                  self->on_outcome(next, outcome);
                              });
                      });
}

void copy_writer::on_outcome(const job_ptr& sent, const publish_outcome& outcome) {
    --unconfirmed_count_;
    const bool is_queue_gone = outcome.status() == publish_outcome::kind::returned;
    const bool is_connection_gone = !session_ || session_->has_ended();
    const bool is_too_large = outcome.code() == errc::header_exceeds_frame_max;
    if (outcome.confirmed())
        finish(sent, {});
    else if ((is_too_large && sent->copy && sent->copy->shrink()) ||
             ((is_queue_gone || is_connection_gone) && sent->retry_count++ < copy_retry_max))
        waiting_.push_back(sent);
    else
        finish(sent, failure_with(outcome.code(), outcome.text()));
    if (is_queue_gone)
        if (const auto publisher = publishers_.extract(sent->target()))
            publisher.mapped()->release({});
    advance();
}

void copy_writer::finish(const job_ptr& ended, const failure& fault) {
    if (fault.code == reply_code::access_refused || fault.code == reply_code::precondition_failed ||
        fault.code == reply_code::no_route)
        refusals_[ended->target()] = {fault, deadline_after(refusal_time)};
    queue_->push([ended, fault] { ended->done(fault); });
}

void copy_writer::finish_first(const failure& fault) {
    finish(waiting_.front(), fault);
    waiting_.pop_front();
}

// --- ending

void copy_writer::flush_and_disconnect(callback<> done) {
    const auto user_count = std::make_shared<std::size_t>(1);
    const auto on_user_flushed = [weak = weak_from_this(), user_count,
                                  done = std::make_shared<callback<>>(std::move(done))] {
        if (--*user_count != 0)
            return;
        if (const auto self = weak.lock())
            self->disconnect(std::move(*done));
        else
            (*done)();
    };
    for (const auto& each : std::vector(users_))
        if (const auto user = each.lock()) {
            ++*user_count;
            user->flush(on_user_flushed);
        }
    on_user_flushed();
}

void copy_writer::give_up_and_disconnect() {
    has_ended_ = true;
    for (const auto& each : std::vector(users_))
        if (const auto user = each.lock())
            user->give_up();
    disconnect([] {});
}

/// A blocked connection is dropped, because the broker would not answer its close.
void copy_writer::disconnect(callback<> done) {
    timer_.cancel();
    is_preparing_ = false;
    while (!waiting_.empty())
        finish_first({errc::connection_closed});
    const auto publishers = std::exchange(publishers_, {});
    const auto used = std::exchange(session_, nullptr);
    if (!std::exchange(owns_session_, false)) {
        for (const auto& [queue, publisher] : publishers)
            publisher->release({});
        return queue_->push(std::move(done));
    }
    if (used->machine().blocked())
        used->drop(errc::connection_closed);
    used->close(0, [queue = queue_, done = std::move(done)](const failure&) mutable {
        queue->push(std::move(done));
    });
}

void copy_writer::disconnect_when_idle() {
    timer_.expires_after(writer_idle_time);
    timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
        if (stopped || !self->session_)
            return;
        if (self->waiting_.empty() && self->unconfirmed_count_ == 0)
            self->disconnect([] {});
        else
            self->disconnect_when_idle();
    });
}

} // namespace taskwire::detail
