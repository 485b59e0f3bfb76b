// The blocking client: its lifetime, its requests, and the opening of other handles.
#include <taskwire/blocking.hpp>

#include <algorithm>
#include <functional>
#include <vector>

#include <taskwire/channel.hpp>
#include <taskwire/detail/async/pending_copies.hpp>
#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/blocking/signal_watch.hpp>

namespace taskwire::blocking {

using detail::await_operation;
using detail::blocking_call;
using detail::client_core;
using detail::make_blocking_state;
using detail::operation_id;
using detail::require_state;
using detail::rpc_core;
using detail::shared_loop;

namespace {

/// The clients that were open when `std::exit` was called. Only the exiting thread uses them.
struct exiting_clients {
    std::vector<std::weak_ptr<const detail::blocking_owner>> all;
};

/// `std::exit` does not destroy a local client, so its threads would go on to use destroyed error
/// categories. This destructor stops the threads. It runs after those of the program's static
/// objects, which may still need the client, and before the categories are destroyed: see
/// `category_keeper`.
struct thread_stopper {
    ~thread_stopper() {
        const detail::cancellation_deferred uninterrupted;
        for (const auto& each : detail::per_process<exiting_clients>().all)
            if (const auto owner = each.lock()) {
                owner->context->callbacks.finish(detail::now(), /*may_abandon=*/true);
                owner->context->loop.end_deputy();
            }
    }
};
#if defined(__GNUC__)
[[gnu::init_priority(102)]]
#endif
const thread_stopper threads_stopped;

} // namespace

struct client::state : detail::blocking_owner, std::enable_shared_from_this<state> {
    explicit state(const timing& times)
        : blocking_owner{{std::make_shared<detail::blocking_context>(times)}} {}
    ~state() {
        const auto start = detail::now();
        const auto flushed_at = close();
        context->shut_down(
            proto::saturating_add(std::max(start, flushed_at), context->call_timeout), is_exiting);
    }
    client_core& core() const { return *held.core(); }

    /// Releases the client core, and waits until it has closed. The core normally closes only after
    /// its publishers and consumers. If it has messages to flush, its close starts at once. Returns
    /// the time at which the last flush has ended.
    time_point close() {
        const shared_loop::visit locked{context->loop};
        if (!held)
            return {};
        const auto closing = std::exchange(held, {}).core();
        if (!is_open)
            return {};
        closing->limit_commit_wait(detail::deadline_after(context->call_timeout / 2));
        const shared_loop::wait waiting{context->loop};
        bool is_closed = false;
        closing->wait_closed(0, [ticket = waiting.get_ticket(), &is_closed](const failure&) {
            if (ticket.redeem())
                is_closed = true;
        });
        if (closing->flush(detail::flush_scope::all, {}))
            closing->release({}); // else a work queue with tasks would keep the client open
        const auto& records = closing->queue().records();
        detail::wait_past_flush(waiting, records, context->call_timeout, is_closed);
        return records.flushed_at;
    }

    /// Flushes the messages, writes the buffered acknowledgements, and waits until the broker has
    /// read them. The client stays open, because closing it would make calls in other threads
    /// throw.
    void on_exit(time_point& deadline) {
        const bool is_repeated = is_exiting.exchange(true);
        if (context->loop.is_entered())
            return;
        if (!is_repeated)
            detail::per_process<exiting_clients>().all.emplace_back(weak_from_this());
        const shared_loop::visit locked{context->loop};
        context->repeat_after_late_call(exit_listener());
        context->loop.stop_lingering();
        deadline += flush_at_exit();
        deadline += flush_copies_at_exit();
        core().queue().records().unread.discard_held();
        const shared_loop::wait waiting{context->loop};
        core().wait_written([ticket = waiting.get_ticket()](const failure&) { ticket.redeem(); });
        waiting.until(deadline, /*is_stoppable=*/false);
    }

