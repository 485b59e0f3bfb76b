#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <ratio>
#include <span>
#include <string>
#include <string_view>

#include <taskwire/connection.hpp>
#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/settling.hpp>
#include <taskwire/detail/handlers/any_handler.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire {

/// A subscription to a queue, on a channel of its own.
///
/// On the connection's strand `co_await next()` does not suspend while deliveries wait, nor does
/// `co_await ack()`; but a loop of both suspends every few milliseconds, so that acknowledgements
/// are sent.
/// *Lifetimes*: handles are cheap and share the consumer's channel, which closes when the last one
/// is gone; unacknowledged deliveries are then delivered again.
/// *Thread safety*: may be used from any thread.
/// *Errors*: `next` fails with errc::consumer_cancelled when the broker cancelled the consumer
/// (queue deleted, node stopped), with errc::cancelled after `cancel()`, and with the close
/// reason's code when the channel died.
class consumer : public detail::settling<consumer> {
  public:
    consumer() = default;

    /// Opens a channel, sets the prefetch and consumes. Completes with (error, consumer).
    static asio::awaitable<consumer> open(const connection& on, std::string_view queue,
                                          const consumer_options& options = {});
    template <class Token = asio::use_awaitable_t<>>
    static auto open(const connection& on, std::string_view queue, const consumer_options& options,
                     Token&& token);
    /// Consumes without acknowledgements on an open channel, which any number of such consumers can
    /// share. The consumer is cancelled when its last handle is gone; a failure to open it,
    /// `close`, the end of `run` and an overflow close the channel for all. Completes with (error,
    /// consumer).
    template <class Token = asio::use_awaitable_t<>>
    static auto open_no_ack(const channel& on, std::string_view queue, Token&& token = {});

    /// Completes with (error, delivery).
    asio::awaitable<delivery> next() const { return detail::wait_next(handle_.core()); }
    template <class Token = asio::use_awaitable_t<>>
    auto next(Token&& token) const;
    /// Like `next`, but completes with (error, std::optional<delivery>): without a delivery when
    /// none has come within `longest`. Zero takes only one that is here already. No delivery is
    /// lost: one that comes too late is for the next call.
    template <class Token = asio::use_awaitable_t<>>
    auto next_within(duration longest, Token&& token = {}) const;
    /// The same for a coarser unit, whose `max()` means no limit.
    template <std::integral Rep, class Period, class Token = asio::use_awaitable_t<>>
        requires std::ratio_greater_v<Period, duration::period>
    auto next_within(std::chrono::duration<Rep, Period> longest, Token&& token = {}) const {
        return next_within(proto::saturating_cast(longest), std::forward<Token>(token));
    }

