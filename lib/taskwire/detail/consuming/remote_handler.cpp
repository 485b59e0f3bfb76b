#include <taskwire/detail/consuming/remote_handler.hpp>

#include <algorithm>

#include <taskwire/detail/consuming/consumer_core.hpp>

namespace taskwire::detail {

void remote_handler::open(const any_handler& handler, std::size_t loop_count) {
    work_ = handler.work();
    waiting_loops_.resize(loop_count);
    ended_.reserve(loop_count);
    const auto resume = [weak = weak_from_this()] {
        if (const auto self = weak.lock())
            self->on_calls_ended();
    };
    calls_ = std::make_shared<call_queue>(
        handler, loop_count, [home = home_.get_strand(), resume] { asio::post(home, resume); });
    lifetime_.async_wait([held = guard_.hold(*this)](std::error_code) {});
}

void remote_handler::look_ahead(failed_deliveries& failed, lookahead::start_rule may_start) {
    lookahead_ = std::make_shared<lookahead>(consumer_, failed, *calls_, std::move(may_start));
}

void remote_handler::recall() {
    if (lookahead_)
        lookahead_->recall();
}

void remote_handler::flush() {
    if (lookahead_)
        lookahead_->flush();
}

void remote_handler::close() {
    flush();
    lookahead_ = nullptr;
    calls_->close();
    work_->finish();
    lifetime_.cancel();
}

void remote_handler::abandon() {
    lookahead_ = nullptr;
    calls_->close();
    work_->finish();
    const auto dropped = std::exchange(waiting_loops_, {});
}

asio::awaitable<call_queue::call> remote_handler::call(std::size_t loop,
                                                       std::vector<delivery> batch) {
    if (!std::exchange(is_start_due_, true)) // after the other loops have queued theirs
        home_.push([weak = weak_from_this()] {
            if (const auto self = weak.lock())
                self->start_calls();
        });
    calls_->at(loop).batch = std::move(batch);
    calls_->push(loop);
    ++call_count_;
    const auto suspend = [this, loop](auto resume) { waiting_loops_[loop] = std::move(resume); };
    co_await asio::async_initiate<decltype(asio::use_awaitable), void()>(suspend,
                                                                         asio::use_awaitable);
    --call_count_;
    co_return std::exchange(calls_->at(loop), {});
}

void remote_handler::start_calls() {
    is_start_due_ = false;
    top_up();
    calls_->start_jobs();
}

void remote_handler::top_up() {
    if (lookahead_ && call_count_ != 0)
        lookahead_->top_up();
}

/// Acknowledgements are merged only in the order of their tags. A handler may have settled a
/// delivery itself, without waiting for the result; its loop then resumes behind that settlement.
void remote_handler::on_calls_ended() {
    calls_->take_ended(ended_, finished_);
    if (lookahead_)
        lookahead_->on_finished(finished_);
    std::ranges::sort(ended_, {}, [this](std::size_t loop) {
        const auto& batch = calls_->at(loop).batch;
        return batch.empty() ? 0 : batch.front().delivery_tag();
    });
    if (ended_.empty() || !consumer_.has_queued_settlement())
        return resume_loops(ended_);
    post_to(home_.get_strand(), [weak = weak_from_this(), numbers = ended_] {
        if (const auto self = weak.lock())
            self->resume_loops(numbers);
    });
}

void remote_handler::resume_loops(const std::vector<std::size_t>& numbers) {
    for (const auto loop : numbers)
        waiting_loops_[loop]();
    if (!is_start_due_)
        top_up();
}

bool remote_handler::is_source_of(const drain_request& request) const {
    for (std::size_t loop = 0; loop < waiting_loops_.size(); ++loop) {
        const auto caller = calls_->caller_of(loop);
        if (caller && (caller->coroutine.is_connected() ? request.is_awaited_by(caller->coroutine)
                                                        : request.thread == caller->thread))
            return true;
    }
    return false;
}

} // namespace taskwire::detail
