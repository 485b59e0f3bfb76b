#include <taskwire/detail/async/delivery_hold.hpp>
#include <taskwire/detail/recovery/client_requests.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/recovery/client_core.hpp>
#include <taskwire/detail/recovery/fetch_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

client_requests::client_requests(client_core& client)
    : client_(client), timer_(client.get_strand()) {}

void client_requests::forget_channels() {
    spare_ = nullptr;
    getters_.clear();
    for (const auto& [queue, each] : savers_)
        each->saver().on_interrupted();
}

void client_requests::abandon() {
    const auto dropped = std::exchange(waiting_, {});
    delivery_hold::of(client_.queue()).end_waiters.abandon();
}

void client_requests::make_room() {
    if (client_.session_->machine().has_free_channel())
        return;
    leave_idle_getters();
    if (spare_)
        leave(std::exchange(spare_, nullptr));
}

void client_requests::with_channel(operation_id operation, channel_callback use) {
    leave_idle_getters();
    const auto idle = std::exchange(spare_, nullptr);
    if (idle && !idle->reason())
        return use({}, idle);
    if (idle)
        leave(idle);
    client_.open_channel(operation, std::move(use));
}

/// Keeps the channel as the spare for the next request if it is still usable; otherwise closes it.
void client_requests::put_aside(const std::shared_ptr<channel_core>& used, bool is_sound) {
    if (is_sound && !spare_ && !used->reason() && client_.is_connected())
        spare_ = used;
    else
        leave(used);
}

/// Closes a channel of requests, unless the broker has closed it.
void client_requests::leave(const std::shared_ptr<channel_core>& used) {
    client_.restoration_.topology().forget_channel(used->id());
    used->release();
}

void client_requests::warn_if_ineffective(method_id method) {
    if (method != spec::basic::qos::id || std::exchange(has_warned_of_qos_, true))
        return;
    constexpr std::string_view warning =
        "basic.qos through client.request has no effect, because each consumer has its own "
        "channel; set consumer_options::prefetch_count instead";
    log(client_.queue(), log_level::warning, warning);
    client_.print_if_unobserved(warning);
}

void client_requests::request(proto::encoded_method method, operation_id operation,
                              reply_callback done) {
    if (method.id.class_id == spec::tx::select::id.class_id)
        return done(failure_with(make_error_code(std::errc::operation_not_supported),
                                 "a transaction through client.request would cover no message, "
                                 "because publishers and consumers have their own channels; use "
                                 "confirms, or channel.request and channel.publish"),
                    nullptr);
    warn_if_ineffective(method.id);
    const bool is_restored =
        client_.is_connected() && client_.restoration_.recovery().is_established();
    if (is_restored || client_.has_ended() || client_.options_.request_wait.count() <= 0)
        return send(std::move(method), operation, std::move(done));
    waiting_.push_back({std::move(method), operation, std::move(done),
                        deadline_after(client_.options_.request_wait)});
    if (waiting_.size() == 1)
        watch_waiting();
}

void client_requests::send_waiting() {
    timer_.cancel();
    for (auto& request : std::exchange(waiting_, {}))
        send(std::move(request.method), request.operation, std::move(request.done));
}

/// Deadlines ascend, since all requests wait equally long.
void client_requests::fail_waiting(time_point due_by, const failure& reason) {
    while (!waiting_.empty() && waiting_.front().deadline <= due_by) {
        auto done = std::move(waiting_.front().done);
        waiting_.pop_front();
        done(reason, nullptr);
    }
    watch_waiting();
}

bool client_requests::cancel_waiting(operation_id operation) {
    if (delivery_hold::of(client_.queue()).cancel(operation))
        return true;
    const auto found = std::ranges::find(waiting_, operation, &waiting_request::operation);
    if (found == waiting_.end())
        return false;
    auto done = std::move(found->done);
    waiting_.erase(found);
    done({make_error_code(asio::error::operation_aborted)}, nullptr);
    return true;
}