    /// Returns the time that it has taken.
    duration flush_at_exit() const {
        const auto start = detail::now();
        const shared_loop::wait waiting{context->loop};
        const auto on_flushed = [ticket = waiting.get_ticket()](std::size_t dropped_count) {
            detail::print_flush_failure(dropped_count);
            ticket.redeem();
        };
        if (core().flush(detail::flush_scope::unattended, on_flushed))
            waiting.until(never, /*is_stoppable=*/false); // the flush has its own time limit
        return detail::now() - start;
    }

    duration flush_copies_at_exit() const {
        const auto start = detail::now();
        if (const auto copies = core().queue().records().copies.lock()) {
            const shared_loop::wait waiting{context->loop};
            copies->flush([ticket = waiting.get_ticket()] { ticket.redeem(); });
            waiting.until(never, /*is_stoppable=*/false); // the flush has its own time limit
        }
        return detail::now() - start;
    }

    std::shared_ptr<detail::exit_listener> exit_listener() {
        return {shared_from_this(), &at_exit};
    }

    template <class Take>
    static void request(const std::shared_ptr<state>& self, proto::encoded_method method,
                        const timeout& within, Take take) {
        blocking_call call{self, within};
        auto& core = self->core();
        const auto start = [&](operation_id operation, auto done) {
            core.request(std::move(method), operation, done);
        };
        call.demand(spec::method_name(method.id), core, start, take);
    }
    template <class Method>
    static reply<Method> request(const std::shared_ptr<state>& self, const Method& method,
                                 const timeout& within) {
        auto& shared = require_state(self).core().queue().records();
        reply<Method> result;
        request(self, proto::encode_method(method), within, [&](const proto::event::reply* answer) {
            result = detail::reply_of<Method>::read(*answer, shared);
        });
        return result;
    }
    template <class Method>
    static settle_result settle(const std::shared_ptr<state>& self, delivery_id message,
                                const Method& method) {
        const blocking_call call{self};
        return self->core().settle(message.channel, method);
    }

    /// Opens a core by `open(client, operation, done)`, and returns the state of its handle.
    /// `finish` turns what was opened into that state's core.
    template <class Member, class Open, class Finish = std::identity>
    static std::shared_ptr<Member> open_member(std::shared_ptr<state> self,
                                               std::string_view awaited, const timeout& within,
                                               Open open, Finish finish = {}) {
        blocking_call call{self, within};
        decltype(Member::held) opened;
        try {
            call.demand(awaited, self->core(), std::bind_front(open, std::ref(self->core())),
                        [&](const auto& core) {
                            opened = detail::handle{finish(core), self->held.guard()};
                        });
        } catch (const error&) {
            if (!opened) // else the consumer is open; only its wait for copies timed out
                throw;
        }
        return make_blocking_state<Member>(std::move(self), std::move(opened));
    }

