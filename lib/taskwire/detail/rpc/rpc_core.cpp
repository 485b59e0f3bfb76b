#include <taskwire/detail/rpc/rpc_core.hpp>

#include <algorithm>
#include <limits>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/printable.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {
namespace {

constexpr std::string_view direct_reply_to = "amq.rabbitmq.reply-to";
/// A call with more time gets no expiration: a broker closes the channel for too long a one.
constexpr std::chrono::milliseconds expiration_max{std::numeric_limits<std::uint32_t>::max()};

} // namespace

consumer_request rpc_core::replies() {
    return {direct_reply_to, {.prefetch_count = 0, .no_ack = true}};
}

std::shared_ptr<rpc_core> rpc_core::open(const std::shared_ptr<consumer_core>& consumer,
                                         const rpc_options& options) {
    auto core = std::make_shared<rpc_core>(consumer, options);
    consumer->listener() = {.on_event = std::bind_front(&rpc_core::on_event, core),
                            .makes_calls = true};
    core->on_event(consumer_event::subscribed);
    return core;
}

rpc_core::rpc_core(std::shared_ptr<consumer_core> consumer, const rpc_options& options)
    : consumer_(std::move(consumer)), options_(options), calls_(get_strand()) {}

/// The listener owns this object, and the object its consumer, until the consumer's end.
void rpc_core::on_event(consumer_event event) {
    if (event == consumer_event::changed) {
        while (consumer_->has_ready())
            on_reply(consumer_->take());
    } else if (event == consumer_event::subscribed) {
        channel_ = consumer_->channel();
        channel_->attach(shared_from_this());
        send_waiting();
    } else if (event == consumer_event::abandoned || consumer_->has_ended()) {
        const auto self = shared_from_this();
        consumer_->listener() = {};
        event == consumer_event::abandoned ? calls_.clear() : end(consumer_->ended());
    }
}

failure rpc_core::refusal_of(const outgoing& request) const {
    if (request.fault() != errc{})
        return failure_with(request.fault(), request.fault_text());
    if (consumer_->has_ended())
        return consumer_->ended();
    if (calls_.size() >= options_.call_count_max)
        return failure_with(errc::window_full, "see rpc_options::call_count_max");
    if (waiting_bytes_ != 0 && waiting_bytes_ + request.body().size() > options_.waiting_bytes_max)
        return failure_with(errc::window_full, "see rpc_options::waiting_bytes_max");
    return {};
}

void rpc_core::call(observed_outgoing request, std::chrono::milliseconds longest,
                    operation_id operation, delivery_callback done) {
    if (const auto refusal = refusal_of(request.message)) {
        end_publish(request.observation, refusal, /*was_sent=*/false);
        return done(refusal, {});
    }
    const auto size = request.message.body().size();
    calls_.add({deadline_after(longest), operation, std::move(done), std::move(request.message),
                std::move(request.observation)});
    waiting_bytes_ += size;
    calls_.watch_deadlines(*this, &rpc_core::expire);
    send_waiting();
}

void rpc_core::send_waiting() {
    while (true) {
        const auto next = calls_.find_after(last_sent_);
        if (next == calls_.end() || !channel_ || !channel_->is_writable(options_.unsent_bytes_max))
            return;
        last_sent_ = next->first;
        if (const auto fault = send(next->first, next->second)) {
            end_publish(next->second.observation, fault, /*was_sent=*/false);
            complete(next, fault);
        }
    }
}

failure rpc_core::send(call_id id, pending& which) {
    auto request = std::exchange(which.request, {});
    waiting_bytes_ -= request.body().size();
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(which.deadline - now());
    if (left.count() <= 0)
        return failure_with(errc::call_timed_out, "the request was not sent");
    auto method = request.head().method();
    auto properties = request.head().properties();
    method.mandatory = true;
    properties.correlation_id = std::to_string(id);
    properties.reply_to = direct_reply_to;
    if (options_.requests_expire && !properties.expiration && left <= expiration_max)
        properties.expiration = left;
    return channel_->publish({method, properties}, request.offer_body());
}

rpc_core::call_map::iterator rpc_core::find_sent(const spec::basic::properties& answer) {
    const auto found = calls_.find_correlated(answer.correlation_id.value_or(""));
    return found != calls_.end() && is_sent(found->first) ? found : calls_.end();
}

void rpc_core::on_reply(delivery reply) {
    const auto properties = reply.properties();
    const auto found = find_sent(properties);
    if (found == calls_.end())
        return log(queue(), log_level::debug, "dropped a reply that no call waits for");
    found->second.observation.end(publish_outcome{publish_outcome::kind::confirmed});
    const auto why = properties.headers.value_or(table_view{}).find(call_error_header);
    if (why)
        complete(found, failure_with(errc::call_failed, printable(why->as_string().value_or(""))));
    else
        complete(found, {}, std::move(reply));
}

void rpc_core::on_returned(const proto::event::returned& returned) {
    const auto& method = returned.method;
    if (const auto found = find_sent(returned.message->properties); found != calls_.end())
        complete(found, failure_with(static_cast<reply_code>(method.reply_code),
                                     "no queue takes '" + printable(method.routing_key) + "'"));
}

/// Replies are addressed to the channel: none will come for what was sent on it.
void rpc_core::on_closed() {
    const auto why = std::exchange(channel_, nullptr)->closed_failure();
    while (!calls_.empty() && is_sent(calls_.begin()->first))
        complete(calls_.begin(), why);
}

void rpc_core::end(const failure& why) {
    calls_.stop_watching();
    while (!calls_.empty())
        complete(calls_.begin(), why);
}

void rpc_core::complete(call_map::iterator which, const failure& what, delivery reply) {
    pending& ended = which->second;
    waiting_bytes_ -= ended.request.body().size();
    if (what)
        end_publish(ended.observation, what, is_sent(which->first));
    auto done = std::move(ended.done);
    calls_.erase(which);
    done.call_in_place(what, std::move(reply));
    close_if_unused();
}

void rpc_core::expire(call_map::iterator late) {
    complete(late, failure_with(errc::call_timed_out,
                                is_sent(late->first) ? "" : "the request was not sent"));
}

void rpc_core::cancel(operation_id operation) {
    if (const auto found = calls_.find_operation(operation); found != calls_.end())
        complete(found, {make_error_code(asio::error::operation_aborted)});
    else
        consumer_->cancel(operation);
}

void rpc_core::close(operation_id operation, close_callback done) {
    consumer_->close(operation, std::move(done));
}

void rpc_core::release(std::shared_ptr<void> held) {
    held_ = std::move(held);
    is_released_ = true;
    close_if_unused();
}

/// After the present transition, which may be the consumer's.
void rpc_core::close_if_unused() {
    if (is_released_ && calls_.empty())
        queue().push([of = consumer_, held = std::move(held_)] { of->release(held); });
}

} // namespace taskwire::detail
