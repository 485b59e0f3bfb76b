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
      client_(std::make_shared<client_core>(
          std::make_shared<completion_queue>(thread->get_strand()),
          callbacks_.adopt(with_waiting_requests(std::move(options))), &callbacks_.host)),
      publisher_(*client_, publishing),
      consumers_(*client_, thread_, [this] { continue_closing(); }),
      drain_timer_(thread->get_strand()) {}

void loop_core::start(close_callback on_closed) {
    on_closed_ = std::move(on_closed);
    client_->wait_closed(0, [this](const failure& ending) {
        if (ending.reason->code)
            end_reason_ = {ending.reason->code, ending.reason};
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
        publisher_.on_step_done();
        if (!steps_.empty())
            steps_.front()();
        continue_closing();
    });
}

void loop_core::request(proto::encoded_method method, reply_callback done) {
    if (is_closing_)
        return done({errc::connection_closed}, nullptr);
    add_step([this, method = std::move(method), done = std::move(done)]() mutable {
        send(method, std::move(done), 1);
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

void loop_core::publish(outgoing message, publish_callback done) {
    if (is_closing_)
        return done(refused_outcome({errc::connection_closed}));
    ++message_count_;
    publisher_.publish(std::move(message), added_step_count_,
                       [this, done = std::move(done)](publish_outcome&& outcome) mutable {
                           done(std::move(outcome));
                           --message_count_;
                           continue_closing();
                       });
}

void loop_core::consume(std::uint64_t number, consumer_request subscription,
                        loop_consumers::handlers program) {
    if (is_closing_)
        return program.on_end({errc::connection_closed});
    ++consumer_count_;
    program.on_end = [this, on_end = std::move(program.on_end)](const failure& reason) {
        const bool is_asked_for = reason.code == errc::cancelled ||
                                  (is_closing_ && reason.code == errc::connection_closed);
        on_end(is_asked_for ? failure{} : reason);
        --consumer_count_;
        continue_closing();
    };
    add_step(std::bind_front(&loop_core::open_consumer, this, number, std::move(subscription),
                             std::move(program)));
}

void loop_core::open_consumer(std::uint64_t number, const consumer_request& subscription,
                              const loop_consumers::handlers& program) {
    const auto on_opened = [this, number, subscription,
                            program](const failure& fault, std::shared_ptr<consumer_core> core) {
        if (is_delayed_by_alarm(fault))
            return open_consumer(number, subscription, program);
        if (fault)
            program.on_end(fault);
        else
            consumers_.add(number, std::move(core), program);
        finish_step();
    };
    if (is_closing_)
        on_opened({errc::cancelled}, nullptr);
    else
        client_->open_consumer(subscription, 0, on_opened);
}

/// The step waits for basic.cancel-ok. On RabbitMQ 3.10, closing before that answer could drop
/// earlier acknowledgements.
void loop_core::cancel(std::uint64_t number) {
    add_step(
        [this, number] { consumers_.cancel(number, [this](const failure&) { finish_step(); }); });
}

void loop_core::close(std::chrono::milliseconds drain_timeout) {
    const auto deadline = deadline_after(drain_timeout);
    if (!std::exchange(is_closing_, true))
        add_step([this] {
            consumers_.cancel_dispensable();
            finish_step();
        });
    else if (drain_timer_.expiry() <= deadline)
        return;
    drain_timer_.expires_at(deadline);
    drain_timer_.async_wait([this](std::error_code stopped) {
        if (stopped || client_->why_ended().get())
            return;
        if (!is_drained())
            end_reason_ = timeout_of(*client_, "drain_timeout");
        client_->close(0, {});
    });
    continue_closing();
}

void loop_core::shut_down(std::chrono::milliseconds drain_timeout) {
    is_loop_gone_ = true;
    close(drain_timeout);
    client_->wait_closed(0, [this](const failure&) { thread_.stop(); });
}

/// During an outage, closing waits only for published messages, not for requests.
bool loop_core::is_drained() const {
    return message_count_ == 0 && (steps_.empty() || client_->last_fault());
}

void loop_core::continue_closing() {
    if (is_disconnected_) {
        if (on_closed_ && steps_.empty() && message_count_ == 0 && consumer_count_ == 0)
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
    if (consumers_.prepare_disconnect())
        client_->close(0, {});
}

} // namespace taskwire::detail
