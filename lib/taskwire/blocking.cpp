#include <taskwire/blocking.hpp>

#include <functional>

#include <asio/signal_set.hpp>

#include <taskwire/channel.hpp>
#include <taskwire/detail/blocking_call.hpp>
#include <taskwire/detail/client_core.hpp>
#include <taskwire/detail/window_halves.hpp>

namespace taskwire::detail {

/// A publisher or a consumer of a blocking client, which closes in the background at its end.
template <class Core>
struct blocking_member {
    blocking_member(std::shared_ptr<blocking_context> in, handle<Core> of)
        : context(std::move(in)), held(std::move(of)) {}
    ~blocking_member() {
        const shared_loop::visit locked{context->loop};
        held = {};
    }
    Core& core() const { return *held.core(); }

    /// Counts a message or settlement, and tells whether to write at once. Several threads keep the
    /// broker busy as it is.
    bool completes_half(std::size_t window) {
        return !context->loop.is_shared() && halves.add(window);
    }

    /// Calls an operation of the core that has no result.
    template <class Operation, class... Arguments>
    void demand(std::string_view awaited, blocking::timeout within, Operation operation,
                Arguments... arguments) const {
        blocking_call{*context, within}.demand(awaited, core(),
                                               std::bind_front(operation, &core(), arguments...));
    }

    std::shared_ptr<blocking_context> context;
    handle<Core> held;
    window_halves halves;
};

} // namespace taskwire::detail

namespace taskwire::blocking {

using detail::blocking_call;
using detail::client_core;
using detail::consumer_core;
using detail::operation_id;
using detail::publisher_core;
using detail::shared_loop;

// --- publisher

struct publisher::state : detail::blocking_member<publisher_core> {
    using blocking_member::blocking_member;
};

publish_outcome publisher::publish(const spec::basic::publish& method,
                                   const spec::basic::properties& properties, std::string_view body,
                                   timeout within) const {
    blocking_call call{*state_->context, within};
    auto& core = state_->core();
    publish_outcome outcome;
    const bool in_time = call.await(
        core,
        [&](operation_id operation, auto done) {
            core.publish(method, properties, detail::offered_body{body}, operation, done);
        },
        [&](publish_outcome&& ended) { outcome = std::move(ended); });
    if (in_time || outcome.what() == publish_outcome::kind::returned)
        return outcome;
    const bool was_sent = outcome.what() != publish_outcome::kind::refused;
    return {outcome.what(), errc::request_timed_out,
            call.waited_for(was_sent ? "the confirm" : "a connection with room for the message")};
}

void publisher::close(timeout within) const {
    state_->demand("the publisher to close", within, &publisher_core::close);
}

// --- batch

/// Shared with the callbacks of the messages, which may outlive the batch.
struct batch::tally {
    void note(std::uint64_t index, publish_outcome&& outcome) {
        if (!outcome.confirmed())
            failed.push_back({index, std::move(outcome)});
        if (++ended == published)
            waiting.complete_all({});
    }
    std::vector<unconfirmed> take() {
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
                             const spec::basic::properties& properties, std::string_view body,
                             timeout within) const {
    blocking_call call{*through_.state_->context, within};
    auto& core = through_.state_->core();
    if (!core.admits(0)) {
        through_.state_->halves.on_wait();
        call.demand("a connection with room for the message", core,
                    std::bind_front(&publisher_core::ready, &core));
    }
    const auto index = tally_->published++;
    try {
        core.publish(method, properties, detail::offered_body{body}, 0,
                     [to = tally_, index](publish_outcome&& outcome) {
                         to->note(index, std::move(outcome));
                     });
    } catch (...) { // there was no memory for it
        --tally_->published;
        throw;
    }
    if (!through_.state_->completes_half(core.options().unconfirmed_count_max))
        call.linger();
    return index;
}

std::vector<batch::unconfirmed> batch::take_unconfirmed() const {
    blocking_call call{*through_.state_->context};
    call.linger();
    return tally_->take();
}

std::vector<batch::unconfirmed> batch::wait(timeout within) const {
    blocking_call call{*through_.state_->context, within};
    if (tally_->ended != tally_->published)
        call.demand("the outcomes of a batch", tally_->waiting,
                    std::bind_front(&detail::waiters<>::add, &tally_->waiting));
    return tally_->take();
}

// --- consumer

struct consumer::state : detail::blocking_member<consumer_core> {
    using blocking_member::blocking_member;