void client_requests::watch_waiting() {
    timer_.cancel();
    if (waiting_.empty())
        return;
    timer_.expires_at(waiting_.front().deadline);
    timer_.async_wait([this, owner = client_.running()](std::error_code stopped) {
        if (!stopped)
            fail_waiting(now(), client_.not_connected());
    });
}

void client_requests::record(proto::channel_id channel, const proto::encoded_method& method,
                             const failure& fault, const proto::event::reply* reply) {
    auto& topology = client_.restoration_.topology();
    if (fault)
        topology.note_failure(channel, method, fault.code, now());
    else if (proto::topology::is_noted(method.id))
        topology.note(channel, method, reply->arguments, now());
}

void client_requests::send(proto::encoded_method method, operation_id operation,
                           reply_callback done) {
    method = client_.restoration_.topology().with_present_name(std::move(method));
    if (method.id == spec::basic::get::id)
        return get(std::move(method), operation, std::move(done));
    client_.restoration_.topology().note_sent(method);
    auto use = [this, owner = client_.shared_from_this(), method = std::move(method), operation,
                done = std::move(done)](const failure& open_fault,
                                        const std::shared_ptr<channel_core>& channel) mutable {
        if (open_fault) {
            record({}, method, open_fault, nullptr);
            return done(open_fault, nullptr);
        }
        const auto noted = proto::topology::is_noted(method.id) ? method : proto::encoded_method{};
        channel->request(std::move(method), operation,
                         [this, owner, noted, channel, done = std::move(done)](
                             const failure& fault, const proto::event::reply* reply) mutable {
                             record(channel->id(), noted, fault, reply);
                             put_aside(channel, !fault);
                             done(fault, reply);
                         });
    };
    with_channel(operation, std::move(use));
}

client_requests::member_sender client_requests::sender_for(member_id member) {
    if (!records_members_)
        return {};
    return [this, member](channel_core& channel, proto::encoded_method method,
                          operation_id operation, reply_callback done) {
        method = client_.restoration_.topology().with_present_name(std::move(method));
        if (!proto::topology::is_noted(method.id))
            return channel.request(std::move(method), operation, std::move(done));
        client_.restoration_.topology().note_sent(method);
        reply_callback on_reply =
            [this, owner = client_.shared_from_this(), member, channel_id = channel.id(), method,
             done = std::move(done)](const failure& fault,
                                     const proto::event::reply* reply) mutable {
                record(channel_id, method, fault, reply);
                client_.restoration_.on_member_request(member, channel_id);
                done(fault, reply);
            };
        channel.request(std::move(method), operation, std::move(on_reply));
    };
}

void client_requests::get(proto::encoded_method method, operation_id operation,
                          reply_callback done) {
    std::string queue{proto::decoded<spec::basic::get>(method.arguments).queue};
    if (answer_from_saver(queue, method, operation, done))
        return;
    std::erase_if(getters_, [this](const auto& each) {
        if (each.second.channel->reason())
            leave(each.second.channel);
        return each.second.channel->reason() != nullptr;
    });
    const auto known = std::find_if(getters_.begin(), getters_.end(),
                                    [&](const auto& each) { return each.second.queue == queue; });
    auto use = [this, owner = client_.shared_from_this(), method = std::move(method),
                queue = std::move(queue), operation,
                done = std::move(done)](const failure& open_fault,
                                        const std::shared_ptr<channel_core>& channel) mutable {
        if (open_fault) {
            record({}, method, open_fault, nullptr);
            return done(open_fault, nullptr);
        }
        channel->owner().set_quorum_possible(
            channel->id(), declared_queue{client_.restoration_.topology(), queue}.may_be_quorum);
        const auto epoch = channel->id().epoch;
        ++getters_.try_emplace(epoch, getter{queue, channel}).first->second.pending_count;
        channel->request(
            method, operation,
            [this, owner, method, queue, operation, channel_id = channel->id(),
             done = std::move(done)](const failure& fault,
                                     const proto::event::reply* reply) mutable {
                record(channel_id, method, fault, reply);
                if (const auto found = getters_.find(channel_id.epoch); found != getters_.end())
                    --found->second.pending_count;
                leave_getter(channel_id, !fault);
                if (!fault && !proto::decoded<spec::basic::get>(method.arguments).no_ack &&
                    is_intercepted(queue, *reply))
                    get(std::move(method), operation, std::move(done));
                else
                    done(fault, reply);
            });
    };
    if (known != getters_.end())
        use({}, std::shared_ptr{known->second.channel});
    else
        with_channel(operation, std::move(use));
}

