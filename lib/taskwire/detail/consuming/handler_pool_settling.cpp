// The part of handler_pool that replies to deliveries and settles them. A bad message must not
// affect others: it neither blocks the messages behind it nor closes the channel over and over.
#include <taskwire/detail/consuming/handler_pool.hpp>

#include <algorithm>

#include <asio/redirect_error.hpp>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

/// False if the delivery is stale.
bool handler_pool::acknowledge(const delivery& task) {
    const spec::basic::ack method{task.delivery_tag()};
    if (consumer().options().no_ack ||
        consumer().settle(task.channel(), method) != settle_result::stale)
        return true;
    warn(late_handler_warning);
    return false;
}

/// Leaves those deliveries in `batch` that the handler gets again.
asio::awaitable<void> handler_pool::on_thrown(place& mine, std::vector<delivery>& batch,
                                              std::exception_ptr thrown) {
    const handler_failure fault{thrown};
    if (const auto line = failed_->report(fault, batch.size()); !line.empty())
        print_to_stderr(line);
    const bool has_failed_before = std::exchange(mine.has_failed, true);
    const auto start = [&](consumer_core&, operation_id operation, auto done) {
        failed_->settle(batch, fault, has_failed_before, operation, std::move(done));
    };
    mine.is_cancellable = true;
    const next_step step = co_await initiate<next_step>(from_.core(), asio::use_awaitable, start);
    mine.is_cancellable = false;

    if (!consumer().is_ending() && step.pause_end != time_point{}) {
        asio_error cut_short;
        mine.pause.expires_at(step.pause_end);
        co_await mine.pause.async_wait(asio::redirect_error(asio::use_awaitable, cut_short));
    }
    failed_->keep_retries(batch, step);
}

// --- replies

void handler_pool::note_closed(const close_reason& why) {
    const bool blames_reply = why.by_peer && why.method == spec::basic::publish::id;
    suspects_replies_ = blames_reply || (why.by_peer && why.code == reply_code::internal_error);
    if (blames_reply) // the broker's limit may be lower than we assumed
        accepted_reply_size_ = 0;
}

/// If a reply makes the broker close the channel or the connection, its request is redelivered, and
/// the same happens again. Settling the request first breaks that cycle, but a connection loss in
/// between would lose the reply. So this is done only for a redelivered request, and only if a
/// reply may have caused the last close or the request uses direct reply-to. The second condition
/// also holds across restarts of the program.
bool handler_pool::settles_before_reply(const delivery& task) const {
    return is_repeated_direct_request(task) ||
           (suspects_replies_ && task.redelivered() && task.properties().reply_to);
}

/// Both go on the consumer's channel, so that the broker handles the reply and settlement in order.
/// `settle` returns false if the delivery is stale.
template <class Settle>
void handler_pool::reply_and_settle(const delivery& task, response answer, const Settle& settle) {
    const bool settles_first = settles_before_reply(task);
    if (settles_first && !settle())
        return;
    if (const auto fault = publish_reply(*consumer().channel(), task, std::move(answer)))
        fail_call(task, fault);
    if (!settles_first)
        settle();
}

void handler_pool::reply(const delivery& task, response answer) {
    reply_and_settle(task, std::move(answer), [&] { return acknowledge(task); });
}

void handler_pool::reply_to_failed_calls() {
    failed_->set_error_reply([weak = weak_from_this()](const delivery& task, std::string_view cause,
                                                       const std::function<void()>& settle) {
        if (const auto self = weak.lock())
            self->reply_and_settle(task, error_response(cause), [&settle] {
                settle();
                return true;
            });
    });
}

/// Sends a reply that is larger than any that the broker has accepted so far. If the broker refuses
/// it, only the side channel closes. A basic.qos follows the reply, and its answer shows that the
/// broker has accepted the reply.
asio::awaitable<void> handler_pool::reply_on_side_channel(place& mine, const delivery& task,
                                                          response& answer) {
    if (!task.properties().reply_to || consumer().is_stale(task)) {
        acknowledge(task);
        co_return;
    }
    const auto size = answer.body.size();
    const bool settles_first = settles_before_reply(task);
    bool is_sent = false;
    failure unsendable;
    const auto send = [&](channel_core& side) {
        is_sent = true;
        if (!settles_first || acknowledge(task))
            unsendable = publish_reply(side, task, std::move(answer));
    };
    const auto start = [&send](consumer_core& self, operation_id operation, auto done) {
        try_on_side_channel(self.channel()->owner(), send, proto::encode_method(spec::basic::qos{}),
                            operation, std::move(done));
    };
    mine.is_cancellable = true;
    const failure outcome =
        co_await initiate<>(from_.core(), with_reason(asio::use_awaitable), start);
    mine.is_cancellable = false;
    if (!is_sent) // there was no channel for it
        co_return reply(task, std::move(answer));
    if (unsendable)
        fail_call(task, unsendable);
    else if (outcome.reason && outcome.reason->method == spec::basic::publish::id)
        fail_call(task, outcome);
    else if (!outcome)
        accepted_reply_size_ = std::max(accepted_reply_size_, size);
    if (!settles_first)
        acknowledge(task);
}

void handler_pool::fail_call(const delivery& task, const failure& refusal) {
    const auto text = "the reply cannot be sent: " + describe(refusal);
    warn(text);
    if (const auto fault = publish_reply(*consumer().channel(), task, error_response(text)))
        warn("the error reply cannot be sent: " + describe(fault));
}

} // namespace taskwire::detail
