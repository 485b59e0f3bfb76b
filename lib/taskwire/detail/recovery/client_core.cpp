#include <taskwire/detail/recovery/client_core.hpp>

#include <algorithm>
#include <random>
#include <utility>
#include <variant>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

namespace recovery_event = proto::recovery_event;
namespace recovery_action = proto::recovery_action;

proto::recovery make_recovery(const client_options& options) {
    auto policy = options.recovery;
    policy.endpoint_count = options.connect.endpoints.size();
    return {policy, options.seed ? *options.seed : std::random_device{}()};
}

/// Errors that another attempt will not change: a certificate or an option is wrong.
bool is_verification_failure(std::error_code why) {
    for (const auto fatal :
         {errc::tls_options_refused, errc::certificate_expired, errc::certificate_not_yet_valid,
          errc::certificate_untrusted, errc::certificate_wrong_name, errc::certificate_revoked,
          errc::certificate_refused, errc::client_certificate_refused, errc::tls_not_spoken,
          errc::tls_required})
        if (why == fatal)
            return true;
    return false;
}

} // namespace

/// The io_context is being destroyed: drops the waiting handlers, which own handles on this client.
void client_core::abandon() {
    if (has_ended())
        return;
    state_ = state::ended;
    opened_.abandon();
    close_waiters_.abandon();
    const auto requests = std::exchange(waiting_requests_, {});
    const auto publishers = std::exchange(publishers_, {});
    const auto consumers = std::exchange(consumers_, {});
    for (const auto& [id, each] : publishers)
        each.core->abandon();
    for (const auto& [id, each] : consumers)
        each.core->abandon();
}

client_core::client_core(std::shared_ptr<completion_queue> queue, client_options options,
                         const callback_host* host)
    : queue_(std::move(queue)),
      options_(std::move(options)),
      host_(host),
      secret_(options_.connect.protocol.credentials.password),
      recovery_(make_recovery(options_)),
      timer_(queue_->get_strand()),
      request_timer_(queue_->get_strand()),
      replay_timer_(queue_->get_strand()) {
    queue_->records().configure(options_.connect);
}

void client_core::start(operation_id operation, close_callback opened) {
    opened_.add(operation, std::move(opened));
    lost_at_ = now();
    if (options_.connect.endpoints.empty()) {
        const std::error_code code = make_error_code(asio::error::invalid_argument);
        const close_reason why{code, "no endpoint is given", false, {}};
        return on_action(recovery_action::give_up{why});
    }
    drive(recovery_event::start{});
}

void client_core::drive(const proto::any_recovery_event& event) {
    const auto action = recovery_.next(event, now());
    std::visit([this](const auto& each) { on_action(each); }, action);
}

void client_core::on_action(const recovery_action::connect& action) {
    endpoint_ = action.endpoint;
    auto options = options_.connect;
    options.endpoints = {options_.connect.endpoints[action.endpoint]};
    options.protocol.credentials.password = secret_.begin_login();
    options.tls = certificate_.begin_login(options.tls);
    session_ = std::make_shared<session>(queue_, std::move(options), host_);
    session_->start(next_operation(), [self = running(), of = session_](const failure& what) {
        if (self->session_ == of)
            self->on_attempted(what);
    });
}

void client_core::note_fault(failure fault) {
    last_fault_ = std::move(fault);
    if (on_outage_)
        queue_->push(on_outage_);
}

void client_core::on_attempted(const failure& result) {
    if (certificate_.end_login(result) && !has_ended()) {
        log(*queue_, log_level::warning, "trying the previous client certificate");
        return on_action(recovery_action::connect{endpoint_});
    }
    const failure what = certificate_.outcome();
    if (!what || what.code == errc::login_refused)
        secret_.end_login(!what);
    if (what) {
        if (!has_ended()) // else we have ended the attempt
            note_fault(what);
        return drive(
            recovery_event::connect_failed{reason_of(what), is_verification_failure(what.code)});
    }
    session_->wait_closed(0, [self = running(), of = session_](const failure& ended) {
        if (self->session_ == of)
            self->on_lost(ended);
    });
    drive(recovery_event::opened{});
}