    /// Calls `handler(const delivery&)`, a function or a coroutine, for each delivery. When it
    /// returns, the delivery is acknowledged; when it throws, see `on_throw`. A std::string or a
    /// `response` that it returns is sent to the delivery's `reply_to` first.
    ///
    /// It runs on the connection's strand and must not block, unless `asio::bind_executor` has
    /// given it another executor. Completes with (error) when the consumer has ended, no handler
    /// runs and the channel is closed; without an error after `drain`, `cancel` or `close`. To
    /// cancel this operation is to drain.
    template <std::invocable<const delivery&> Handler, class Token = asio::use_awaitable_t<>>
    auto run(Handler&& handler, const run_options& options = {}, Token&& token = {}) const {
        return start_run({std::forward<Handler>(handler), get_executor()}, options,
                         std::forward<Token>(token));
    }
    /// Like `run`, but calls `handler(std::span<const delivery>)` for batches, and sends no
    /// replies. A batch that throws is retried in place. After three failures, or one of
    /// redeliveries or with a `permanent_error`, it is halved, and so is each half that fails.
    /// `on_throw` and `attempts_max` apply only to batches of one. The handler may settle some
    /// deliveries itself; its result applies to the others.
    template <std::invocable<const std::span<const delivery>&> Handler,
              class Token = asio::use_awaitable_t<>>
    auto run_batches(Handler&& handler, const batch_options& batching = {},
                     const run_options& options = {}, Token&& token = {}) const {
        return start_run({std::forward<Handler>(handler), get_executor(), batching}, options,
                         std::forward<Token>(token));
    }
    /// Ends `run`: takes no more deliveries, finishes those that `run_options::on_drain` names, and
    /// closes. Completes with (error): errc::drain_timed_out after `drain_timeout`. Without a `run`
    /// it is `close`. For a handler of that `run` which waits for it, with `co_await` or a future,
    /// it completes as soon as the drain has started.
    template <class Token = asio::use_awaitable_t<>>
    auto drain(Token&& token = {}) const {
        handle_.core()->request_end();
        return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                                  detail::drain_request::with<std::remove_cvref_t<Token>>());
    }

    /// Like `ack`, but also settles all deliveries of the same channel that came before it, even if
    /// the named one is already settled. It skips those that `run` is about to requeue.
    template <class Token = asio::use_awaitable_t<>>
    auto ack_up_to(delivery_id which, Token&& token = {}) const {
        return settle(which, spec::basic::ack{which.delivery_tag, true},
                      std::forward<Token>(token));
    }

    /// Like `nack`, for the same deliveries as `ack_up_to`. Do not requeue a failed batch at once:
    /// that can use up RabbitMQ 4's delivery limit within seconds, and the messages then leave
    /// their queue. Use `run_batches`, which retries with pauses.
    template <class Token = asio::use_awaitable_t<>>
    auto nack_up_to(delivery_id last, bool requeue, Token&& token = {}) const {
        return settle(last, spec::basic::nack{last.delivery_tag, true, requeue},
                      std::forward<Token>(token));
    }

    /// Takes no more deliveries until `resume`, also after a lost connection. Those that have come
    /// can still be taken and settled, and `next` goes on waiting. To the broker it is
    /// basic.cancel, and an auto-delete queue ends with its last consumer. So if the client has
    /// declared the queue as auto-delete, it fails with std::errc::operation_not_supported, and the
    /// consumer goes on. If the program has left a delivery of a stream unsettled, `resume` reads
    /// again from there. Completes with (error) when no delivery is on its way.
    template <class Token = asio::use_awaitable_t<>>
    auto pause(Token&& token = {}) const {
        return aim_for(proto::subscription::aim::rest, std::forward<Token>(token));
    }
    /// Consumes again; unsettled deliveries of before do not count against the prefetch. Completes
    /// with (error). Calls of `pause` and `resume` that overlap complete with the last of them.
    template <class Token = asio::use_awaitable_t<>>
    auto resume(Token&& token = {}) const {
        return aim_for(proto::subscription::aim::consume, std::forward<Token>(token));
    }

    /// Replaces `prefetch_count`, also on later connections; unsettled deliveries of before do not
    /// count against it. RabbitMQ fixes the prefetch when a consumer begins, so another one begins,
    /// and then this one is cancelled. For a stream or an exclusive consumer it is `pause` and
    /// `resume`, and can fail like `pause`. Completes with (error) when it holds; at once in a
    /// pause.
    template <class Token = asio::use_awaitable_t<>>
    auto set_prefetch(std::uint16_t count, Token&& token = {}) const {
        return detail::initiate<>(
            handle_.core(), std::forward<Token>(token),
            [count](detail::consumer_core& self, detail::operation_id operation, auto done) {
                self.set_prefetch(count, operation, std::move(done));
            });
    }

    /// basic.cancel: ends deliveries; those that have come can be taken and settled for as long as
    /// the channel is open.
    /// Completes with (error). The consumer ends even if the caller stops waiting.
    asio::awaitable<void> cancel() const;
    template <class Token = asio::use_awaitable_t<>>
    auto cancel(Token&& token) const;

    /// Closes the channel; unacknowledged deliveries go back to the queue: see `on_close`.
    /// Completes with (error), like `connection::close`.
    asio::awaitable<void> close() const;
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token) const {
        handle_.core()->request_end();
        return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                                  [](detail::consumer_core& self, detail::operation_id operation,
                                     auto done) { self.close(operation, std::move(done)); });
    }

    /// Sends a request on the consumer's channel. Deliveries that the broker sent before its reply
    /// come first. A `client` restores what it declares or binds, as with `client::request`.
    /// Completes with (error, reply<Method>).
    template <proto::requestable Method, class Token = asio::use_awaitable_t<>>
    auto request(const Method& method, Token&& token = {}) const {
        return detail::request(handle_.core(), method, std::forward<Token>(token));
    }

    /// The tag by which the broker knows this consumer. It can change whenever the consumer
    /// subscribes again, as after a reconnect, `resume` or `set_prefetch`; until then it is the
    /// last one. Completes with (error, std::string), and fails if the consumer has ended.
    template <class Token = asio::use_awaitable_t<>>
    auto consumer_tag(Token&& token = {}) const {
        return detail::initiate<std::string>(handle_.core(), std::forward<Token>(token),
                                             [](detail::consumer_core& self, detail::operation_id,
                                                auto done) { self.report_tag(std::move(done)); });
    }

    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

    explicit consumer(detail::handle<detail::consumer_core> handle) : handle_(std::move(handle)) {}

  private:
    friend class detail::settling<consumer>;
    template <class Token>
    auto start_run(detail::any_handler handler, const run_options& options, Token&& token) const;
    template <class Method, class Token>
    auto settle(delivery_id which, const Method& method, Token&& token) const {
        if constexpr (detail::is_plain_awaitable<Token>)
            return detail::settle(handle_.core(), which.channel, method);
        else
            return detail::initiate_value<settle_result>(
                handle_.core(), std::forward<Token>(token),
                [which, method](detail::consumer_core& self, detail::operation_id, auto done) {
                    done(self.settle(which.channel, method));
                });
    }
    template <class Token>
    auto aim_for(proto::subscription::aim wanted, Token&& token) const {
        return detail::initiate<>(
            handle_.core(), std::forward<Token>(token),
            [wanted](detail::consumer_core& self, detail::operation_id operation, auto done) {
                self.aim_for(wanted, operation, std::move(done));
            });
    }

    detail::handle<detail::consumer_core> handle_;
};

