#include <taskwire/detail/calls/work_queue_core.hpp>

#include <functional>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

/// Tasks have their own deadlines, so `confirm_timeout` is long. It only serves to replace a
/// channel that confirms nothing.
constexpr publisher_options task_publishing{.confirm_timeout = std::chrono::minutes{10},
                                            .on_loss = on_loss::publish_again,
                                            .report_unread_failures = false};
constexpr std::chrono::milliseconds election_pause{500};

failure explain_unconfirmed(const publish_outcome& outcome, const std::string& target) {
    if (outcome.what() == publish_outcome::kind::nacked)
        return failure_with(outcome.code(), "queue '" + printable(target) + "' may be full");
    if (outcome.what() == publish_outcome::kind::returned)
        return failure_with(outcome.code(),
                            "there is no queue '" + printable(target) +
                                "'; if this user may not create it, see `taskwire topology`");
    std::string text = outcome.text();
    if (const std::string name = outcome.code().message(); text.starts_with(name))
        text.erase(0, name.size() + 2); // `describe` adds it again, with a colon
    const bool by_peer = outcome.code().category() == reply_category();
    return {outcome.code(), std::make_shared<const close_reason>(
                                close_reason{outcome.code(), std::move(text), by_peer, {}})};
}

} // namespace

work_queue_core::work_queue_core(std::shared_ptr<client_core> owner, std::string_view name,
                                 const work_queue_options& options)
    : client_(std::move(owner)),
      options_(options),
      topology_(std::string{name}, options),
      messages_({.queue = topology_.queue()},
                std::bind_front(&work_queue_topology::choose_delay_queue, &topology_)),
      backoff_timer_(get_strand()),
      tasks_(get_strand()),
      cleanup_timer_(get_strand()),
      flush_(queue(), [this](const failure& cause) { drop_flushed(cause); }) {}

void work_queue_core::open(operation_id operation, result_callback done) {
    if (const auto fault = topology_.check_name())
        return done(fault, {});
    if (options_.timeout.count() <= 0 || options_.task_count_max == 0)
        return done(failure_with(make_error_code(std::errc::invalid_argument),
                                 "a work queue's `timeout` and `task_count_max` must be positive"),
                    {});
    client_->wait_closed(client_watch_, [self = loops_.hold(*this)](const failure& ended) {
        const bool has_failed = ended.reason && ended.reason->code;
        self->end(has_failed ? failure{ended.reason->code, ended.reason}
                             : failure{errc::connection_closed});
    });
    client_->delay_close(client_watch_, deferred(&work_queue_core::on_client_closing),
                         [weak = weak_from_this()](flush_scope scope, flush_callback flushed) {
                             if (const auto self = weak.lock())
                                 self->flush(scope, std::move(flushed));
                             else
                                 flushed(0);
                         });
    start({}, operation, std::move(done));
}

failure work_queue_core::refusal_of(const task_request& request, bool waits_for_room) const {
    if (state_ != state::open)
        return refusal_;
    if (auto fault = request.check())
        return fault;
    if (!waits_for_room && tasks_.size() >= options_.task_count_max)
        return failure_with(errc::window_full, "see work_queue_options::task_count_max");
    if (!waits_for_room && unconfirmed_bytes_ != 0 &&
        unconfirmed_bytes_ + request.body.size() > options_.unconfirmed_bytes_max)
        return failure_with(errc::window_full, "see work_queue_options::unconfirmed_bytes_max");
    return {};
}

void work_queue_core::start(task_request request, operation_id operation, result_callback done,
                            bool waits_for_room) {
    if (const auto refusal = refusal_of(request, waits_for_room)) {
        end_publish(request.observation, refusal, /*was_sent=*/false);
        return done(refusal, {});
    }
    const auto size = request.body.size();
    if (request.id.empty())
        request.id = uuids_.next();
    request.timeout = request.timeout_or(options_.timeout);
    const auto deadline = deadline_after(*request.timeout);
    pending_task task{std::move(request), deadline, operation, std::move(done)};
    const bool is_flushed = flush_.is_stopping() && task.is_unconfirmed();
    task.is_flushed = is_flushed;
    unsent_.insert(tasks_.add(std::move(task)));
    if (is_flushed)
        flush_.add(1, weak_from_this());
    unconfirmed_bytes_ += size;
    tasks_.watch_deadlines(*this, &work_queue_core::expire);
    advance();
}

bool work_queue_core::is_overfull() const {
    return tasks_.size() > options_.task_count_max ||
           (tasks_.size() > 1 && unconfirmed_bytes_ > options_.unconfirmed_bytes_max);
}

