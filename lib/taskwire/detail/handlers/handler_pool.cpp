// The part of handler_pool that calls the handler.
#include <taskwire/detail/handlers/handler_pool.hpp>

#include <algorithm>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void run_handler(handle<consumer_core> from, any_handler handler, const run_options& options,
                 operation_id operation, close_callback done) {
    auto& consumer = *from.core();
    if (consumer.listener().on_event)
        return done(failure_with(make_error_code(asio::error::invalid_argument),
                                 "the consumer has a handler already: open another consumer"));
    if (const auto refusal = refusal_of_run(consumer, options.concurrency, handler.batching()))
        return done(refusal);
    handler.observe({consumer.queue().records(), consumer.queue_name()});
    std::make_shared<handler_pool>(std::move(from), std::move(handler), options)
        ->start(operation, std::move(done));
}

handler_pool::handler_pool(handle<consumer_core> from, any_handler handler,
                           const run_options& options)
    : from_(std::move(from)),
      handler_(std::make_shared<any_handler>(std::move(handler))),
      options_(options),
      driver_(std::make_shared<handler_driver>(from_.core(), options)),
      drain_timer_(consumer().get_strand()) {}

/// The io_context can be destroyed while handlers run on other threads.
handler_pool::~handler_pool() {
    consumer().listener() = {};
    if (remote_)
        remote_->close();
}

void handler_pool::start(operation_id operation, close_callback done) {
    operation_ = operation;
    done_ = std::move(done);
    auto& listener = consumer().listener();
    listener.on_event = std::bind_front(&handler_pool::on_event, this);
    listener.drain = std::bind_front(&handler_pool::drain, this);
    listener.cancel = std::bind_front(&handler_pool::cancel, this);
    if (handler_->replies())
        driver_->reply_to_failed_calls();
    driver_->set_handlers(options_.concurrency, handler_->batching());
    give_up_at(never);
    loops_left_ = handler_->executor() ? 0 : options_.concurrency;
    consumer().queue().push([self = shared_from_this()] { self->open(); }); // not inside `run`
}

void handler_pool::open() {
    const strand& home = consumer().get_strand();
    const auto on_end = [self = shared_from_this()](const std::exception_ptr& thrown) {
        if (thrown) // only std::bad_alloc is thrown outside of a handler
            self->give_up({std::make_error_code(std::errc::not_enough_memory)});
        --self->loops_left_;
        self->close_if_finished();
    };
    for (auto count = loops_left_; count > 0; --count) {
        auto& added = loops_.emplace_back();
        asio::co_spawn(asio::any_io_executor{home}, loop(added),
                       asio::bind_cancellation_slot(added.give_up.slot(), on_end));
    }
    if (!handler_->executor())
        return;
    remote_ = std::make_shared<call_queue>(handler_, consumer(), [weak = weak_from_this()] {
        if (const auto self = weak.lock())
            self->on_report();
    });
    update();
}

asio::awaitable<void> handler_pool::loop(loop_state& state) {
    const auto cancellation = co_await asio::this_coro::cancellation_state;
    state.coroutine = cancellation.slot();
    const auto await_call = [this](consumer_core&, operation_id, auto done) {
        driver_->await_call(0, std::move(done));
    };
    call_result result;
    for (bool must_yield = false; !result_;) { // the loop must yield to let the connection do I/O
        if (std::exchange(must_yield, false) || !driver_->take_call(result.call)) {
            if (driver_->machine().is_exhausted())
                break;
            co_await initiate<>(from_.core(), asio::use_awaitable, await_call);
            continue;
        }
        state.is_calling = true;
        try {
            if (handler_->is_coroutine())
                co_await (*handler_)(result.call.batch, result.answer);
            else
                handler_->call_function(result.call.batch, result.answer);
        } catch (...) {
            result.thrown = std::current_exception();
        }
        state.is_calling = false;
        finish_call(result);
        result.call.batch.clear();
        must_yield = !consumer().queue().may_go_on();
    }
}

