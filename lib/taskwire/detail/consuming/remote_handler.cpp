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
            self->resume_loops();
    };
    calls_ = std::make_shared<call_queue>(
        handler, loop_count, [home = home_.get_strand(), resume] { asio::post(home, resume); });
    lifetime_.async_wait([held = guard_.hold(*this)](std::error_code) {});
}

void remote_handler::close() {
    calls_->close();
    work_->finish();
    lifetime_.cancel();
}

void remote_handler::abandon() {
    calls_->close();
    work_->finish();
    const auto dropped = std::exchange(waiting_loops_, {});
}

asio::awaitable<bool> remote_handler::call(std::size_t loop, std::vector<delivery>& batch,
                                           response& answer) {
    auto& shared = calls_->at(loop);
    home_.push(
        [calls = calls_] { calls->start_jobs(); }); // after the other loops have queued theirs
    shared.batch = std::move(batch);
    calls_->push(loop);
    const auto suspend = [this, loop](auto resume) { waiting_loops_[loop] = std::move(resume); };
    co_await asio::async_initiate<decltype(asio::use_awaitable), void()>(suspend,
                                                                         asio::use_awaitable);
    auto ended = std::exchange(shared, {});
    batch = std::move(ended.batch);
    answer = std::move(ended.answer);
    if (ended.thrown)
        std::rethrow_exception(ended.thrown);
    co_return ended.has_started;
}

/// Acknowledgements are merged only in the order of their tags.
void remote_handler::resume_loops() {
    calls_->take_ended(ended_);
    std::ranges::sort(ended_, {}, [this](std::size_t loop) {
        return calls_->at(loop).batch.front().delivery_tag();
    });
    for (const auto loop : ended_)
        waiting_loops_[loop]();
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