template <class Token>
auto consumer::open(const connection& on, std::string_view queue, const consumer_options& options,
                    Token&& token) {
    return detail::initiate<consumer>(
        on.shared().core(), std::forward<Token>(token),
        [above = on.shared().guard(), wanted = detail::consumer_request{queue, options}](
            detail::connection_core& self, detail::operation_id operation, auto done) mutable {
            detail::open_consumer(
                self, std::move(wanted), operation,
                [done = std::move(done),
                 above](const failure& what, std::shared_ptr<detail::consumer_core> core) mutable {
                    done(what,
                         what ? consumer{} : consumer{detail::handle{std::move(core), above}});
                });
        });
}

template <class Token>
auto consumer::open_no_ack(const channel& on, std::string_view queue, Token&& token) {
    const consumer_options options{.prefetch_count = 0, .no_ack = true};
    return detail::initiate<consumer>(
        on.handle_.core(), std::forward<Token>(token),
        [above = on.handle_.guard(), wanted = detail::consumer_request{queue, options}](
            detail::channel_core& self, detail::operation_id operation, auto done) mutable {
            const auto core =
                std::make_shared<detail::consumer_core>(self.queue(), std::move(wanted));
            core->join(self.shared_from_this(), operation,
                       [done = std::move(done), core, above](const failure& what) mutable {
                           done(what, what ? consumer{} : consumer{detail::handle{core, above}});
                       });
        });
}

template <class Token>
auto consumer::next(Token&& token) const {
    if constexpr (detail::is_plain_awaitable<Token>)
        return next();
    else
        return detail::initiate<delivery>(handle_.core(), std::forward<Token>(token),
                                          [](detail::consumer_core& self,
                                             detail::operation_id operation,
                                             auto done) { self.next(operation, std::move(done)); });
}

template <class Token>
auto consumer::next_within(duration longest, Token&& token) const {
    return detail::initiate<std::optional<delivery>>(
        handle_.core(), std::forward<Token>(token),
        [longest](detail::consumer_core& self, detail::operation_id operation, auto done) {
            self.next_within(longest, operation, std::move(done));
        });
}

template <class Token>
auto consumer::start_run(detail::any_handler handler, const run_options& options,
                         Token&& token) const {
    return detail::initiate<>(
        handle_.core(), std::forward<Token>(token),
        [from = handle_, options, erased = std::move(handler)](
            detail::consumer_core&, detail::operation_id operation, auto done) mutable {
            detail::run_handler(std::move(from), std::move(erased), options, operation,
                                std::move(done));
        });
}

template <class Token>
auto consumer::cancel(Token&& token) const {
    return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                              [](detail::consumer_core& self, detail::operation_id operation,
                                 auto done) { self.stop(operation, std::move(done)); });
}

} // namespace taskwire