    /// Callbacks may read it while the destructor releases the core.
    std::shared_ptr<const detail::connection_status> status;
    bool is_open = false;
    std::atomic<bool> is_exiting = false;
    detail::exit_listener at_exit = [this](time_point& deadline) { on_exit(deadline); };
};

client::client(const client_options& options, const timing& times, const timeout& within)
    : state_(make_blocking_state<state>(times)) {
    auto& context = *state_->context;
    auto adopted = context.adopt_callbacks(options);
    blocking_call call{state_, within};
    state_->held = detail::handle{std::make_shared<client_core>(context.loop.make_queue(),
                                                                std::move(adopted), &context.host)};
    auto& core = state_->core();
    state_->status = core.queue().records().status;
    context.loop.on_stop([weak = core.weak_from_this()] {
        if (const auto alive = weak.lock())
            alive->on_stop_requested();
    });
    failure fault;
    if (!call.await(core, std::bind_front(&client_core::start, &core),
                    [&](const failure& outcome) { fault = outcome; }))
        fault = call.interruption("a connection: " +
                                  (core.last_fault() ? describe(core.last_fault()) : "no answer"));
    if (fault)
        throw error{fault};
    state_->is_open = true;
    detail::notify_at_exit(state_->exit_listener());
}

std::shared_ptr<const detail::blocking_owner> client::shared_state() const {
    return state_;
}

std::string client::reply_to(proto::encoded_method method, const timeout& within) const {
    std::string arguments;
    state::request(state_, std::move(method), within,
                   [&](const proto::event::reply* answer) { arguments = answer->arguments; });
    return arguments;
}

owned<spec::queue::declare_ok> client::request(const spec::queue::declare& method,
                                               const timeout& within) const {
    return state::request(state_, method, within);
}

got client::request(const spec::basic::get& method, const timeout& within) const {
    return state::request(state_, method, within);
}

settle_result client::ack(delivery_id which) const {
    return state::settle(state_, which, spec::basic::ack{which.delivery_tag});
}

settle_result client::nack(delivery_id which, bool requeue) const {
    return state::settle(state_, which, spec::basic::nack{which.delivery_tag, false, requeue});
}

settle_result client::reject(delivery_id which, bool requeue) const {
    return state::settle(state_, which, spec::basic::reject{which.delivery_tag, requeue});
}

publisher client::open_publisher(const publisher_options& options, const timeout& within) const {
    const auto open = [&](client_core& core, operation_id operation, auto done) {
        core.open_publisher(options, operation, done);
    };
    return publisher{
        state::open_member<publisher::state>(state_, "a publisher to open", within, open)};
}

consumer client::open_consumer(std::string_view queue, const consumer_options& options,
                               const timeout& within) const {
    const auto open = [&](client_core& core, operation_id operation, auto done) {
        core.open_consumer({queue, options}, operation, done);
    };
    auto opened = state::open_member<consumer::state>(state_, "a consumer to open", within, open);
    opened->owner = *this;
    return consumer{std::move(opened)};
}

rpc_client client::open_rpc_client(const rpc_options& options, const timeout& within) const {
    const auto open = [](client_core& core, operation_id operation, auto done) {
        core.open_consumer(rpc_core::replies(), operation, done);
    };
    return rpc_client{state::open_member<rpc_client::state>(
        state_, "an RPC client to open", within, open,
        [&](const auto& replies) { return rpc_core::open(replies, options); })};
}

void client::update_secret(std::string_view new_secret, std::string_view reason,
                           const timeout& within) const {
    using method = spec::connection::update_secret;
    blocking_call call{state_, within};
    auto& core = state_->core();
    call.demand(method::name, core, [&](operation_id operation, auto done) {
        core.update_secret(proto::encode_method(method{new_secret, reason}), operation, done);
    });
}

std::string client::queue_name(std::string_view declared) const {
    blocking_call call{state_};
    auto& core = state_->core();
    std::string name;
    call.demand(
        "a queue's name", core, [&](operation_id, auto done) { core.queue_name(declared, done); },
        [&](std::string present) { name = std::move(present); });
    return name;
}

table client::server_properties() const {
    blocking_call call{state_};
    auto& core = state_->core();
    table properties;
    call.demand(
        "the server's properties", core,
        [&](operation_id, auto done) { core.server_properties(done); },
        [&](table present) { properties = std::move(present); });
    return properties;
}

counters client::read_counters() const {
    const blocking_call call{state_};
    return state_->core().read_counters();
}

bool client::is_connected() const {
    return require_state(state_).status->is_connected;
}

bool client::is_blocked() const {
    return require_state(state_).status->is_blocked;
}

void client::request_stop() const {
    require_state(state_).context->request_stop();
}

bool client::stop_requested() const {
    return require_state(state_).context->stop_requested();
}

void client::stop_on_signals(std::initializer_list<int> numbers) const {
    const blocking_call call{state_};
    auto& loop = state_->context->loop;
    detail::watch_signals(loop.get_executor(), numbers, [&loop] { loop.stop(); });
}

void client::close(const timeout& within) const {
    await_close(state_,
                "the connection to close; unconfirmed messages and tasks may not have arrived",
                within);
}

} // namespace taskwire::blocking
