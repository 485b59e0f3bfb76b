// The part of client_core that finds channels for a program's requests.
#include <taskwire/detail/recovery/client_core.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void client_core::open_channel(operation_id operation, channel_callback done) {
    if (!is_connected())
        return done(not_connected(), nullptr);
    make_room();
    session_->open_channel(operation, std::move(done));
}

/// Closes the idle channels if the connection has reached its channel limit.
void client_core::make_room() {
    if (session_->machine().has_free_channel())
        return;
    leave_idle_getters();
    if (spare_)
        leave(std::exchange(spare_, nullptr));
}

/// The broker refuses a request by closing its channel, so each concurrent request gets its own.
void client_core::with_channel(operation_id operation, channel_callback use) {
    leave_idle_getters();
    const auto idle = std::exchange(spare_, nullptr);
    if (idle && !idle->reason())
        return use({}, idle);
    if (idle)
        leave(idle);
    open_channel(operation, std::move(use));
}

/// Keeps the channel as the spare for the next request if it is still usable; otherwise closes it.
void client_core::put_aside(const std::shared_ptr<channel_core>& used, bool is_sound) {
    if (is_sound && !spare_ && !used->reason() && is_connected())
        spare_ = used;
    else
        leave(used);
}

/// Closes a channel of requests, unless the broker has closed it.
void client_core::leave(const std::shared_ptr<channel_core>& used) {
    topology_.forget_channel(used->id());
    used->release();
}

void client_core::request(proto::encoded_method method, operation_id operation,
                          reply_callback done) {
    if (method.id == spec::tx::rollback::id)
        return done(failure_with(make_error_code(std::errc::operation_not_supported),
                                 "tx.rollback through client.request cannot take a message back; "
                                 "a transaction needs channel.request and channel.publish"),
                    nullptr);
    warn_if_ineffective(method.id);
    const bool is_restored = is_connected() && recovery_.is_established();
    if (is_restored || has_ended() || options_.request_wait.count() <= 0)
        return send_request(std::move(method), operation, std::move(done));
    waiting_requests_.push_back(
        {std::move(method), operation, std::move(done), deadline_after(options_.request_wait)});
    if (waiting_requests_.size() == 1)
        watch_waiting_requests();
}

void client_core::send_waiting_requests() {
    request_timer_.cancel();
    for (auto& request : std::exchange(waiting_requests_, {}))
        send_request(std::move(request.method), request.operation, std::move(request.done));
}

/// Deadlines ascend, since all requests wait equally long.
void client_core::fail_waiting_requests(time_point due_by, const failure& reason) {
    while (!waiting_requests_.empty() && waiting_requests_.front().deadline <= due_by) {
        auto done = std::move(waiting_requests_.front().done);
        waiting_requests_.pop_front();
        done(reason, nullptr);
    }
    watch_waiting_requests();
}

bool client_core::cancel_waiting_request(operation_id operation) {
    const auto found = std::ranges::find(waiting_requests_, operation, &waiting_request::operation);
    if (found == waiting_requests_.end())
        return false;
    auto done = std::move(found->done);
    waiting_requests_.erase(found);
    done({make_error_code(asio::error::operation_aborted)}, nullptr);
    return true;
}

void client_core::watch_waiting_requests() {
    request_timer_.cancel();
    if (waiting_requests_.empty())
        return;
    request_timer_.expires_at(waiting_requests_.front().deadline);
    request_timer_.async_wait([self = running()](std::error_code stopped) {
        if (!stopped)
            self->fail_waiting_requests(now(), self->not_connected());
    });
}

void client_core::send_request(proto::encoded_method method, operation_id operation,
                               reply_callback done) {
    method = topology_.with_present_name(std::move(method));
    if (method.id == spec::basic::get::id)
        return get(std::move(method), operation, std::move(done));
    auto send = [self = shared_from_this(), method = std::move(method), operation,
                 done = std::move(done)](const failure& open_fault,
                                         const std::shared_ptr<channel_core>& channel) mutable {
        if (open_fault)
            return done(open_fault, nullptr);
        const auto noted = proto::topology::is_noted(method.id) ? method : proto::encoded_method{};
        channel->request(std::move(method), operation,
                         [self, noted, channel, done = std::move(done)](
                             const failure& fault, const proto::event::reply* reply) mutable {
                             if (!fault && proto::topology::is_noted(noted.id))
                                 self->topology_.note(channel->id(), noted, reply->arguments);
                             self->put_aside(channel, !fault);
                             done(fault, reply);
                         });
    };
    with_channel(operation, std::move(send));
}

void client_core::get(proto::encoded_method method, operation_id operation, reply_callback done) {
    std::string queue{proto::decoded<spec::basic::get>(method.arguments).queue};
    std::erase_if(getters_, [this](const auto& each) {
        if (each.second.on->reason())
            leave(each.second.on);
        return each.second.on->reason() != nullptr;
    });
    const auto known = std::find_if(getters_.begin(), getters_.end(),
                                    [&](const auto& each) { return each.second.queue == queue; });
    auto send = [self = shared_from_this(), method = std::move(method), queue = std::move(queue),
                 operation,
                 done = std::move(done)](const failure& open_fault,
                                         const std::shared_ptr<channel_core>& channel) mutable {
        if (open_fault)
            return done(open_fault, nullptr);
        channel->owner().set_quorum_possible(channel->id(),
                                             declared_queue{self->topology_, queue}.may_be_quorum);
        const auto epoch = channel->id().epoch;
        ++self->getters_.try_emplace(epoch, getter{std::move(queue), channel})
              .first->second.under_way;
        channel->request(std::move(method), operation,
                         [self, channel_id = channel->id(), done = std::move(done)](
                             const failure& fault, const proto::event::reply* reply) mutable {
                             if (const auto found = self->getters_.find(channel_id.epoch);
                                 found != self->getters_.end())
                                 --found->second.under_way;
                             self->leave_getter(channel_id, !fault);
                             done(fault, reply);
                         });
    };
    if (known != getters_.end())
        send({}, std::shared_ptr{known->second.on});
    else
        with_channel(operation, std::move(send));
}

/// Releases a basic.get channel once it has no request in flight and no unsettled delivery. While
/// the broker may hold its settlements back, it serves only its own queue: a refusal would drop
/// them.
void client_core::leave_getter(proto::channel_id which, bool is_sound) {
    const auto found = getters_.find(which.epoch);
    const auto& machine = session_->machine();
    if (found == getters_.end() || found->second.under_way != 0 ||
        machine.unacknowledged_count(which) != 0)
        return;
    if (is_sound && machine.needs_commit_wait(which, now()) && machine.has_free_channel())
        return;
    const auto channel = std::move(found->second.on);
    getters_.erase(found);
    put_aside(channel, is_sound && !machine.may_hold_back_settlements(which));
}

void client_core::leave_idle_getters() {
    for (auto next = getters_.begin(); next != getters_.end();)
        leave_getter((next++)->second.on->id(), true);
}

template <class Method>
settle_result client_core::settle(proto::channel_id where, const Method& method) {
    if (!session_)
        return settle_result::stale;
    const auto result = to_settle_result(session_->send(where, method));
    leave_getter(where, true);
    return result;
}

template settle_result client_core::settle(proto::channel_id, const spec::basic::ack&);
template settle_result client_core::settle(proto::channel_id, const spec::basic::nack&);
template settle_result client_core::settle(proto::channel_id, const spec::basic::reject&);

} // namespace taskwire::detail
