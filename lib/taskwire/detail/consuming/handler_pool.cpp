#include <taskwire/detail/consuming/handler_pool.hpp>

#include <algorithm>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>

#include <taskwire/detail/consuming/run_setup.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

bool is_orderly(const failure& end, const channel_core& channel) {
    if (!end.reason)
        return end.code == errc::cancelled || end.code == errc::channel_closed;
    return !end.reason->code ||
           (end.reason == channel.reason() && end.code == errc::connection_closed);
}

handler_pool::handler_pool(handle<consumer_core> from, any_handler handler,
                           const run_options& options)
    : from_(std::move(from)),
      handler_(std::move(handler)),
      options_(options),
      drain_timer_(consumer().get_strand()),
      failed_(std::make_shared<failed_deliveries>(from_.core(), options)) {}

void handler_pool::start(operation_id operation, close_callback done) {
    if (consumer().is_run())
        return done(failure_with(make_error_code(asio::error::invalid_argument),
                                 "the consumer has a handler already: open another consumer"));
    consumer().run_by(weak_from_this());
    if (const auto refusal = set_up_run(consumer(), options_.concurrency, handler_.batching()))
        return done(refusal);
    failed_->set_demand(demand_of(options_.concurrency, handler_.batching()));
    operation_ = operation;
    done_ = std::move(done);
    if (handler_.replies())
        reply_to_failed_calls();
    loops_left_ = options_.concurrency;
    consumer().queue().push([self = shared_from_this()] { // no handler runs inside `run`
        const strand& home = self->consumer().get_strand();
        const auto on_end = [self](const std::exception_ptr&) { self->on_loop_ended(); };
        if (self->handler_.executor())
            self->open_remote_handler();
        while (self->places_.size() < self->options_.concurrency) {
            auto& added = self->places_.emplace_back(self->places_.size(), home);
            asio::co_spawn(asio::any_io_executor{home}, self->loop(added),
                           asio::bind_cancellation_slot(added.give_up.slot(), on_end));
        }
    });
}

void handler_pool::open_remote_handler() {
    remote_ = std::make_shared<remote_handler>(consumer());
    remote_->open(handler_, options_.concurrency);
    if (lookahead::suits(handler_))
        remote_->look_ahead(*failed_, [this](const delivery& task) { return is_startable(task); });
}

/// Ends with the exception of `wait_next` or `wait_batch`.
asio::awaitable<void> handler_pool::loop(place& mine) {
    const auto cancellation = co_await asio::this_coro::cancellation_state;
    mine.coroutine = cancellation.slot();
    std::vector<delivery> batch; // stays filled for a retry in place
    while (!result_) {
        if (batch.empty() && handler_.batching()) {
            batch = co_await wait_batch(from_.core());
        } else if (batch.empty()) {
            recall();
            auto task = co_await wait_next(from_.core());
            batch.push_back(std::move(task));
        }
        keep_startable(batch);
        if (batch.empty())
            continue;
        response answer;
        std::exception_ptr thrown;
        if (remote_) {
            auto call = co_await remote_->call(mine.number, std::move(batch));
            batch = std::move(call.batch);
            answer = std::move(call.answer);
            thrown = call.thrown;
            mine.has_failed = mine.has_failed && !call.has_gone_on;
            if (!call.has_started)
                continue;
        } else {
            mine.is_cancellable = true;
            try {
                co_await handler_(batch, answer);
            } catch (...) {
                thrown = std::current_exception();
            }
            mine.is_cancellable = false;
        }
        if (thrown) {
            if (!result_)
                co_await on_thrown(mine, batch, thrown);
            continue;
        }
        mine.has_failed = false;
        if (handler_.replies()) {
            const delivery& request = batch.front();
            failed_->on_success(request, request.redelivered());
            if (answer.body.size() <= accepted_reply_size_)
                reply(request, std::move(answer));
            else
                co_await reply_on_side_channel(mine, request, answer);
        } else {
            failed_->acknowledge(batch);
        }
        batch.clear();
    }
}

