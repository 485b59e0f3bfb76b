// The blocking handles that publish and consume.
#include <taskwire/blocking.hpp>

#include <functional>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/publishing/observing.hpp>

namespace taskwire::blocking {

using detail::await_operation;
using detail::blocking_call;
using detail::consumer_core;
using detail::operation_id;
using detail::publisher_core;
using detail::rpc_core;

// --- publisher

namespace {

template <class State>
publish_outcome
publish_and_wait(const std::shared_ptr<State>& state, const spec::basic::publish& method,
                 const spec::basic::properties& properties, body_view body, const timeout& within) {
    blocking_call call{state, within};
    auto& core = state->core();
    publish_outcome outcome{publish_outcome::kind::refused};
    const detail::shared_body borrowed{body, nullptr};
    operation_id started = 0;
    const auto start = [&](operation_id operation, auto done) {
        started = operation;
        core.publish(method, properties, detail::offered_body{borrowed}, operation, done);
    };
    bool in_time = false;
    try {
        in_time =
            call.await(core, start, [&](publish_outcome&& ended) { outcome = std::move(ended); });
    } catch (...) { // the publisher must not refer to the body any longer
        core.cancel(started);
        throw;
    }
    if (in_time || outcome.what() == publish_outcome::kind::returned)
        return outcome;
    const bool was_sent = outcome.what() != publish_outcome::kind::refused;
    const auto cause =
        call.interruption(was_sent ? "the confirm" : "a connection with room for the message");
    outcome = {outcome.what(), cause.code, cause.reason->text};
    core.watch_reading(outcome);
    return outcome;
}

/// Shows a message to the observer before the loop is locked, and then calls
/// `publish(properties, observation)`. If that throws, the message was not sent.
template <class Publish>
auto observe_and_publish(const detail::records& client, observed_publish message,
                         const Publish& publish) {
    auto observation = detail::begin_publish(client, message);
    try {
        return publish(message.properties(), observation);
    } catch (const error& fault) {
        observation.end({publish_outcome::kind::refused, fault.code(), fault.what()});
        throw;
    }
}

} // namespace

publish_outcome publisher::publish(const spec::basic::publish& method,
                                   const spec::basic::properties& properties, body_view body,
                                   const timeout& within) const {
    const auto& client = detail::require_state(state_).core().queue().records();
    if (!client.on_publish)
        return publish_and_wait(state_, method, properties, body, within);
    return observe_and_publish(
        client, {method, properties, body},
        [&](const spec::basic::properties& sent, publish_observation& observation) {
            auto outcome = publish_and_wait(state_, method, sent, body, within);
            detail::end_publish(observation, outcome);
            return outcome;
        });
}

void publisher::close(const timeout& within) const {
    await_close(state_, "the publisher to close", within);
}

// --- batch

/// Shared with the callbacks of the messages, which may outlive the batch.
struct batch::tally {
    void note(std::uint64_t index, publish_outcome&& outcome) {
        auto* const notice = detail::notice_of(outcome);
        if (notice != nullptr)
            notice->mark_held();
        if (notice != nullptr || !outcome.confirmed())
            failed.push_back({index, std::move(outcome)});
        if (++ended == published)
            waiting.complete_all({});
    }
    /// A program that only counts the result has read it too.
    std::vector<unconfirmed> take() {
        for (const auto& each : failed)
            if (auto* const notice = detail::notice_of(each.outcome))
                notice->mark_read();
        std::ranges::sort(failed, {}, &unconfirmed::index);
        return std::exchange(failed, {});
    }

