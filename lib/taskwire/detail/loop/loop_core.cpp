#include <taskwire/detail/loop/loop_core.hpp>

namespace taskwire::detail {
namespace {

/// Limits the retries of a declaration that kills every connection, for example at a proxy.
constexpr unsigned declaration_attempt_max = 5;

/// Recovery repeats these methods on every connection, so sending one twice does no harm.
bool is_declaration(method_id method) {
    return method == spec::queue::declare::id || method == spec::queue::bind::id ||
           method == spec::exchange::declare::id || method == spec::exchange::bind::id;
}

/// These methods could change the fate of an earlier message if they overtook it, so they wait for
/// its outcome.
bool is_destructive(method_id method) {
    return method == spec::queue::unbind::id || method == spec::queue::delete_::id ||
           method == spec::queue::purge::id || method == spec::exchange::unbind::id ||
           method == spec::exchange::delete_::id;
}

client_options with_waiting_requests(client_options options) {
    if (options.request_wait.count() <= 0)
        options.request_wait = std::chrono::milliseconds::max();
    return options;
}

} // namespace

loop_core::loop_core(const std::shared_ptr<client_thread>& thread, client_options options,
                     const publisher_options& publishing)
    : thread_(*thread),
      callbacks_(thread),
      requests_outlast_outage_(options.request_wait.count() <= 0),
      client_(std::make_shared<client_core>(
          std::make_shared<completion_queue>(thread->get_strand()),
          callbacks_.adopt(with_waiting_requests(std::move(options))), &callbacks_.host)),
      consumers_(*client_, thread_),
      step_timer_(thread->get_strand()),
      flush_(client_->queue(), [this](const failure&) { disconnect(); }),
      drain_timer_(thread->get_strand(), never) {
    open_publisher(default_publisher, publishing);
    client_->watch_outages([this] {
        cancel_all_out_of_turn();
        continue_closing();
    });
}

void loop_core::start(close_callback on_closed) {
    on_closed_ = std::move(on_closed);
    client_->wait_closed(0, [this](const failure& ending) {
        if (ending.reason->code)
            end_reason_ = {ending.reason->code, ending.reason};
        else if (!end_reason_)
            end_reason_ = client_->close_failure();
        is_disconnected_ = true;
        continue_closing();
    });
    client_->start(0, [](const failure&) {});
}

void loop_core::add_step(callback<> step) {
    ++added_step_count_;
    steps_.push_back(std::move(step));
    if (steps_.size() == 1)
        steps_.front()();
}

/// The cores call back inside a state transition, so the next step starts after that.
void loop_core::finish_step() {
    client_->queue().push([this] {
        steps_.pop_front();
        for (const auto& [number, publisher] : publishers_)
            publisher->on_step_done();
        if (!steps_.empty())
            steps_.front()();
        continue_closing();
    });
}

void loop_core::request(proto::encoded_method method, reply_callback done) {
    if (is_closing_)
        return done({errc::connection_closed}, nullptr);
    const bool follows_messages = is_destructive(method.id);
    callback<> step = [this, method = std::move(method), done = std::move(done)]() mutable {
        send(method, std::move(done), 1);
    };
    if (follows_messages)
        add_step([this, next = std::move(step)]() mutable { await_outcomes(std::move(next)); });
    else
        add_step(std::move(step));
}

bool loop_core::has_earlier_messages() const {
    return !message_counts_.empty() && message_counts_.begin()->first <= done_step_count();
}

void loop_core::await_outcomes(callback<> next) {
    if (!has_earlier_messages())
        return next();
    after_outcomes_ = std::move(next);
    watch_outcomes();
    cancel_all_out_of_turn();
}

/// Sends the request anyway if the earlier messages have no outcome within the confirm timeout.
/// During an outage the wait continues, if the request would only wait for the connection next.
void loop_core::watch_outcomes() {
    step_timer_.expires_at(deadline_after(confirm_timeout_));
    step_timer_.async_wait([this, step = done_step_count()](std::error_code stopped) {
        if (stopped || !after_outcomes_ || step != done_step_count())
            return;
        if (requests_outlast_outage_ && !client_->is_connected())
            watch_outcomes();
        else
            after_outcomes_();
    });
}

/// Repeats a declaration that a connection loss has interrupted, but not one that has timed out
/// waiting for a connection. The two differ in `last_fault`: an interrupted request fails before
/// the client has recorded the outage.
void loop_core::send(const proto::encoded_method& method, reply_callback done, unsigned attempt) {
    auto on_reply = [this, method, attempt, done = std::move(done)](
                        const failure& fault, const proto::event::reply* reply) mutable {
        const bool is_interrupted =
            is_outage(fault) && fault.reason && !client_->is_connected() && !client_->last_fault();
        if (is_interrupted && is_declaration(method.id) && attempt < declaration_attempt_max)
            return send(method, std::move(done), attempt + 1);
        if (is_delayed_by_alarm(fault) && is_declaration(method.id))
            return send(method, std::move(done), attempt);
        done(fault, reply);
        finish_step();
    };
    client_->request(method, 0, std::move(on_reply));
}

bool loop_core::is_delayed_by_alarm(const failure& fault) const {
    return fault.code == errc::request_timed_out && client_->is_blocked();
}

void loop_core::open_publisher(std::uint64_t number, const publisher_options& options) {
    publishers_[number] = std::make_shared<loop_publisher>(*client_, options, done_step_count());
    confirm_timeout_ = std::max(confirm_timeout_, options.confirm_timeout);
}

void loop_core::close_publisher(std::uint64_t number) {
    add_step([this, number] {
        publishers_.extract(number).mapped()->close();
        finish_step();
    });
}

void loop_core::publish(std::uint64_t number, outgoing message, publish_callback done) {
    if (is_closing_)
        return done(refused_outcome({errc::connection_closed}));
    const auto step_count = added_step_count_;
    ++message_counts_[step_count];
    publishers_.at(number)->publish(
        std::move(message), step_count,
        [this, step_count, done = std::move(done)](publish_outcome&& outcome) mutable {
            const bool is_answer = proto::is_answer(outcome.status());
            done(std::move(outcome));
            on_outcome(step_count, is_answer);
        });
}

void loop_core::on_outcome(std::uint64_t step_count, bool is_answer) {
    if (--message_counts_[step_count] == 0)
        message_counts_.erase(step_count);
    if (after_outcomes_ && !has_earlier_messages())
        client_->queue().push([next = std::move(after_outcomes_)]() mutable { next(); });
    flush_.on_outcome(is_answer);
    continue_closing();
}

void loop_core::close(std::chrono::milliseconds drain_timeout) {
    if (!std::exchange(is_closing_, true))
        begin_closing();
    flush_.wait([this, drain_timeout](std::size_t) { limit_drain(drain_timeout); });
    if (!message_counts_.empty()) // the pause before the next attempt may outlast the flush
        client_->retry_now();
    continue_closing();
}

/// This class runs its own flush, because the client does not know the messages that still wait for
/// an earlier step.
void loop_core::begin_closing() {
    for (const auto& [step_count, message_count] : message_counts_)
        flush_.add(message_count, client_);
    flush_.wait([this](std::size_t dropped_count) {
        if (dropped_count != 0)
            end_reason_ =
                flush_failure(dropped_count, timeout_of(*client_, "flush_timeout").reason->text);
    });
    add_step([this] {
        consumers_.wind_down();
        finish_step();
    });
}

void loop_core::limit_drain(std::chrono::milliseconds drain_timeout) {
    const auto deadline = deadline_after(drain_timeout);
    if (drain_timer_.expiry() <= deadline)
        return;
    drain_timer_.expires_at(deadline);
    drain_timer_.async_wait([this](std::error_code stopped) {
        if (stopped || client_->why_ended().get())
            return;
        if (!is_drained())
            end_reason_ = timeout_of(*client_, "drain_timeout");
        disconnect();
    });
}

void loop_core::shut_down(std::chrono::milliseconds drain_timeout) {
    is_loop_gone_ = true;
    client_->queue().records().on_log = nullptr; // a warning of lost attempts then goes to stderr
    client_->limit_commit_wait(deadline_after(drain_timeout));
    close(drain_timeout);
    if (client_->queue().records().copies.expired()) // else the caller waits for the copies too
        flush_.wait([this](std::size_t) { thread_.resume_caller(); });
    client_->wait_closed(0, [this](const failure&) {
        thread_.resume_caller();
        thread_.stop();
    });
}

/// During an outage, closing waits only for published messages, not for requests.
bool loop_core::is_drained() const {
    return message_counts_.empty() && (steps_.empty() || client_->last_fault());
}

void loop_core::continue_closing() {
    if (is_disconnected_) {
        if (on_closed_ && steps_.empty() && message_counts_.empty() && consumer_count_ == 0)
            on_closed_(end_reason_);
    } else if (is_closing_ && is_drained()) {
        // The disconnect is queued behind the program's callbacks, because the callback of a
        // publish may still settle a delivery.
        const auto post_disconnect = [this] { thread_.post([this] { disconnect(); }); };
        if (is_loop_gone_)
            post_disconnect();
        else
            thread_.loop.post(post_disconnect);
    }
}

void loop_core::disconnect() {
    consumers_.prepare_disconnect();
    client_->close_at_once(0, {});
}

} // namespace taskwire::detail
