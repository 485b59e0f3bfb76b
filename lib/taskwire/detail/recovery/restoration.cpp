#include <taskwire/detail/recovery/restoration.hpp>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include <taskwire/proto/connection.hpp>

namespace taskwire::detail {
namespace {

/// A shorter outage, such as a failover, is not worth a warning.
constexpr std::chrono::seconds long_outage{10};

} // namespace

restoration::restoration(const proto::recovery_options& options,
                         std::chrono::milliseconds request_timeout, std::uint64_t seed)
    : retry_refused_for_(options.retry_refused_for),
      retries_missing_bindings_(options.retry_missing_bindings),
      request_timeout_(request_timeout),
      recovery_(options, seed) {}

std::optional<restoration_action::any> restoration::poll() {
    if (actions_.empty())
        return std::nullopt;
    auto first = std::move(actions_.front());
    actions_.pop_front();
    return first;
}

bool restoration::is_connected() const {
    return connection_ != nullptr && connection_->state() == proto::connection_state::open;
}

// --- events

void restoration::start(time_point now) {
    lost_at_ = now;
    advance(proto::recovery_event::start{}, now);
}

void restoration::stop(close_reason reason, time_point now) {
    if (has_ended())
        return;
    recovery_.next(proto::recovery_event::stop{}, now);
    follow(proto::recovery_action::give_up{std::move(reason)}, now);
}

void restoration::on_opened(const proto::connection& connection, bool needs_exchange_guards,
                            time_point now) {
    if (has_ended())
        return;
    connection_ = &connection;
    topology_.set_exchange_guards(needs_exchange_guards);
    advance(proto::recovery_event::opened{}, now);
}

void restoration::on_connect_failed(const failure& fault, bool is_fatal, time_point now) {
    if (has_ended()) // the client has aborted the attempt itself
        return;
    last_fault_ = fault;
    advance(proto::recovery_event::connect_failed{reason_of(fault), is_fatal}, now);
}

void restoration::on_lost(close_reason reason, time_point now) {
    constexpr unsigned reported_pass_count = 5;
    if (!reason.code && !has_ended()) // `proto::recovery` would take it for the program's close
        reason.code = errc::connection_closed;
    ++loss_count_;
    last_fault_ = {reason.code, std::make_shared<const close_reason>(reason)};
    if (has_ended())
        return;

    // A host that has gone silent was lost long before the heartbeat timeout.
    topology_.connection_lost(
        connection_ != nullptr ? std::min(now, connection_->peer_quiet_since(now)) : now);
    const bool was_established = recovery_.is_established();
    forget_connection();
    const bool inherits_silence = silence_ == silence::this_connection && !was_established;
    silence_ = inherits_silence ? silence::last_connection : silence::none;
    if (!was_established && ++interrupted_pass_count_ == reported_pass_count)
        push(restoration_action::warn_of_interruptions{reason});
    const auto action = recovery_.next(
        proto::recovery_event::lost{reason, std::exchange(is_cause_left_out_, false)}, now);
    if (was_established && !has_ended()) {
        lost_at_ = now;
        warn_at_ = now + long_outage;
        push(restoration_action::report{client_event::lost{std::move(reason)}});
    }
    std::visit([&](const auto& each) { follow(each, now); }, action);
}

void restoration::forget_connection() {
    connection_ = nullptr;
    retry_at_ = never;
    phase_ = phase::none;
    step_ = {};
    set_wait(wait::none);
    awaited_publishers_.clear();
    has_healed_ = is_precaution_ = false;
    doubting_consumers_.clear();
    consumers_.for_each([this](consumer& entry) {
        entry.watched_channel = {};
        if (entry.is_closed)
            consumers_.erase(entry);
        else if (entry.state != state::away)
            consumers_.set(entry, state::detached);
    });
}

void restoration::on_deadline(time_point now) {
    if (warn_at_ <= now) {
        warn_at_ = never;
        push(restoration_action::warn_of_outage{long_outage, reason_of(last_fault_)});
    }
    if (retry_at_ <= now) {
        retry_at_ = never;
        advance(proto::recovery_event::timer{}, now);
    }
    if (wait_end_ > now)
        return;
    const wait subject = wait_;
    set_wait(wait::none);
    if (!is_connected())
        return;
    if (subject == wait::declaration) {
        on_silent_declaration(now);
    } else if (subject == wait::former_queue) {
        send_step({}, now);
    } else if (consumers_.has(state::watched)) {
        set_wait(wait::probe);
        push(restoration_action::open_probe{++probe_count_});
    }
}

/// Replaces the last wait.
void restoration::set_wait(wait subject, time_point end) {
    wait_ = subject;
    wait_end_ = end;
}

void restoration::release(proto::channel_id channel) {
    if (channel != proto::channel_id{})
        push(restoration_action::close_channel{channel});
}

/// Disconnects, and returns true, if a request has timed out and another connection may do better.
/// A connection that cannot open a channel is useless even if it sends heartbeats, as when RabbitMQ
/// waits for a lost node. After the first pass, an alarm excuses that timeout. A slow queue causes
/// a disconnect only in the first pass, and only until every host has been tried.
bool restoration::leaves_connection(const failure& fault, responder asked) {
    if (fault.code != errc::request_timed_out)
        return false;
    const bool is_first_pass = !recovery_.is_established();
    const bool is_to_blame = asked == responder::queue
                                 ? is_first_pass && recovery_.failed_rounds() == 0
                                 : is_first_pass || !connection_->blocked();
    if (is_to_blame)
        push(restoration_action::disconnect{});
    return is_to_blame;
}

// --- what `proto::recovery` decides

void restoration::advance(const proto::any_recovery_event& event, time_point now) {
    std::visit([&](const auto& each) { follow(each, now); }, recovery_.next(event, now));
}

void restoration::follow(const proto::recovery_action::connect& action, time_point /*now*/) {
    endpoint_ = action.endpoint;
    retry_at_ = never;
    push(restoration_action::connect{});
}

void restoration::follow(const proto::recovery_action::wait& action, time_point now) {
    retry_at_ = action.until;
    const auto pause = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::max(action.until - now, duration::zero()));
    push(restoration_action::report{client_event::waiting{reason_of(last_fault_), pause}});
}

