// The part of publisher_core that waits for the last messages, and closes the channel.
#include <taskwire/detail/publishing/publisher_core.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void publisher_core::flush(flush_scope scope, flush_callback done) {
    may_flush_new_ = true;
    if (window_.awaited_count() != 0)
        for (auto& each : entries_)
            if (each.done && (scope == flush_scope::all || each.operation == 0))
                add_to_flush(each);
    flush_.wait(std::move(done));
    if (flush_.is_stopping())
        wake();
}

void publisher_core::add_to_flush(entry& message) {
    if (!is_flushed_by_owner_ && !std::exchange(message.is_flushed, true))
        flush_.add(1, weak_from_this());
}

void publisher_core::drop_messages(const failure& cause) {
    // The publisher may end here, and its client then drops it.
    const auto self = shared_from_this();
    const std::string when =
        cause.reason ? " until " + cause.reason->text : std::string{" before the publisher ended"};
    window_.cancel_all();
    tell_outcomes(cause.code, "no confirm" + when,
                  (channel_ ? "not sent" : "no connection") + when);
    send_waiting();
}

void publisher_core::close(operation_id operation, close_callback done) {
    close_report report{*queue_, weak_from_this(), std::move(done)};
    flush(flush_scope::all, std::move(report.on_flushed));
    close_when_drained(operation, std::move(report.on_closed));
}

/// A client's publisher keeps publishing for as long as the client lives, and the client flushes it
/// when it closes. So a publisher with unconfirmed messages drops `held`, which would keep the
/// client from starting to close.
void publisher_core::release(std::shared_ptr<void> held) {
    const bool belongs_to_client = static_cast<bool>(keeper_.on_unbound);
    if (belongs_to_client && window_.awaited_count() != 0)
        held = nullptr;
    else if (close_waiters_.empty())
        flush(flush_scope::all, &print_flush_failure);
    close_when_drained(0, [held = std::move(held)](const failure&) {});
}

/// False if no `close` has this operation.
bool publisher_core::cancel_close(operation_id operation) {
    if (!close_waiters_.cancel(operation))
        return false;
    close_when_drained(0, [](const failure&) {});
    flush_.give_up();
    return true;
}

void publisher_core::close_when_drained(operation_id operation, close_callback done) {
    if (ended_ && window_.awaited_count() == 0)
        return done({});
    close_waiters_.add(operation, std::move(done));
    close_if_drained();
}

/// May end the publisher, so it is the last thing that a transition does.
void publisher_core::close_if_drained() {
    if (ended_ || is_closing_ || !is_drained_to_close())
        return;
    if (!channel_)
        return end({errc::channel_closed});
    is_closing_ = true;
    channel_->owner().close_channel(channel_->id());
}

} // namespace taskwire::detail