void handler_pool::finish_call(call_result& result) {
    auto& machine = driver_->machine();
    auto& batch = result.call.batch;
    if (result.is_abandoned) {
        driver_->on_abandoned(batch);
    } else if (result.thrown) {
        const auto thrown = failure_of_handler(std::exchange(result.thrown, nullptr));
        if (const auto line = result_ ? "" : driver_->on_threw(std::move(result.call), thrown);
            !line.empty())
            print_to_stderr(line);
    } else if (!handler_->replies()) {
        machine.on_returned(batch);
    } else if (!driver_->replies().needs_side_channel(batch.front(), result.answer)) {
        driver_->replies().reply_and_settle(batch.front(), std::move(result.answer),
                                            [&] { machine.on_returned(batch); });
    } else {
        ++reply_count_;
        return driver_->replies().reply_on_side_channel(
            std::move(batch.front()), std::move(result.answer),
            [driver = driver_](const delivery& request) {
                driver->machine().on_returned({&request, 1});
            },
            [self = shared_from_this()] {
                --self->reply_count_;
                self->driver_->release();
                self->update_soon();
            });
    }
    driver_->release();
}

// --- a handler on another executor

/// The report is processed only after one more post to the strand. A handler may have settled its
/// delivery through `co_spawn` or the like, which `call_queue` does not count as an operation, and
/// that settlement must run first.
void handler_pool::on_report() {
    reports_.push_back(remote_->take_report());
    asio::post(consumer().get_strand(), [self = shared_from_this()] {
        if (!self->reports_.empty())
            self->finish_calls(self->reports_.pop_front());
        self->update();
    });
}

void handler_pool::update_soon() {
    if (!std::exchange(is_update_due_, true))
        consumer().queue().push([self = shared_from_this()] { self->update(); });
}

void handler_pool::update() {
    is_update_due_ = true; // dispatching needs no further update
    if (remote_ && !result_)
        dispatch_remote_calls();
    is_update_due_ = false;
    if (remote_ && !result_ && !awaits_call_ && !driver_->machine().is_exhausted()) {
        awaits_call_ = true;
        driver_->await_call(0, [weak = weak_from_this()](const failure&) {
            if (const auto self = weak.lock()) {
                self->awaits_call_ = false;
                self->update_soon();
            }
        });
    }
    close_if_finished();
}

/// Acknowledgements are merged only in the order of their tags.
void handler_pool::finish_calls(call_report report) {
    auto& [finished, free_count, results] = report;
    remote_count_ -= finished.size() + results.size();
    std::ranges::sort(finished, {}, &delivery::delivery_tag);
    std::ranges::sort(results, {},
                      [](const auto& each) { return each.call.batch[0].delivery_tag(); });
    consumer().channel()->owner().group_commands([&] {
        if (!finished.empty())
            driver_->machine().on_returned(finished);
        if (free_count != 0 || !results.empty())
            recall_lookahead(); // the lookahead is older than what a free handler would get
        for (auto& each : results)
            finish_call(each);
    });
    for (; free_count > 0; --free_count)
        driver_->machine().release();
}

void handler_pool::dispatch_remote_calls() {
    auto& machine = driver_->machine();
    for (handler_call call; driver_->take_call(call); call = {}) {
        ++remote_count_;
        remote_->push(std::move(call));
    }
    const bool has_lookahead =
        !handler_->is_coroutine() && !handler_->replies() && !handler_->batching();
    if (has_lookahead && machine.has_running_handler() && consumer().has_ready() &&
        !consumer().is_end_requested())
        remote_count_ += remote_->extend_lookahead(machine);
    remote_->start_jobs();
}

void handler_pool::recall_lookahead() {
    auto deliveries = remote_->withdraw_lookahead();
    remote_count_ -= deliveries.size();
    driver_->machine().on_unstarted({std::move(deliveries)});
}

void handler_pool::recall() {
    if (!remote_)
        return;
    recall_lookahead();
    for (auto calls = remote_->withdraw(); !calls.empty(); calls.pop_back()) {
        --remote_count_;
        driver_->machine().on_unstarted(std::move(calls.back()));
        driver_->machine().release();
    }
    update_soon();
}

} // namespace taskwire::detail