/// Gives back the deliveries for which no handler may start.
void handler_pool::keep_startable(std::vector<delivery>& batch) {
    std::erase_if(batch, [this](const delivery& task) {
        if (is_startable(task))
            return false;
        failed_->give_back(task);
        return true;
    });
}

bool handler_pool::may_start(delivery_id task) const {
    return !result_ && !returns_unstarted() && !consumer().is_stale(task);
}

bool handler_pool::is_startable(const delivery& task) const {
    return may_start(task) && !failed_->must_return(task);
}

void handler_pool::recall() {
    if (remote_)
        remote_->recall();
}

void handler_pool::settle_lookahead() {
    recall();
    if (remote_)
        remote_->flush();
}

bool handler_pool::returns_unstarted() const {
    return is_draining_ && options_.on_drain == on_drain::finish_started &&
           !consumer().options().no_ack;
}

/// After the consumer has stopped, so that they go to other consumers.
void handler_pool::return_unstarted() {
    while (returns_unstarted() && consumer().has_ready())
        consumer().give_back(consumer().take());
}

/// Ends the waits that have become pointless.
void handler_pool::wake_places() {
    for (auto& each : places_)
        each.pause.cancel();
    if (remote_)
        remote_->withdraw_unless([this](delivery_id task) { return may_start(task); });
}

void handler_pool::on_consumer_interrupted() {
    if (const auto& why = consumer().channel()->reason())
        note_closed(*why);
    wake_places();
}

void handler_pool::on_closing() {
    if (loops_left_ != 0 && !result_) // else the pool itself closes it
        is_closed_by_user_ = true;
}

void handler_pool::warn(std::string_view what) const {
    log(consumer().queue(), log_level::warning, what, "queue " + consumer().queue_name());
}

void handler_pool::drain(const drain_request& request, operation_id operation,
                         close_callback done) {
    if (result_)
        return done(result_);
    const bool is_from_handler = std::ranges::any_of(
        places_, [&](const place& each) { return request.is_awaited_by(each.coroutine); });
    if (is_from_handler || (remote_ && remote_->is_source_of(request)))
        done({});
    else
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
    recall();
    consumer().stop_for_drain([weak = weak_from_this()](const failure&) {
        if (const auto self = weak.lock())
            self->return_unstarted(); // those that were on their way
    });
    wake_places();
    return_unstarted();
    if (handler_.batching()) // the partial batch need not wait for the broker's cancel-ok
        consumer().batches().serve_waiters();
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
        if (each.is_cancellable)
            each.give_up.emit(asio::cancellation_type::terminal);
        else if (remote_)
            remote_->cancel(each.number);
}

void handler_pool::on_loop_ended() {
    if (!consumer().has_ended()) // nothing else throws outside of a handler
        give_up({std::make_error_code(std::errc::not_enough_memory)});
    if (--loops_left_ != 0)
        return;
    if (remote_)
        remote_->close();
    note_end(consumer().ended());
    close_channel();
}

/// The broker's close-ok shows that it has read all acknowledgements. For a client's consumer a
/// lost channel is no error, here as at any other time.
void handler_pool::close_channel() {
    drain_timer_.cancel();
    consumer().close(0, [self = shared_from_this()](const failure& unread) {
        if (unread || !self->consumer().belongs_to_client())
            self->note_end(self->consumer().channel()->closed_failure());
        self->consumer().run_by({});
        self->done_(self->result_);
        self->drain_waiters_.complete_all(self->result_);
    });
}

void handler_pool::note_end(const failure& why) {
    const auto& on = *consumer().channel();
    const bool is_lost_while_closing =
        is_closed_by_user_ && why.reason && why.reason == on.reason() && on.owner().has_ended();
    if (!result_ && !is_orderly(why, on) && !is_lost_while_closing)
        result_ = failed_->with_remedy(why);
}

void run_handler(handle<consumer_core> from, any_handler handler, const run_options& options,
                 operation_id operation, close_callback done) {
    handler.observe({from.core()->queue().records(), from.core()->queue_name()});
    std::make_shared<handler_pool>(std::move(from), std::move(handler), options)
        ->start(operation, std::move(done));
}

} // namespace taskwire::detail