void client_core::on_lost(const failure& what) {
    ++loss_count_;
    spare_ = nullptr;
    getters_.clear();
    restoring_ = 0;
    auto why = reason_of(what);
    if (!why.code && !has_ended()) // we did not close it
        why.code = errc::connection_closed;
    note_fault({why.code, std::make_shared<const close_reason>(why)});
    timer_.cancel(); // there is nothing to complete any more
    const bool was_established = recovery_.is_established();
    cancel_replay_timer();
    silent_.reset(was_established);
    if (!was_established && !has_ended())
        note_interrupted_replay(why);
    const auto action =
        recovery_.next(recovery_event::lost{why, std::exchange(cause_is_left_out_, false)}, now());
    if (was_established && !std::holds_alternative<recovery_action::give_up>(action)) {
        lost_at_ = now();
        tell(client_event::lost{std::move(why)});
    }
    std::visit([this](const auto& each) { on_action(each); }, action);
}

void client_core::on_action(const recovery_action::wait& action) {
    const auto pause = std::max(action.until - now(), duration::zero());
    tell(client_event::waiting{reason_of(last_fault_),
                               std::chrono::duration_cast<std::chrono::milliseconds>(pause)});
    wake_at(action.until);
}

void client_core::wake_at(time_point when) {
    timer_.expires_at(when);
    timer_.async_wait([self = running()](std::error_code stopped) {
        if (!stopped)
            self->drive(recovery_event::timer{});
    });
}

/// Replaces the last action, even if its time has already come.
void client_core::set_replay_timer(duration delay, std::function<void()> action) {
    replay_timer_.expires_after(delay);
    replay_timer_.async_wait([self = running(), epoch = ++replay_timer_epoch_,
                              action = std::move(action)](std::error_code) {
        if (epoch == self->replay_timer_epoch_ && self->is_connected())
            action();
    });
}

void client_core::cancel_replay_timer() {
    ++replay_timer_epoch_;
    replay_timer_.cancel();
}

void client_core::on_action(const recovery_action::replay& action) {
    replay_ = action;
    if (!action.only_refused)
        report_ = {};
    restore_topology();
}

void client_core::on_action(const recovery_action::done& action) {
    last_fault_ = {};
    interrupted_replay_count_ = 0;
    if (action.retry_at != never)
        wake_at(action.retry_at);
    const bool was_open = std::exchange(state_, state::open) == state::open;
    if (!replay_.only_refused)
        tell_recovered(was_open);
    else if (action.retry_at == never)
        tell(client_event::completed{report_.restored, report_.consumers,
                                     std::move(report_.failures), std::move(report_.renamed)});
    opened_.complete_all({});
    send_waiting_requests();
}

/// From then on the report is about what is refused for now.
void client_core::tell_recovered(bool was_open) {
    auto report = std::exchange(report_, {});
    if (!was_open)
        return;
    report.failures.insert(report.failures.end(), fatal_.begin(), fatal_.end());
    fatal_.clear();
    report.outage = std::chrono::duration_cast<std::chrono::milliseconds>(now() - lost_at_);
    report.endpoint = to_string(options_.connect.endpoints[endpoint_]);
    ++queue_->records().counted.reconnects;
    tell(std::move(report));
}

/// The client ends: it was closed, or recovery has given up.
void client_core::on_action(const recovery_action::give_up& action) {
    const auto self = shared_from_this(); // a completion may drop the last handle
    state_ = state::ended;
    reason_ = std::make_shared<const close_reason>(action.reason);
    why_ended_.set({{}, reason_});
    if (reason_->code)
        log(*queue_, log_level::error, "given up: " + describe(*reason_));
    timer_.cancel();
    cancel_replay_timer();
    const failure why{reason_->code ? reason_->code : make_error_code(errc::connection_closed),
                      reason_};
    if (closing_ && !close_delays_.empty() && reason_->code && !unfinished_)
        unfinished_ = why;
    spare_ = nullptr;
    getters_.clear();
    if (session_)
        session_->close(0, {});
    fail_waiting_requests(never, why);
    end_all(publishers_, why);
    end_all(consumers_, why);
    opened_.complete_all(why);
    if (session_)
        session_->wait_closed(
            0, [self](const failure&) { self->close_waiters_.complete_all({{}, self->reason_}); });
    else
        close_waiters_.complete_all({{}, reason_});
}

template <class Members>
void client_core::end_all(Members& members, const failure& why) {
    for (auto& [id, each] : std::exchange(members, {})) {
        if (each.opened)
            each.opened(why, nullptr);
        each.core->end(why);
    }
}

