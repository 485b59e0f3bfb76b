#include "user.hpp"

#include <string>
#include <utility>

#include <asio/bind_executor.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/dial.hpp>

namespace taskwire::test {

using namespace std::chrono_literals;

/// A handler that may be called once, and is not to be forgotten.
template <class Keep>
struct random_user::completion {
    using cancellation_slot_type = asio::cancellation_slot;
    cancellation_slot_type get_cancellation_slot() const noexcept {
        return what->is_cancellable ? what->signal.slot() : cancellation_slot_type{};
    }

    template <class... Results>
    void operator()(Results&&... results) {
        keep(std::forward<Results>(results)...);
        by->complete(*what);
    }

    random_user* by;
    std::shared_ptr<begun> what;
    Keep keep;
};

template <class Keep>
random_user::completion<Keep> random_user::done(std::string_view name, Keep keep) {
    const auto made = std::make_shared<begun>();
    made->name = name;
    made->inside = roll_.chance(30) ? roll_.next() : 0;
    made->is_cancellable = roll_.chance(50);
    begun_.push_back(made);
    return {this, made, std::move(keep)};
}

auto random_user::done(std::string_view name) {
    return done(name, [](const auto&...) {});
}

/// One of the handles that are open, or were; nullptr when there is none.
template <class Handle>
Handle* random_user::pick(handles<Handle>& from) {
    const auto first = roll_.below(from.size());
    for (std::size_t i = 0; i < from.size(); ++i)
        if (auto& each = from[(first + i) % from.size()])
            return &each;
    return nullptr;
}

/// A new handle replaces an old one, which is dropped.
template <class Handle>
auto random_user::keep_in(handles<Handle>& place) {
    return [this, &place = place[roll_.below(place.size())]](std::error_code fault, Handle opened) {
        if (!fault && !has_left_)
            place = std::move(opened);
    };
}

// --- opening

namespace {

connect_options options_of(std::uint16_t port) {
    connect_options result;
    const endpoint where{"127.0.0.1", port, false};
    result.endpoints = {where, where}; // after a failed login it moves on
    result.protocol.heartbeat = 0s;
    result.protocol.close_timeout = 2s;
    result.flush_timeout = 20ms;
    return result;
}

asio::awaitable<asio::ip::tcp::socket> dial_port(std::uint16_t port, bool fails) {
    if (fails)
        throw std::runtime_error{"the proxy is down"};
    asio::ip::tcp::socket socket{co_await asio::this_coro::executor};
    const asio::ip::tcp::endpoint where{asio::ip::address_v4::loopback(), port};
    co_await socket.async_connect(where, asio::use_awaitable);
    co_return socket;
}

} // namespace

connect_options random_user::draw_connect_options() {
    auto result = options_of(port_);
    if (roll_.chance(30))
        result.dial = dial_with([this](const endpoint& where) {
            return dial_port(where.port, !has_left_ && roll_.chance(20));
        });
    return result;
}

void random_user::connect() {
    connection::connect(executor_, draw_connect_options(), done("connect", keep_in(connections_)));
}

void random_user::open_client() {
    client_options options;
    options.connect = draw_connect_options();
    options.recovery.pause_first = 1ms;
    options.recovery.pause_max = 2ms;
    options.recovery.stable_after = 0ms;
    if (roll_.chance(20))
        options.recovery.reconnect_for = 0ms;
    client::open(executor_, options, done("open client", keep_in(clients_)));
}

void random_user::open_channel() {
    if (const auto* on = pick(connections_))
        on->open_channel(done("open channel", keep_in(channels_)));
}

void random_user::open_channel_of_client() {
    if (const auto* on = pick(clients_))
        on->open_channel(done("open channel of client", keep_in(channels_)));
}

publisher_options random_user::draw_publisher_options() {
    publisher_options result;
    result.unconfirmed_count_max = roll_.between(1, 3);
    result.waiting_count_max = roll_.between(1, 5);
    result.on_loss = roll_.chance(50) ? on_loss::report : on_loss::publish_again;
    if (roll_.chance(20))
        result.confirm_timeout = 1ms;
    return result;
}

void random_user::open_publisher() {
    if (const auto* on = pick(connections_))
        publisher::open(*on, draw_publisher_options(),
                        done("open publisher", keep_in(publishers_)));
}

void random_user::open_publisher_of_client() {
    if (const auto* on = pick(clients_))
        on->open_publisher(draw_publisher_options(),
                           done("open publisher of client", keep_in(publishers_)));
}

consumer_options random_user::draw_consumer_options() {
    consumer_options result;
    result.delivery_count_max = roll_.between(1, 8);
    result.on_overflow = roll_.chance(50) ? on_overflow::close_channel : on_overflow::stop_reading;
    result.on_cancel = roll_.chance(50) ? on_cancel::end : on_cancel::consume_again;
    result.consume_again_pause = 1ms;
    result.consume_again_pause_max = 2ms;
    return result;
}

void random_user::open_consumer() {
    if (const auto* on = pick(connections_))
        consumer::open(*on, "jobs", draw_consumer_options(),
                       done("open consumer", keep_in(consumers_)));
}

void random_user::open_consumer_of_client() {
    if (const auto* on = pick(clients_))
        on->open_consumer("jobs", draw_consumer_options(),
                          done("open consumer of client", keep_in(consumers_)));
}

// --- channels

void random_user::declare() {
    if (const auto* on = pick(channels_))
        on->request(spec::queue::declare{.queue = "jobs", .durable = false}, done("declare"));
}

void random_user::declare_through_client() {
    if (const auto* on = pick(clients_))
        on->request(spec::queue::declare{.queue = roll_.chance(50) ? "jobs" : "", .durable = false},
                    done("declare through client"));
}

void random_user::get() {
    if (const auto* on = pick(channels_))
        on->request(spec::basic::get{.queue = "jobs"}, done("get"));
}

void random_user::publish_unconfirmed() {
    if (const auto* on = pick(channels_))
        on->publish({.routing_key = "jobs"}, {}, "unconfirmed", done("publish unconfirmed"));
}

void random_user::close_channel() {
    if (const auto* on = pick(channels_))
        on->close(done("close channel"));
}

// --- publishers

void random_user::publish() {
    if (const auto* to = pick(publishers_))
        to->publish({.routing_key = "jobs", .mandatory = roll_.chance(30)}, {}, "a task",
                    done("publish", [this](publish_outcome outcome) {
                        if (!outcome.confirmed() && !has_left_)
                            unconfirmed_.push_back(std::move(outcome));
                    }));
}

void random_user::publish_again() {
    const auto* to = pick(publishers_);
    if (to == nullptr || unconfirmed_.empty())
        return;
    const auto outcome = std::move(unconfirmed_.front());
    unconfirmed_.pop_front();
    to->publish_again(outcome, done("publish again"));
}

void random_user::ready() {
    if (const auto* to = pick(publishers_))
        to->ready(done("ready"));
}

void random_user::drain() {
    if (const auto* to = pick(publishers_))
        to->drain(done("drain"));
}

void random_user::close_publisher() {
    if (const auto* to = pick(publishers_))
        to->close(done("close publisher"));
}

// --- consumers

void random_user::next() {
    if (const auto* from = pick(consumers_))
        from->next(done("next", [this](std::error_code fault, const delivery& got) {
            if (!fault)
                deliveries_.push_back(got.id());
        }));
}

void random_user::next_within() {
    if (const auto* from = pick(consumers_))
        from->next_within(
            roll_.chance(30) ? 0ms : 1ms,
            done("next within", [this](std::error_code fault, const std::optional<delivery>& got) {
                if (!fault && got)
                    deliveries_.push_back(got->id());
            }));
}

void random_user::settle() {
    const auto* from = pick(consumers_);
    if (from == nullptr || deliveries_.empty())
        return;
    const auto which = deliveries_.front();
    if (roll_.chance(80))
        deliveries_.pop_front(); // else it is settled twice
    if (roll_.chance(70))
        from->ack(which, done("ack"));
    else
        from->nack(which, true, done("nack"));
}

void random_user::pause_consumer() {
    if (const auto* from = pick(consumers_))
        from->pause(done("pause consumer"));
}

void random_user::resume_consumer() {
    if (const auto* from = pick(consumers_))
        from->resume(done("resume consumer"));
}

void random_user::stop_consumer() {
    if (const auto* from = pick(consumers_))
        from->cancel(done("cancel consumer"));
}

void random_user::close_consumer() {
    if (const auto* from = pick(consumers_))
        from->close(done("close consumer"));
}

void random_user::set_prefetch() {
    if (const auto* from = pick(consumers_))
        from->set_prefetch(static_cast<std::uint16_t>(roll_.below(4)), done("set prefetch"));
}

// --- handlers

void random_user::run_consumer() {
    const auto* from = pick(consumers_);
    if (from == nullptr)
        return;
    const run_options options{
        .concurrency = static_cast<std::uint16_t>(roll_.between(1, 3)),
        .on_throw = roll_.chance(70) ? on_throw::requeue : on_throw::reject,
        .requeue_pause = roll_.chance(70) ? 1ms : std::chrono::milliseconds{1h},
        .drain_timeout = roll_.chance(50) ? 0ms : 5ms,
        .on_drain = roll_.chance(50) ? on_drain::finish_received : on_drain::finish_started};
    const auto run = runs_.emplace_back(std::make_shared<running>(running{*from}));
    const auto handler = [this, run](const delivery&) { return handle(run); };
    auto ended = done("run", [this, run](std::error_code) {
        run->has_ended = true;
        if (run->handler_count != 0)
            violation_ = "no handler runs when `run` completes";
    });
    ended.what->ends_when_cancelled = false;
    if (roll_.chance(70))
        from->run(handler, options, std::move(ended));
    else
        from->run(asio::bind_executor(io_.get_executor(), handler), options, std::move(ended));
}

/// Calls back into the client, stalls, drains its own consumer, throws or replies.
asio::awaitable<std::string> random_user::handle(std::shared_ptr<running> of) {
    if (of->has_ended)
        violation_ = "no handler starts after the end of its run";
    ++of->handler_count;
    const std::shared_ptr<void> counted{nullptr, [&of](std::nullptr_t) { --of->handler_count; }};
    simulation::dice own{roll_.next()};
    if (!has_left_ && own.chance(40))
        call(own.next(), "handler");
    if (own.chance(40)) {
        // Only a handler on the strand is cancelled by the drain's timeout.
        const auto executor = co_await asio::this_coro::executor;
        const bool for_ever =
            executor != asio::any_io_executor{io_.get_executor()} && own.chance(20);
        asio::steady_timer stall{executor};
        stall.expires_after(for_ever ? std::chrono::milliseconds{1h} : 1ms);
        co_await stall.async_wait(asio::use_awaitable);
    }
    if (const auto from = of->from; from && own.chance(5))
        co_await from.drain();
    if (own.chance(30))
        throw std::runtime_error{"the handler fails"};
    co_return std::string(own.chance(10) ? 70'000 : 1, 'x');
}

void random_user::drain_consumer() {
    if (runs_.empty())
        return;
    const auto run = runs_[roll_.below(runs_.size())];
    run->from.drain(done("drain consumer", [run](std::error_code fault) {
        run->has_ended = run->has_ended || fault != asio::error::operation_aborted;
    }));
}

// --- remote calls

void random_user::open_rpc_client() {
    if (const auto* on = pick(connections_))
        rpc_client::open(*on, {}, done("open rpc client", keep_in(rpc_clients_)));
}

void random_user::open_rpc_client_of_client() {
    if (const auto* on = pick(clients_))
        rpc_client::open(*on, {}, done("open rpc client of client", keep_in(rpc_clients_)));
}

void random_user::call_server() {
    if (const auto* calls = pick(rpc_clients_))
        calls->call_within(roll_.chance(30) ? 0ms : 5ms, {.routing_key = "jobs"}, {}, "a request",
                           done("call server"));
}

void random_user::close_rpc_client() {
    if (const auto* calls = pick(rpc_clients_))
        calls->close(done("close rpc client"));
}

void random_user::drop_rpc_client() {
    rpc_clients_[roll_.below(rpc_clients_.size())] = {};
}

// --- connections and clients

void random_user::close_connection() {
    if (const auto* on = pick(connections_))
        on->close(done("close connection"));
}

void random_user::wait_connection_closed() {
    if (const auto* on = pick(connections_))
        on->wait_closed(done("wait until the connection has closed"));
}

void random_user::close_client() {
    if (const auto* on = pick(clients_))
        on->close(done("close client"));
}

void random_user::wait_client_closed() {
    if (const auto* on = pick(clients_))
        on->wait_closed(done("wait until the client has closed"));
}

void random_user::reconnect_now() {
    if (const auto* on = pick(clients_))
        on->reconnect_now();
}

void random_user::update_secret() {
    if (const auto* on = pick(clients_))
        on->update_secret("secret", "expired", done("update secret"));
}

// --- the end of operations and handles

void random_user::cancel_one() {
    std::vector<std::shared_ptr<begun>> waiting;
    for (const auto& each : begun_)
        if (each->is_cancellable && !each->is_completed)
            waiting.push_back(each);
    if (waiting.empty())
        return;
    const auto& chosen = waiting[roll_.below(waiting.size())];
    cancelled_.push_back(chosen);
    if (log_.printing())
        log_.print({}, "cancels", chosen->name);
    chosen->signal.emit(asio::cancellation_type::terminal);
}

void random_user::drop_connection() {
    connections_[roll_.below(connections_.size())] = {};
}
void random_user::drop_client() {
    clients_[roll_.below(clients_.size())] = {};
}
void random_user::drop_channel() {
    channels_[roll_.below(channels_.size())] = {};
}
void random_user::drop_publisher() {
    publishers_[roll_.below(publishers_.size())] = {};
}
void random_user::drop_consumer() {
    consumers_[roll_.below(consumers_.size())] = {};
}

void random_user::copy_handle() {
    const auto copy = [this](auto& in) { in[roll_.below(in.size())] = in[roll_.below(in.size())]; };
    copy(publishers_);
    copy(consumers_);
}

} // namespace taskwire::test