/// True if the request waits for a copy, or has got a message whose copy was refused.
bool client_requests::answer_from_saver(const std::string& queue, proto::encoded_method& method,
                                        operation_id operation, reply_callback& done) {
    const auto found = savers_.find(queue);
    if (found != savers_.end())
        found->second->saver().on_interrupted();
    auto& hold = delivery_hold::of(client_.queue());
    if (!hold.is_on())
        return found != savers_.end() &&
               found->second->answer_with_unsaved(client_.session_->machine(), done);
    hold.end_waiters.add(operation,
                         [this, owner = client_.shared_from_this(), method = std::move(method),
                          operation, done = std::move(done)](const failure& cancelled) mutable {
                             if (cancelled)
                                 return done(cancelled, nullptr);
                             owner->queue().push([this, owner, method = std::move(method),
                                                  operation, done = std::move(done)]() mutable {
                                 request(std::move(method), operation, std::move(done));
                             });
                         });
    return true;
}

bool client_requests::is_intercepted(const std::string& queue, const proto::event::reply& reply) {
    if (!client_.queue().records().saves_at_delivery_limit || !fetch_saver::is_near_limit(reply))
        return false;
    const session& connection = *client_.session_;
    auto* const channel = connection.find(reply.channel);
    const declared_queue declared{client_.restoration_.topology(), queue};
    if (channel == nullptr || !has_default_limit(declared, connection.facts()))
        return false;
    auto& fetches = savers_[queue];
    if (!fetches)
        fetches = fetch_saver::make(client_.queue(), queue);
    return fetches->intercept(*channel, reply, declared);
}

/// Releases a basic.get channel once it has no request in flight and no unsettled delivery. While
/// the broker may still hold the channel's settlements back, the channel stays reserved for its
/// queue: a refused request of another kind would close it, and those settlements would be lost.
void client_requests::leave_getter(proto::channel_id id, bool is_sound) {
    const auto found = getters_.find(id.epoch);
    const auto& machine = client_.session_->machine();
    if (found == getters_.end() || found->second.pending_count != 0 ||
        machine.unacknowledged_count(id) != 0)
        return;
    if (is_sound && machine.needs_commit_wait(id, now()) && machine.has_free_channel())
        return;
    const auto channel = std::move(found->second.channel);
    getters_.erase(found);
    put_aside(channel, is_sound && !machine.may_hold_back_settlements(id));
}

void client_requests::leave_idle_getters() {
    for (auto next = getters_.begin(); next != getters_.end();)
        leave_getter((next++)->second.channel->id(), true);
}

template <class Method>
settle_result client_requests::settle(proto::channel_id channel, const Method& method) {
    if (!client_.session_)
        return settle_result::stale;
    for (const auto& [queue, each] : savers_)
        if (const auto result =
                each->saver().before_settlement({channel, method.delivery_tag}, requeues(method)))
            return *result;
    const auto result = to_settle_result(client_.session_->send(channel, method));
    leave_getter(channel, true);
    return result;
}

template settle_result client_requests::settle(proto::channel_id, const spec::basic::ack&);
template settle_result client_requests::settle(proto::channel_id, const spec::basic::nack&);
template settle_result client_requests::settle(proto::channel_id, const spec::basic::reject&);

} // namespace taskwire::detail
