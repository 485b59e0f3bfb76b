#include <taskwire/detail/publishing/flush_timer.hpp>

#include <algorithm>
#include <string>

#include <taskwire/detail/async/process.hpp>

namespace taskwire::detail {

void flush_timer::add(std::size_t count, std::weak_ptr<void> owner) {
    const bool was_waiting = is_waiting();
    rule_.add(count, now());
    if (was_waiting || !is_waiting())
        return;
    ++records_.flush_count;
    if (records_.stop_time)
        records_.stop_time->on_flush_started(now());
    watch_deadline(std::move(owner));
}

time_point flush_timer::deadline() const {
    return std::min(rule_.deadline(), records_.stop_time ? records_.stop_time->deadline() : never);
}

/// Each answer moves the deadline, so the timer may fire early.
void flush_timer::watch_deadline(std::weak_ptr<void> owner) {
    timer_.expires_at(deadline());
    timer_.async_wait([this, owner = std::move(owner)](std::error_code stopped) {
        const auto alive = owner.lock();
        if (stopped || !alive || !is_waiting())
            return;
        if (deadline() <= now())
            give_up();
        else
            watch_deadline(owner);
    });
}

void flush_timer::wait(flush_callback done) {
    if (!done)
        return;
    if (is_waiting())
        waiters_.push_back(std::move(done));
    else
        done(0);
}

void flush_timer::on_outcome(bool is_answer) {
    if (!is_waiting())
        return;
    rule_.on_outcome(is_answer, now());
    if (is_answer)
        on_answer();
    if (!is_waiting())
        finish(0);
}

/// If a close waits for the flush, it reports the number of dropped messages. Otherwise the
/// messages fail with an ordinary timeout, so that they are reported if the program does not read
/// their outcomes.
void flush_timer::give_up() {
    if (!is_waiting())
        return;
    const auto cause = waiters_.empty() ? failure_with(errc::request_timed_out,
                                                       "flush_timeout expired after request_stop")
                                        : failure{errc::messages_unconfirmed};
    finish(rule_.give_up());
    drop_messages_(cause);
}

void flush_timer::finish(std::size_t dropped_count) {
    --records_.flush_count;
    records_.flushed_at = now();
    if (records_.stop_time)
        records_.stop_time->on_flush_ended(records_.flushed_at);
    timer_.cancel();
    for (auto& done : std::exchange(waiters_, {}))
        done(dropped_count);
}

failure flush_failure(std::size_t count, std::string_view cause) {
    if (count == 0)
        return {};
    const auto text = "gave up waiting for " + std::to_string(count) + " (";
    return failure_with(errc::messages_unconfirmed,
                        text + std::string{cause.empty() ? "flush_timeout expired" : cause} + ")");
}

void print_flush_failure(std::size_t count) {
    if (const auto fault = flush_failure(count))
        print_to_stderr(describe(fault));
}

/// The close's result is computed only after the handlers of the last outcomes have run, because
/// those handlers may drop a failure unread.
close_report::close_report(completion_queue& queue, failure_source source, close_callback done) {
    const auto dropped_count = std::make_shared<std::size_t>(0);
    on_flushed = [dropped_count](std::size_t count) { *dropped_count = count; };
    on_closed = [&queue, dropped_count, source = std::move(source),
                 done = std::move(done)](const failure& cancelled) mutable {
        if (cancelled)
            return done(cancelled);
        queue.push([&queue, dropped_count, source, done = std::move(done)]() mutable {
            const auto unread = queue.records().unread.take(source);
            done(*dropped_count != 0 ? flush_failure(*dropped_count) : unread);
        });
    };
}

} // namespace taskwire::detail