// --- steps

void work_queue_core::advance() {
    topology_.set_connection(client_->loss_count());
    if (!unaddressed_.empty() && prepare_replies())
        unsent_.merge(unaddressed_);
    while (!is_in_step_ && !unsent_.empty()) {
        const auto next = tasks_.find(*unsent_.begin());
        if (next->second.request.operation == task_request::kind::call && !prepare_replies()) {
            if (replies_->is_starting())
                break;
            unaddressed_.insert(unsent_.extract(next->first));
            continue;
        }
        is_in_step_ = start_step(next->first, next->second.request);
        if (!is_in_step_)
            publish(next);
    }
    if (state_ == state::closing && tasks_.empty())
        clean_up();
}

/// A delay queue accepts tasks even if its work queue was deleted. So the work queue is checked
/// again before a delay queue is declared.
std::optional<work_queue_topology::declaration>
work_queue_core::next_declaration(task_number number, const task_request& task) {
    auto next = topology_.next(task);
    if (!next || next->queue_role != work_queue_topology::role::delay ||
        std::exchange(rechecked_for_, number) == number)
        return next;
    topology_.forget_work_queue();
    return topology_.next(task);
}

/// Starts the next step that the task needs. Returns false if it can be published now.
bool work_queue_core::start_step(task_number number, const task_request& task) {
    if (std::exchange(needs_new_channel_, false) && publisher_) {
        publisher_->close(step_, deferred(&work_queue_core::on_publisher_closed));
    } else if (const auto next = next_declaration(number, task)) {
        const spec::queue::declare method{.queue = next->queue.name(),
                                          .passive = next->is_passive,
                                          .durable = true,
                                          .arguments = next->queue.arguments()};
        send_request(proto::encode_method(method),
                     deferred(&work_queue_core::on_declared, number, *next));
    } else if (!publisher_) {
        client_->open_publisher(
            task_publishing, step_,
            [weak = weak_from_this(), on_opened = deferred(&work_queue_core::end_step, number)](
                const failure& fault, std::shared_ptr<publisher_core> opened) {
                // Store the publisher at once, so that a close finds it.
                if (const auto self = weak.lock(); self && opened) {
                    opened->expect_confirms_within(self->options_.timeout);
                    opened->leave_flush_to_owner();
                    self->publisher_ = std::move(opened);
                }
                on_opened(fault);
            });
    } else if (task.operation != task_request::kind::open && !publisher_->admits(0)) {
        publisher_->ready(step_, deferred(&work_queue_core::on_room, number));
    } else {
        return false;
    }
    return true;
}

/// After an outage the step is repeated; a refusal ends the task that needed it.
void work_queue_core::end_step(task_number number, const failure& fault) {
    if (is_outage(fault) && !unsent_.empty()) {
        backoff_timer_.expires_after(backoff_.next());
        return backoff_timer_.async_wait(deferred(&work_queue_core::on_backoff_over));
    }
    is_in_step_ = false;
    backoff_.reset();
    if (const auto found = tasks_.find(number); fault && found != tasks_.end())
        fail(found, fault);
}

/// Unlike `client_core::request`, this does not make the client declare the queue again later.
void work_queue_core::send_request(proto::encoded_method method, close_callback done) {
    client_->open_channel(
        0, [self = shared_from_this(), method = std::move(method), done = std::move(done)](
               const failure& fault, const std::shared_ptr<channel_core>& side) mutable {
            if (fault.code == errc::channels_exhausted)
                return done(fault);
            // A failure to open a channel concerns the connection, not the queue.
            if (fault)
                return done({errc::connection_lost});
            self->topology_.set_facts(side->owner().facts());
            side->request(std::move(method), 0,
                          [self, side, done = std::move(done)](
                              const failure& answer, const proto::event::reply* reply) mutable {
                              if (!answer)
                                  self->note_counts(
                                      proto::decoded<spec::queue::declare_ok>(reply->arguments));
                              side->close(0, [answer, done = std::move(done)](
                                                 const failure&) mutable { done(answer); });
                          });
        });
}

void work_queue_core::on_declared(task_number number, const work_queue_topology::declaration& sent,
                                  const failure& answer) {
    end_step(number, is_outage(answer) ? answer : topology_.on_answer(sent, answer));
}

/// A quorum queue without a leader reports neither messages nor consumers, unlike a full one.
void work_queue_core::note_counts(const spec::queue::declare_ok& queue) {
    if (queue.message_count == 0 && queue.consumer_count == 0)
        maybe_leaderless_.emplace(queue.queue);
    else
        maybe_leaderless_.erase(std::string{queue.queue});
}

