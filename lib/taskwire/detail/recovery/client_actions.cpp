// The part of client_core that executes the actions of its restoration, and reports the answers.
#include <taskwire/detail/recovery/client_core.hpp>

#include <utility>
#include <variant>

#include <taskwire/detail/consuming/consumer_opening.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

proto::channel_id id_of(const std::shared_ptr<channel_core>& channel) {
    return channel ? channel->id() : proto::channel_id{};
}

/// Calls `use` with a member's core and with the callback of its opening, which may be empty.
template <class Members, class Function>
void with_member(Members& members, member_id id, Function use) {
    if (const auto found = members.find(id); found != members.end())
        use(std::shared_ptr{found->second.core}, std::exchange(found->second.opened, {}));
}

template <class Members>
void end_member(Members& members, member_id id, const failure& fault) {
    with_member(members, id, [&](const auto& core, auto opened) {
        core->end(fault);
        if (opened)
            opened(fault, nullptr);
    });
}

} // namespace

/// Executing an action can queue further actions, which run after those that are already queued.
void client_core::execute_actions() {
    const auto self = shared_from_this(); // a completion may drop the last handle
    while (auto action = restoration_.poll())
        std::visit([this](auto& each) { execute(each); }, *action);
    if (restoration_.deadline() == timer_.expiry())
        return;
    timer_.expires_at(restoration_.deadline());
    if (restoration_.deadline() == never)
        return;
    timer_.async_wait([self = running()](std::error_code stopped) {
        if (stopped)
            return;
        self->timer_.expires_at(never);
        self->restoration_.on_deadline(now());
        self->execute_actions();
    });
}

/// Makes a callback that calls `report`, unless the session has been replaced by then.
template <class Function>
auto client_core::answer(Function report) {
    return [self = shared_from_this(), asked = session_, report](const auto&... results) {
        if (self->session_ != asked)
            return;
        report(results...);
        self->execute_actions();
    };
}

void client_core::execute(const restoration_action::disconnect& /*action*/) {
    session_->close(0, {});
}

void client_core::execute(const restoration_action::close_channel& action) {
    session_->close_channel(action.channel);
}

void client_core::execute(const restoration_action::open_step_channel& /*action*/) {
    open_channel(0, answer([this](const failure& fault, const auto& channel) {
                     restoration_.on_step_channel(id_of(channel), fault, now());
                 }));
}

void client_core::execute(restoration_action::send_step& action) {
    // A declaration that cannot be sent with no-wait is requested instead, for its error.
    if (action.is_no_wait &&
        session_->declare_no_wait(action.channel,
                                  proto::decoded<spec::queue::declare>(action.method.arguments)))
        action.method = proto::encode_method(spec::basic::qos{});
    session_->request(action.channel, std::move(action.method), 0,
                      answer([this, channel = action.channel](const failure& fault,
                                                              const proto::event::reply* reply) {
                          restoration_.on_step_answer(
                              channel, fault, reply != nullptr ? reply->arguments : "", now());
                      }));
}

void client_core::execute(const restoration_action::open_probe& action) {
    open_channel(0, answer([this, action](const failure& fault, const auto& channel) {
                     restoration_.on_probe(action.number, id_of(channel), fault, now());
                 }));
}

void client_core::execute(const restoration_action::open_publisher& action) {
    requests_.make_room();
    open_confirming(*session_, 0, answer([this, action](const failure& fault, const auto& channel) {
        restoration_.on_publisher_channel(action.id, id_of(channel), fault, now());
    }));
}

void client_core::execute(const restoration_action::start_publisher& action) {
    with_member(publishers_, action.id, [&](const auto& core, auto opened) {
        core->bind(session_->find(action.channel)->shared_from_this());
        if (opened)
            opened({}, core);
    });
}

void client_core::execute(const restoration_action::open_consumer& action) {
    open_channel(0, answer([this, action](const failure& fault, const auto& channel) {
                     restoration_.on_consumer_channel(action.id, id_of(channel), fault, now());
                 }));
}

void client_core::execute(const restoration_action::start_consumer& action) {
    const auto core = consumers_.at(action.id).core;
    const operation_id operation = consumers_.at(action.id).operation;
    const auto channel = session_->find(action.channel)->shared_from_this();
    auto done = answer([this, action, core](const failure& fault) {
        const bool was_no_stream = fault.reason && core->was_no_stream(*fault.reason);
        restoration_.on_consumer_answer(action.id, action.channel, fault, was_no_stream, now());
    });
    if (action.is_new)
        return start_new_consumer(core, channel, operation, std::move(done));
    if (action.awaits_queue)
        channel->request(proto::encode_method(spec::queue::declare{
                             .queue = core->queue_name(), .passive = true, .durable = false}),
                         0, [](const failure&, const proto::event::reply*) {});
    core->start(channel, operation, std::move(done));
}

void client_core::execute(const restoration_action::confirm_consumer& action) {
    with_member(consumers_, action.id, [](const auto& core, auto opened) {
        if (opened)
            opened({}, core);
    });
}

void client_core::execute(const restoration_action::refuse_consumer& action) {
    with_member(consumers_, action.id, [&](const auto& core, const auto& /*opened*/) {
        if (!core->outlasts(reason_of(action.fault)))
            core->end(action.fault);
    });
}

void client_core::execute(restoration_action::rename_queue& action) {
    consumers_.at(action.id).core->rename_queue(std::move(action.name));
}

void client_core::execute(const restoration_action::renew_queue& action) {
    warn_of_deletion(action.name);
    for (const auto& [id, consumer] : consumers_)
        if (consumer.core->queue_name() == action.name)
            consumer.core->on_queue_renewed();
}

void client_core::execute(const restoration_action::end_member& action) {
    end_member(publishers_, action.id, action.fault);
    end_member(consumers_, action.id, action.fault);
}

void client_core::execute(const restoration_action::ready& /*action*/) {
    has_first_result_ = true;
    opened_.complete_all({});
    requests_.send_waiting();
}

} // namespace taskwire::detail
