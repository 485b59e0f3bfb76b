#include <taskwire/detail/handler_pool.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/redirect_error.hpp>

#include <taskwire/detail/channel_core.hpp>

namespace taskwire::detail {
namespace {

/// Of an exception's text in a reply, which must fit the smallest frame. Units: bytes.
constexpr std::size_t error_text_max = 1'024;

/// Was the consumer cancelled or closed on this side, or its connection?
bool is_orderly(const failure& end, const channel_core& on) {
    if (!end.reason)
        return end.code == errc::cancelled || end.code == errc::channel_closed;
    return !end.reason->code || (end.reason == on.reason() && end.code == errc::connection_closed);
}

} // namespace

handler_pool::handler_pool(handle<consumer_core> from, any_handler handler,
                           const run_options& options)
    : from_(std::move(from)),
      handler_(std::move(handler)),
      options_(options),
      drain_timer_(consumer().get_strand()) {}

/// Why it cannot start; nullptr if it can.
const char* handler_pool::refusal() const {
    if (options_.concurrency == 0)
        return "run_options::concurrency is 0: give 1 or more";
    if (consumer().is_run())
        return "the consumer has a handler already: open another consumer";
    if (!consumer().prefetches(options_.concurrency) && !consumer().may_overlap())
        return "run_options::concurrency is above the consumer's prefetch_count: raise that";
    return nullptr;
}

void handler_pool::start(operation_id operation, close_callback done) {
    if (const char* why = refusal())
        return done(failure_with(make_error_code(asio::error::invalid_argument), why));
    operation_ = operation;
    done_ = std::move(done);
    consumer().run_by(weak_from_this());
    if (!consumer().prefetches(options_.concurrency)) // a refusal ends the consumer
        consumer().set_prefetch(options_.concurrency, 0, [](const failure&) {});
    loops_left_ = options_.concurrency;
    consumer().queue().push([self = shared_from_this()] { // no handler runs inside `run`
        const strand& home = self->consumer().get_strand();
        const auto on_end = [self](const std::exception_ptr&) { self->on_loop_ended(); };
        while (self->places_.size() < self->options_.concurrency) {
            auto& added = self->places_.emplace_back(home);
            asio::co_spawn(asio::any_io_executor{home}, self->loop(added),
                           asio::bind_cancellation_slot(added.give_up.slot(), on_end));
        }
    });
}

/// Ends with the exception of `wait_next`.
asio::awaitable<void> handler_pool::loop(place& mine) {
    while (!result_) {
        const delivery task = co_await wait_next(from_.core());
        std::exception_ptr thrown;
        try {
            response answer;
            auto handling = handler_(task, answer);
            mine.is_handling = !handler_.executor();
            if (mine.is_handling)
                co_await std::move(handling);
            else
                co_await asio::co_spawn(handler_.executor(), std::move(handling),
                                        asio::use_awaitable);
            if (handler_.replies())
                thrown = to_exception(reply(task, std::move(answer)));
        } catch (...) {
            thrown = std::current_exception();
        }
        mine.is_handling = false;
        if (!thrown)
            settle(task, spec::basic::ack{task.delivery_tag()});
        else if (!result_)
            co_await on_thrown(mine, task, what_of(thrown));
    }
}

asio::awaitable<void> handler_pool::on_thrown(place& mine, const delivery& task, std::string why) {
    warn("a handler has failed: " + why);
    const bool requeue = options_.on_throw == on_throw::requeue && !consumer().options().no_ack;
    if (!requeue && handler_.replies()) {
        response answer;
        answer.headers.append(call_error_header, why.substr(0, error_text_max));
        if (const auto fault = reply(task, std::move(answer)))
            warn("the caller cannot be told: " + describe(fault));
    }
    if (requeue && !is_draining_) {
        asio_error cut_short;
        mine.pause.expires_at(deadline_after(options_.requeue_pause));
        co_await mine.pause.async_wait(asio::redirect_error(asio::use_awaitable, cut_short));
    }
    settle(task, spec::basic::reject{task.delivery_tag(), requeue});
}

/// On the consumer's channel, so that the broker has the reply before the acknowledgement. Never
/// mandatory: what that means for a direct reply differs from RabbitMQ 4.2 on.
/// *Source*: RabbitMQ, release-notes/4.2.0.md.
failure handler_pool::reply(const delivery& task, response answer) {
    const auto asked = task.properties();
    if (!asked.reply_to)
        return {};
    const spec::basic::publish method{.routing_key = *asked.reply_to};
    spec::basic::properties properties{.correlation_id = asked.correlation_id};
    if (!answer.content_type.empty())
        properties.content_type = answer.content_type;
    if (!answer.headers.empty())
        properties.headers = answer.headers;
    auto& on = *consumer().channel();
    const auto fault = on.publish({method, properties}, offered_body{std::move(answer.body)});
    const bool comes_again = on.reason() || fault.code == errc::channel_closed;
    return comes_again ? failure{} : fault;
}

template <class Method>
void handler_pool::settle(const delivery& task, const Method& method) {
    if (!consumer().options().no_ack &&
        consumer().settle(task.channel(), method) == settle_result::stale)
        warn("a handler has ended too late: its message is delivered again");
}

void handler_pool::warn(std::string_view what) const {
    log(consumer().queue(), log_level::warning, what, "queue " + consumer().queue_name());
}

void handler_pool::drain(operation_id operation, close_callback done) {
    if (result_)
        return done(result_);
    drain_waiters_.add(operation, std::move(done));
    begin_drain();
}

/// A cancelled `run` still waits for its handlers: they may refer to the caller's variables.
bool handler_pool::cancel(operation_id operation) {
    if (operation != operation_)
        return drain_waiters_.cancel(operation);
    begin_drain();
    return true;
}

void handler_pool::begin_drain() {
    if (std::exchange(is_draining_, true) || loops_left_ == 0)
        return;
    consumer().stop(0, [](const failure&) {});
    for (auto& each : places_)
        each.pause.cancel();
    drain_timer_.expires_at(deadline_after(options_.drain_timeout));
    drain_timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
        if (!stopped && self->loops_left_ != 0)
            self->give_up({errc::drain_timed_out});
    });
}

void handler_pool::give_up(failure why) {
    result_ = std::move(why);
    consumer().close(0, [](const failure&) {});
    consumer().end(result_);
    drain_waiters_.complete_all(result_);
    for (auto& each : places_)
        if (each.is_handling)
            each.give_up.emit(asio::cancellation_type::terminal);
}

/// The broker's close-ok shows that it has read all acknowledgements.
void handler_pool::on_loop_ended() {
    if (!consumer().has_ended()) // nothing else throws outside of a handler
        give_up({std::make_error_code(std::errc::not_enough_memory)});
    if (--loops_left_ != 0)
        return;
    drain_timer_.cancel();
    note_end(consumer().ended());
    consumer().close(0, [self = shared_from_this()](const failure&) {
        self->note_end(self->consumer().channel()->closed_failure());
        self->consumer().run_by({});
        self->done_(self->result_);
        self->drain_waiters_.complete_all(self->result_);
    });
}

void handler_pool::note_end(const failure& why) {
    if (!result_ && !is_orderly(why, *consumer().channel()))
        result_ = why;
}

void run_handler(handle<consumer_core> from, any_handler handler, const run_options& options,
                 operation_id operation, close_callback done) {
    std::make_shared<handler_pool>(std::move(from), std::move(handler), options)
        ->start(operation, std::move(done));
}

} // namespace taskwire::detail
