#include <taskwire/detail/recovery/client_core.hpp>

#include <random>
#include <utility>

#include <taskwire/detail/async/pending_copies.hpp>
#include <taskwire/detail/consuming/consumer_opening.hpp>
#include <taskwire/detail/publishing/confirm_watch.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

restoration make_restoration(const client_options& options) {
    auto policy = options.recovery;
    policy.endpoint_count = options.connect.endpoints.size();
    return {policy, options.connect.protocol.request_timeout,
            options.seed ? *options.seed : std::random_device{}()};
}

template <class Members>
void end_all(Members& members, const failure& fault) {
    for (auto& [id, each] : std::exchange(members, {})) {
        if (each.opened)
            each.opened(fault, nullptr);
        each.core->end(fault);
    }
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
    restoration_.stop({}, now());
    while (restoration_.poll()) {
    } // nothing can be executed any more
    opened_.abandon();
    close_waiters_.abandon();
    requests_.abandon();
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
      restoration_(make_restoration(options_)),
      timer_(queue_->get_strand()),
      requests_(*this) {
    queue_->records().configure(options_.connect);
    queue_->records().set_observer(std::exchange(options_.observer, {}));
    if (options_.leave_silent_node && options_.connect.endpoints.size() > 1 &&
        options_.recovery.reconnect_for != std::chrono::milliseconds::zero())
        confirm_watch_ =
            std::make_shared<confirm_watch>(get_strand(), options_.connect.endpoints.size());
}

void client_core::start(operation_id operation, close_callback opened) {
    opened_.add(operation, std::move(opened));
    if (options_.connect.endpoints.empty())
        return stop(
            {make_error_code(asio::error::invalid_argument), "no endpoint is given", false, {}});
    queue_->records().make_second_session = [weak = weak_from_this()] {
        const auto self = weak.lock();
        return self ? self->make_second_session() : nullptr;
    };
    warn_of_unknown_parameters(*queue_, options_.connect);
    restoration_.start(now());
    execute_actions();
}

void client_core::stop(close_reason reason) {
    reason.scope = close_scope::connection;
    restoration_.stop(std::move(reason), now());
    execute_actions();
}

void client_core::execute(const restoration_action::connect& /*action*/) {
    auto options = options_.connect;
    options.endpoints = {options_.connect.endpoints[restoration_.endpoint()]};
    options.protocol.credentials.password = secret_.begin_login();
    options.tls = certificate_.begin_login(options.tls);
    session_ = std::make_shared<session>(queue_, std::move(options), host_);
    session_->start(next_operation(), [self = running(), of = session_](const failure& what) {
        if (self->session_ == of)
            self->on_attempted(what);
    });
}

/// The program's callbacks and the client's status describe only the main connection, so the second
/// session does not use them.
std::shared_ptr<session> client_core::make_second_session() const {
    auto options = options_.connect;
    options.endpoints = {options_.connect.endpoints[restoration_.endpoint()]};
    options.protocol.credentials.password = secret_.next();
    auto& name = options.protocol.connection_name;
    name += name.empty() ? "failed messages" : " (failed messages)";
    options.on_blocked = nullptr;
    options.on_connected = nullptr;
    return std::make_shared<session>(std::make_shared<completion_queue>(get_strand()),
                                     std::move(options), host_);
}

void client_core::notify_outage() {
    if (on_outage_)
        queue_->push(on_outage_);
}

void client_core::on_attempted(const failure& result) {
    if (certificate_.end_login(result) && !has_ended()) {
        log(*queue_, log_level::warning, "trying the previous client certificate");
        return execute(restoration_action::connect{});
    }
    const failure fault = certificate_.outcome();
    if (!fault || fault.code == errc::login_refused)
        secret_.end_login(!fault);
    if (fault) {
        if (!has_ended()) // else the client has aborted the attempt itself
            notify_outage();
        restoration_.on_connect_failed(fault, is_verification_failure(fault.code), now());
        return execute_actions();
    }
    session_->wait_closed(0, [self = running(), opened = session_](const failure& end) {
        if (self->session_ != opened)
            return;
        self->requests_.forget_channels();
        self->notify_outage();
        self->restoration_.on_lost(reason_of(end), now());
        self->execute_actions();
    });
    if (confirm_watch_)
        confirm_watch_->on_connected(session_, restoration_.endpoint());
    restoration_.on_opened(session_->machine(), session_->facts().has_auto_delete_race, now());
    execute_actions();
}

/// The client ends: it was closed, or recovery has given up.
void client_core::execute(const restoration_action::give_up& action) {
    reason_ = std::make_shared<const close_reason>(action.reason);
    why_ended_.set({{}, reason_});
    if (reason_->code)
        log(*queue_, log_level::error, "given up: " + describe(*reason_));
    const failure fault{reason_->code ? reason_->code : make_error_code(errc::connection_closed),
                        reason_};
    if (closing_ && !close_delays_.empty() && reason_->code && !unfinished_)
        unfinished_ = fault;
    if (const auto copies = queue_->records().copies.lock())
        copies->give_up();
    requests_.forget_channels();
    if (session_)
        session_->close(0, {});
    requests_.fail_waiting(never, fault);
    end_all(publishers_, fault);
    end_all(consumers_, fault);
    opened_.complete_all(fault);
    if (session_)
        session_->wait_closed(0, [self = shared_from_this()](const failure&) {
            self->close_waiters_.complete_all({{}, self->reason_});
        });
    else
        close_waiters_.complete_all({{}, reason_});
}

bool client_core::is_blocked() const {
    return is_connected() && session_->machine().blocked();
}

/// The failure of an operation without a connection: why there is none.
failure client_core::not_connected() const {
    if (has_ended())
        return {errc::connection_closed, reason_};
    return last_fault() ? last_fault() : failure{errc::connection_lost};
}

// --- operations

void client_core::open_channel(operation_id operation, channel_callback done) {
    if (!is_connected())
        return done(not_connected(), nullptr);
    requests_.make_room();
    session_->open_channel(operation, std::move(done));
}

void client_core::open_publisher(publisher_options options, operation_id operation,
                                 publisher_callback done) {
    if (has_ended())
        return done(not_connected(), nullptr);
    if (options.on_loss == on_loss::automatic)
        options.on_loss = on_loss::publish_again;
    auto core = std::make_shared<publisher_core>(*queue_, options);
    const member_id id = restoration_.add_publisher();
    core->keep({.on_unbound = [this, id] { on_unbound(id); },
                .on_ended =
                    [this, id] {
                        restoration_.on_ended(id, now());
                        publishers_.erase(id);
                    },
                .send_request = requests_.sender_for(id)});
    core->report_to(confirm_watch_);
    publishers_.emplace(id, member<publisher_core>{std::move(core), operation, std::move(done)});
    execute_actions();
}

void client_core::open_consumer(consumer_request what, operation_id operation,
                                consumer_callback done) {
    if (has_ended())
        return done(not_connected(), nullptr);
    if (const auto refusal = what.refusal())
        return done(refusal, nullptr);
    what.queue = restoration_.topology().present_name(what.queue);
    auto core = std::make_shared<consumer_core>(*queue_, std::move(what));
    const member_id id = restoration_.add_consumer(
        core->queue_name(), core->options().on_cancel == on_cancel::declare_again);
    core->keep({.on_begun = [this, id] { restoration_.on_begun(id); },
                .restore = [this, id](consumer_need need) { restore(id, need); },
                .on_ended =
                    [this, id] {
                        restoration_.on_ended(id, now());
                        consumers_.erase(id);
                    },
                .send_request = requests_.sender_for(id),
                .topology = &restoration_.topology(),
                .retry_refused_for = options_.recovery.retry_refused_for});
    consumers_.emplace(id, member<consumer_core>{std::move(core), operation,
                                                 await_first_copies(operation, std::move(done))});
    execute_actions();
}

void client_core::on_unbound(member_id id) {
    restoration_.on_unbound(id);
    execute_actions();
}

void client_core::restore(member_id consumer, consumer_need need) {
    if (need == consumer_need::channel)
        restoration_.on_unbound(consumer);
    else if (need == consumer_need::queue)
        restoration_.on_queue_missing(consumer, now());
    else
        restoration_.on_bindings_in_doubt(consumer, now());
    execute_actions();
}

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

/// The next login uses the new secret even if the connection is lost before the answer, or was lost
/// already, because the old secret may have expired by then. A secret that the broker has refused
/// is not kept.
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
    restoration_.retry_now(now());
    execute_actions();
}

void client_core::leave_host(std::string_view host) {
    if (is_connected() && to_string(options_.connect.endpoints[restoration_.endpoint()]) == host)
        session_->drop(errc::confirms_missed);
}

failure client_core::close_failure() const {
    return session_ ? close_outcome(session_->reason()) : failure{};
}

void client_core::limit_commit_wait(time_point deadline) const {
    if (session_)
        session_->limit_commit_wait({}, deadline);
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
    // Queued, because work queues publish from queued handlers, and `prepare_last_write` may have
    // made room for their tasks.
    queue_->push(
        [of = session_, done = std::move(done)]() mutable { of->wait_processed(std::move(done)); });
}

void client_core::cancel(operation_id operation) {
    if (opened_.cancel(operation))
        return close_at_once(0, {});
    if (close_waiters_.cancel(operation)) {
        if (closing_ == operation) // it no longer waits for messages or `allow_close`
            stop();
        return;
    }
    if (requests_.cancel_waiting(operation))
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