    /// With no delivery left the broker may be waiting for this very settlement.
    template <class Method>
    settle_result settle(delivery_id which, const Method& method) {
        blocking_call call{*context};
        if (!completes_half(core().options().prefetch_count) && core().has_ready())
            call.linger();
        return core().settle(which.channel, method);
    }
};

std::optional<delivery> consumer::next_within(std::chrono::milliseconds longest) const {
    blocking_call call{*state_->context, longest};
    if (state_->context->loop.is_stopped())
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
    if (in_time && fault)
        throw error{fault};
    return arrived;
}

settle_result consumer::ack(delivery_id which) const {
    return state_->settle(which, spec::basic::ack{which.delivery_tag});
}

settle_result consumer::ack_up_to(delivery_id which) const {
    return state_->settle(which, spec::basic::ack{which.delivery_tag, true});
}

settle_result consumer::nack(delivery_id which, bool requeue) const {
    return state_->settle(which, spec::basic::nack{which.delivery_tag, false, requeue});
}

settle_result consumer::reject(delivery_id which, bool requeue) const {
    return state_->settle(which, spec::basic::reject{which.delivery_tag, requeue});
}

void consumer::pause(timeout within) const {
    state_->demand("the consumer to pause", within, &consumer_core::aim_for,
                   proto::subscription::aim::rest);
}

void consumer::resume(timeout within) const {
    state_->demand("the consumer to resume", within, &consumer_core::aim_for,
                   proto::subscription::aim::consume);
}

void consumer::set_prefetch(std::uint16_t count, timeout within) const {
    state_->demand("the new prefetch", within, &consumer_core::set_prefetch, count);
}

void consumer::cancel(timeout within) const {
    state_->demand(spec::basic::cancel::name, within, &consumer_core::stop);
}

void consumer::close(timeout within) const {
    state_->demand("the consumer to close", within, &consumer_core::close);
}

// --- client

struct client::state : detail::blocking_context {
    using blocking_context::blocking_context;

    /// The core closes when its publishers and consumers have.
    ~state() {
        const shared_loop::visit locked{loop};
        const auto closing = std::exchange(held, {}).core();
        if (!is_open)
            return;
        const shared_loop::wait waiting{loop};
        closing->wait_closed(0,
                             [ticket = waiting.get_ticket()](const failure&) { ticket.redeem(); });
        waiting.until(detail::deadline_after(call_timeout), /*is_stoppable=*/false);
    }
    client_core& core() const { return *held.core(); }

    template <class Take>
    void request(proto::encoded_method method, timeout within, Take take) {
        const auto start = [&](operation_id operation, auto done) {
            core().request(std::move(method), operation, done);
        };
        blocking_call{*this, within}.demand(spec::method_name(method.id), core(), start, take);
    }
    template <class Method>
    reply<Method> request(const Method& method, timeout within) {
        reply<Method> result;
        request(proto::encode_method(method), within, [&](const proto::event::reply* answer) {
            result = detail::reply_of<Method>::read(*answer, core().queue().records().names);
        });
        return result;
    }
    template <class Method>
    settle_result settle(delivery_id which, const Method& method) {
        const blocking_call call{*this};
        return core().settle(which.channel, method);
    }