void work_queue_core::on_publisher_closed(const failure& /*ignored*/) {
    publisher_ = nullptr;
    backoff_timer_.expires_after(
        std::exchange(awaits_election_, false) ? election_pause : std::chrono::milliseconds{0});
    backoff_timer_.async_wait(deferred(&work_queue_core::on_backoff_over));
}

void work_queue_core::on_room(task_number number, const failure& fault) {
    if (publisher_->why_ended().get())
        publisher_ = nullptr;
    end_step(number, fault);
}

// --- confirms and replies

void work_queue_core::publish(task_map::iterator position) {
    auto& [number, task] = *position;
    if (task.request.operation == task_request::kind::open)
        return complete(position, {});
    unsent_.erase(number);
    task.publishing = next_operation();
    std::string_view reply_to;
    if (task.request.operation == task_request::kind::call) {
        task.reply_to = replies_->assign(number);
        reply_to = task.reply_to->name;
    }
    auto message = task.request.build(messages_, reply_to, std::to_string(number));
    if (task.is_repeated) {
        task.target = message.head().method().routing_key;
        task.may_lack_leader = maybe_leaderless_.contains(task.target);
    }
    publisher_->publish(std::move(message), task.publishing,
                        deferred(&work_queue_core::on_outcome, number));
}

/// The broker also nacks or returns a task while its queue is unavailable. So such a task is
/// published once more after its queues have been checked, and again for as long as its queue may
/// lack a leader. A nack also replaces the channel: one that has published to a leaderless queue
/// nacks every message until the old leader's node is back.
/// Source: RabbitMQ 3.10.8, rabbit_fifo_client.erl, enqueue/3.
void work_queue_core::on_outcome(task_number number, const publish_outcome& outcome) {
    const auto found = tasks_.find(number);
    if (found == tasks_.end())
        return;
    pending_task& task = found->second;
    task.publishing = 0;
    if (outcome.confirmed()) {
        task.arrived = arrival::confirmed;
        task.request.observation.end(outcome);
        unconfirmed_bytes_ -= std::exchange(task.request.body, {}).size();
        progress_waiters_.complete_all({});
        if (std::exchange(task.is_flushed, false))
            flush_.on_outcome(/*is_answer=*/true);
        if (task.is_detached)
            fail(found, refusal_);
        else if (task.request.operation == task_request::kind::submit)
            complete(found, {}, task_result{task.request.id});
        return;
    }
    if (outcome.what() == publish_outcome::kind::unknown)
        task.arrived = arrival::unknown;
    task.was_nacked = outcome.what() == publish_outcome::kind::nacked;
    if (task.was_nacked && task.may_lack_leader)
        awaits_election_ = true;
    else if (outcome.what() == publish_outcome::kind::refused || task.is_repeated)
        return fail(found, explain_unconfirmed(outcome, task.target));
    needs_new_channel_ |= task.was_nacked;
    task.is_repeated = true;
    task.reply_to = nullptr;
    topology_.forget();
    unsent_.insert(number);
}

bool work_queue_core::prepare_replies() {
    if (!replies_) {
        reply_queues::handlers report{
            .on_reply = std::bind_front(&work_queue_core::accept, this),
            .on_change = std::bind_front(&work_queue_core::advance, this),
            .on_attempt = [](const reply_queues::address&, const failure&) {},
            .on_lost = std::bind_front(&work_queue_core::on_replies_lost, this),
            .is_awaited_up_to =
                [this](task_number last) {
                    return !tasks_.empty() && tasks_.begin()->first <= last;
                }};
        replies_ = std::make_shared<reply_queues>(client_, topology_.queue(),
                                                  options_.reply_queue_type, std::move(report));
    }
    return replies_->prepare();
}

void work_queue_core::on_replies_lost(const reply_queues::address& lost, const failure& cause,
                                      bool is_new) {
    fail_if(cause, [&](const pending_task& task) {
        return task.request.operation == task_request::kind::call &&
               task.reply_to.get() == (is_new ? nullptr : &lost);
    });
}

/// A reply can come twice, after its call's timeout, or before its task's confirm.
void work_queue_core::accept(const delivery& reply) {
    const auto found = tasks_.find_correlated(reply.properties().correlation_id.value_or(""));
    if (found != tasks_.end() && found->second.request.operation == task_request::kind::call)
        complete(found, {}, {found->second.request.id, reply});
}

} // namespace taskwire::detail