bool client_core::is_connected() const {
    return !has_ended() && session_ && !session_->has_ended() &&
           (recovery_.is_established() || recovery_.state() == proto::recovery_state::replaying);
}

bool client_core::is_blocked() const {
    return is_connected() && session_->machine().blocked();
}

/// The failure of an operation without a connection: why there is none.
failure client_core::not_connected() const {
    if (has_ended())
        return {errc::connection_closed, reason_};
    return last_fault_ ? last_fault_ : failure{errc::connection_lost};
}

// --- operations

void client_core::server_properties(callback<const failure&, table> done) {
    if (!is_connected())
        return done(not_connected(), {});
    done({}, table{session_->server_properties()});
}

void client_core::facts(callback<const failure&, broker_facts> done) {
    if (!is_connected())
        return done(not_connected(), {});
    done({}, session_->facts());
}

/// The next login takes the new secret also when the connection is lost before the answer, or was
/// lost already: the old one may have expired by then. One that the broker has refused is
/// forgotten.
void client_core::update_secret(proto::encoded_method method, operation_id operation,
                                close_callback done) {
    proto::credentials renewed; // wipes its copies
    renewed.password = proto::decoded<spec::connection::update_secret>(method.arguments).new_secret;
    if (!is_connected()) {
        secret_.renew(renewed.password, false);
        return done(not_connected());
    }
    session_->request({}, std::move(method), operation,
                      [self = shared_from_this(), renewed, done = std::move(done)](
                          const failure& what, const proto::event::reply*) mutable {
                          const bool is_refused =
                              what.reason && what.reason->by_peer &&
                              what.reason->method == spec::connection::update_secret::id;
                          if (!is_refused)
                              self->secret_.renew(renewed.password, !what);
                          done(what);
                      });
}

void client_core::retry_now() {
    drive(recovery_event::retry_now{});
}

void client_core::close(operation_id operation, close_callback done) {
    if (done)
        wait_closed(operation, [this, done = std::move(done)](const failure& what) mutable {
            if (!what && unfinished_)
                return done(std::exchange(unfinished_, {}));
            const auto unread = close_failure();
            done(what || !unread ? what : unread);
        });
    closing_ = operation;
    closing_waiters_.complete_all({});
    if (close_delays_.empty())
        drive(recovery_event::stop{});
}

failure client_core::close_failure() const {
    return session_ ? close_outcome(session_->reason()) : failure{};
}

void client_core::limit_commit_wait(time_point deadline) const {
    if (session_)
        session_->limit_commit_wait({}, deadline);
}

void client_core::delay_close(operation_id operation, close_callback on_closing) {
    close_delays_.insert(operation);
    if (closing_)
        on_closing({});
    else
        closing_waiters_.add(operation, std::move(on_closing));
}

void client_core::allow_close(operation_id operation, const failure& unfinished) {
    closing_waiters_.cancel(operation);
    close_delays_.erase(operation);
    if (closing_ && !unfinished_)
        unfinished_ = unfinished;
    if (closing_ && close_delays_.empty())
        drive(recovery_event::stop{});
}

void client_core::wait_closed(operation_id operation, close_callback done) {
    if (has_ended() && (!session_ || session_->is_finished()))
        return done({{}, reason_});
    close_waiters_.add(operation, std::move(done));
}

void client_core::wait_written(close_callback done) {
    if (!session_)
        return done({});
    session_->prepare_last_write();
    // Behind the handlers by which work queues publish the tasks that this has released.
    queue_->push(
        [of = session_, done = std::move(done)]() mutable { of->wait_processed(std::move(done)); });
}

void client_core::cancel(operation_id operation) {
    if (opened_.cancel(operation))
        return close(0, {});
    if (close_waiters_.cancel(operation)) {
        if (closing_ == operation) // it no longer waits for `allow_close`
            drive(recovery_event::stop{});
        return;
    }
    if (cancel_waiting_request(operation))
        return;
    const auto cancel_opening = [&](auto& members) {
        for (auto& [id, each] : members)
            if (each.opened && each.operation == operation) {
                auto opened = std::move(each.opened);
                const auto core = each.core;
                core->release({}); // this removes it from the members
                opened({make_error_code(asio::error::operation_aborted)}, nullptr);
                return true;
            }
        return false;
    };
    if (!cancel_opening(publishers_) && !cancel_opening(consumers_) && session_)
        session_->cancel(operation);
}

} // namespace taskwire::detail