    detail::handle<client_core> held;
    bool is_open = false;
};

client::client(const client_options& options, const timing& times)
    : state_(std::make_shared<state>(times)) {
    const auto last_fault = std::make_shared<std::string>("no answer");
    auto watched = options;
    watched.on_event = [last_fault, also = options.on_event](const any_client_event& event) {
        if (const auto* pause = std::get_if<client_event::waiting>(&event))
            *last_fault = describe(pause->why);
        if (also)
            also(event);
    };
    blocking_call call{*state_};
    auto made = std::make_shared<client_core>(state_->loop.make_queue(), std::move(watched));
    state_->held = detail::handle{std::move(made)};
    auto& core = state_->core();
    failure fault;
    if (!call.await(core, std::bind_front(&client_core::start, &core),
                    [&](const failure& what) { fault = what; }))
        fault = detail::failure_with(errc::request_timed_out,
                                     call.waited_for("a connection") + ": " + *last_fault);
    if (fault)
        throw error{fault};
    state_->is_open = true;
}

std::string client::reply_to(proto::encoded_method method, timeout within) const {
    std::string arguments;
    state_->request(std::move(method), within,
                    [&](const proto::event::reply* answer) { arguments = answer->arguments; });
    return arguments;
}

owned<spec::queue::declare_ok> client::request(const spec::queue::declare& method,
                                               timeout within) const {
    return state_->request(method, within);
}

got client::request(const spec::basic::get& method, timeout within) const {
    return state_->request(method, within);
}

settle_result client::ack(delivery_id which) const {
    return state_->settle(which, spec::basic::ack{which.delivery_tag});
}

settle_result client::nack(delivery_id which, bool requeue) const {
    return state_->settle(which, spec::basic::nack{which.delivery_tag, false, requeue});
}

settle_result client::reject(delivery_id which, bool requeue) const {
    return state_->settle(which, spec::basic::reject{which.delivery_tag, requeue});
}

publisher client::open_publisher(const publisher_options& options, timeout within) const {
    blocking_call call{*state_, within};
    auto& core = state_->core();
    detail::handle<publisher_core> held;
    call.demand("a publisher to open", core,
                std::bind_front(&client_core::open_publisher, &core, options),
                [&](const auto& opened) { held = detail::handle{opened, state_->held.guard()}; });
    return publisher{std::make_shared<publisher::state>(state_, std::move(held))};
}

consumer client::open_consumer(std::string_view queue, const consumer_options& options,
                               timeout within) const {
    blocking_call call{*state_, within};
    auto& core = state_->core();
    detail::handle<consumer_core> held;
    call.demand("a consumer to open", core,
                std::bind_front(&client_core::open_consumer, &core,
                                detail::consumer_request{queue, options}),
                [&](const auto& opened) { held = detail::handle{opened, state_->held.guard()}; });
    return consumer{std::make_shared<consumer::state>(state_, std::move(held))};
}

void client::update_secret(std::string_view new_secret, std::string_view reason,
                           timeout within) const {
    using method = spec::connection::update_secret;
    auto& core = state_->core();
    blocking_call{*state_, within}.demand(
        method::name, core, [&](operation_id operation, auto done) {
            core.update_secret(proto::encode_method(method{new_secret, reason}), operation, done);
        });
}

std::string client::queue_name(std::string_view declared) const {
    auto& core = state_->core();
    std::string name;
    blocking_call{*state_}.demand(
        "a queue's name", core, [&](operation_id, auto done) { core.queue_name(declared, done); },
        [&](std::string present) { name = std::move(present); });
    return name;
}

counters client::read_counters() const {
    const blocking_call call{*state_};
    return state_->core().read_counters();
}

void client::request_stop() const {
    std::optional<shared_loop::visit> locked;
    if (!state_->loop.is_inside())
        locked.emplace(state_->loop);
    state_->loop.stop();
}

bool client::stop_requested() const {
    return state_->loop.is_stopped();
}

void client::stop_on_signals(std::initializer_list<int> signals) const {
    const blocking_call call{*state_};
    auto& loop = state_->loop;
    const auto caught = std::make_shared<asio::signal_set>(loop.get_executor());
    for (const int each : signals) {
        caught->add(each);
#if !defined(_WIN32) // with Asio's flags a read or write of the work in hand would fail
        struct sigaction action{};
        ::sigaction(each, nullptr, &action);
        action.sa_flags |= SA_RESTART;
        ::sigaction(each, &action, nullptr);
#endif
    }
    // The set ends with its handler, and the signals get their default effect.
    caught->async_wait([caught, &loop](std::error_code, int) { loop.stop(); });
}

void client::close(timeout within) const {
    auto& core = state_->core();
    blocking_call{*state_, within}.demand("the connection to close", core,
                                          std::bind_front(&client_core::close, &core));
}

} // namespace taskwire::blocking