void restoration::follow(const proto::recovery_action::replay& action, time_point now) {
    is_rebinding_ = action.only_refused && is_complete_;
    if (!is_rebinding_)
        pass_ = action;
    phase_ = phase::topology;
    retry_at_ = never;
    if (is_rebinding_) {
        pass_.only_refused = true;
        topology_.begin_rebind();
    } else if (pass_.only_refused) {
        topology_.begin_retry(pass_.is_last);
    } else {
        report_ = {};
        list_unchecked_queues();
        former_queues_.begin_replay(topology_.temporary_queues());
        topology_.begin_replay(pass_.is_last);
    }
    send_step({}, now);
}

void restoration::end_pass(time_point now) {
    phase_ = phase::none;
    set_wait(wait::none);
    former_queues_.clear();
    topology_.connection_restored(now);
    report_topology();
    const close_reason silent{errc::request_timed_out,
                              "the queue does not answer; its node may be down", false,
                              spec::basic::consume::id};
    consumers_.for_each([&](const consumer& entry) {
        if (entry.state == state::overdue)
            report_refusal(entry, silent);
    });
    is_complete_ = topology_.is_complete() && !consumers_.has(state::put_off, state::overdue);
    const bool awaits_exchange = retries_missing_bindings_ && topology_.awaits_exchange();
    advance(proto::recovery_event::replayed{is_complete_ && !awaits_exchange}, now);
}

/// After `recovered`, the report collects the results of the retries, for `completed`.
void restoration::follow(const proto::recovery_action::done& action, time_point now) {
    last_fault_ = {};
    interrupted_pass_count_ = 0;
    warn_at_ = never;
    retry_at_ = action.retry_at;
    if (!pass_.only_refused) {
        auto report = std::exchange(report_, {});
        if (std::exchange(has_been_ready_, true)) {
            std::ranges::move(std::exchange(fatal_consumers_, {}),
                              std::back_inserter(report.failures));
            report.outage = std::chrono::duration_cast<std::chrono::milliseconds>(now - lost_at_);
            push(restoration_action::report{std::move(report)});
        }
    } else if (is_complete_) {
        report_completion();
    }
    push(restoration_action::ready{});
}

/// A rebinding pass or a precaution that has changed nothing is not reported.
void restoration::report_completion() {
    auto report = std::exchange(report_, {});
    const bool is_routine = std::exchange(is_precaution_, false) || is_rebinding_;
    if (is_routine && rebound_.empty() && report.failures.empty() && report.renamed.empty())
        return;
    push(restoration_action::report{
        client_event::completed{report.restored, report.consumers, std::move(report.failures),
                                std::move(report.renamed), std::exchange(rebound_, {})}});
}

void restoration::follow(const proto::recovery_action::give_up& action, time_point /*now*/) {
    forget_connection();
    warn_at_ = never;
    publishers_.clear();
    consumers_ = {};
    push(restoration_action::give_up{action.reason});
}

} // namespace taskwire::detail