    std::uint64_t published = 0;
    std::uint64_t ended = 0;
    std::vector<unconfirmed> failed;
    detail::waiters<> waiting;
};

batch::batch(publisher through) : through_(std::move(through)), tally_(std::make_shared<tally>()) {}

std::uint64_t batch::publish(const spec::basic::publish& method,
                             const spec::basic::properties& properties, body_view body,
                             const timeout& within) const {
    return publish_offered(method, properties, detail::offered_body{body}, within);
}

std::uint64_t batch::publish_offered(const spec::basic::publish& method,
                                     const spec::basic::properties& properties,
                                     const detail::offered_body& body,
                                     const timeout& within) const {
    const auto add = [&](const spec::basic::properties& sent, const auto& wrap_callback) {
        blocking_call call{through_.state_, within};
        auto& through = *through_.state_;
        auto& core = through.core();
        auto counts = tally_; // like the call, it outlives a global batch
        if (!core.admits(0)) {
            through.halves.on_wait();
            call.demand("a connection with room for the message", core,
                        std::bind_front(&publisher_core::ready, &core));
        }
        const auto index = counts->published++;
        try {
            core.publish(method, sent, body, 0,
                         wrap_callback([to = std::move(counts), index](publish_outcome&& outcome) {
                             to->note(index, std::move(outcome));
                         }));
        } catch (...) { // there was no memory for it
            --tally_->published;
            throw;
        }
        if (!through.completes_half(core.options().unconfirmed_count_max))
            call.linger();
        return index;
    };
    const auto& client = detail::require_state(through_.state_).core().queue().records();
    if (!client.on_publish)
        return add(properties, std::identity{});
    return observe_and_publish(
        client, {method, properties, body.bytes()},
        [&](const spec::basic::properties& sent, publish_observation& observation) {
            return add(sent, [&]<class Callback>(Callback callback) {
                return detail::observed_callback<Callback>{std::move(callback),
                                                           std::move(observation)};
            });
        });
}

std::vector<batch::unconfirmed> batch::take_unconfirmed() const {
    blocking_call call{through_.state_};
    call.linger();
    return tally_->take();
}

std::vector<batch::unconfirmed> batch::wait(const timeout& within) const {
    blocking_call call{through_.state_, within};
    const auto counts = tally_; // like the call, it outlives a global batch
    if (counts->ended != counts->published)
        call.demand("the outcomes of a batch", counts->waiting,
                    std::bind_front(&detail::waiters<>::add, &counts->waiting));
    return counts->take();
}

// --- consumer

std::optional<delivery> consumer::next(const timeout& within) const {
    blocking_call call{state_, within, wait_limit::no_limit};
    const bool is_stopped = state_->context->loop.is_stopped() || call.is_stopped();
    if (is_stopped && !state_->ignores_stop())
        return std::nullopt;
    call.linger();
    auto& core = state_->core();
    if (core.has_ready())
        return core.take();
    state_->halves.on_wait();
    failure fault;
    std::optional<delivery> arrived;
    const auto take = [&](const failure& what, delivery&& message) {
        if (what)
            fault = what;
        else
            arrived = std::move(message);
    };
    const bool in_time =
        call.await(core, std::bind_front(&consumer_core::next, &core), take, /*is_stoppable=*/true);
    if (in_time && fault && !is_stopped && !state_->was_ended_by_program())
        throw error{fault};
    return arrived;
}

settle_result consumer::ack(delivery_id which) const {
    return state::settle(state_, which, spec::basic::ack{which.delivery_tag});
}

settle_result consumer::ack_up_to(delivery_id which) const {
    return state::settle(state_, which, spec::basic::ack{which.delivery_tag, true});
}

settle_result consumer::nack(delivery_id which, bool requeue) const {
    return state::settle(state_, which, spec::basic::nack{which.delivery_tag, false, requeue});
}

settle_result consumer::nack_up_to(delivery_id last, bool requeue) const {
    return state::settle(state_, last, spec::basic::nack{last.delivery_tag, true, requeue});
}

settle_result consumer::reject(delivery_id which, bool requeue) const {
    return state::settle(state_, which, spec::basic::reject{which.delivery_tag, requeue});
}

void consumer::pause(const timeout& within) const {
    await_operation(state_, "the consumer to pause", within, &consumer_core::aim_for,
                    proto::subscription::aim::rest);
}

void consumer::resume(const timeout& within) const {
    await_operation(state_, "the consumer to resume", within, &consumer_core::aim_for,
                    proto::subscription::aim::consume);
}

void consumer::set_prefetch(std::uint16_t count, const timeout& within) const {
    await_operation(state_, "the new prefetch", within, &consumer_core::set_prefetch, count);
}

std::string consumer::consumer_tag() const {
    blocking_call call{state_};
    auto& core = state_->core();
    std::string tag;
    call.demand(
        "the consumer's tag", core, [&](operation_id, auto done) { core.report_tag(done); },
        [&](std::string present) { tag = std::move(present); });
    return tag;
}

void consumer::cancel(const timeout& within) const {
    blocking_call call{state_, within};
    auto& core = state_->core();
    call.demand(spec::basic::cancel::name, core, [&](operation_id operation, auto done) {
        state_->is_cancelled = true;
        core.stop(operation, std::move(done));
    });
}

void consumer::close(const timeout& within) const {
    await_close(state_, "the consumer to close", within);
}

// --- rpc_client

/// The core keeps the deadline: it knows whether the request was sent.
delivery rpc_client::call(const spec::basic::publish& method,
                          const spec::basic::properties& properties, body_view body,
                          const timeout& within) const {
    auto request = detail::make_outgoing(detail::require_state(state_).core().queue().records(),
                                         method, properties, detail::offered_body{body});
    blocking_call call{state_, within.token(), wait_limit::no_limit};
    auto& core = state_->core();
    const auto start = [&](operation_id operation, auto done) {
        core.call(std::move(request), within.time_left().value_or(core.options().call_timeout),
                  operation, done);
    };
    delivery reply;
    call.demand("a reply", core, start, [&](delivery&& arrived) { reply = std::move(arrived); });
    return reply;
}

void rpc_client::close(const timeout& within) const {
    await_operation(state_, "the RPC client to close", within, &rpc_core::close);
}

} // namespace taskwire::blocking
