// The part of restoration that declares exchanges, queues and bindings again.
#include <taskwire/detail/recovery/restoration.hpp>

#include <utility>

#include <taskwire/proto/connection.hpp>

namespace taskwire::detail {
namespace {

/// "queue.declare jobs"
std::string describe_step(const proto::encoded_method& step) {
    const auto line = [&](std::string_view subject, std::string_view source = {}) {
        std::string text{spec::method_name(step.id)};
        return text.append(" ").append(subject).append(source.empty() ? "" : " to ").append(source);
    };
    if (step.id == spec::queue::declare::id)
        return line(proto::decoded<spec::queue::declare>(step.arguments).queue);
    if (step.id == spec::exchange::declare::id)
        return line(proto::decoded<spec::exchange::declare>(step.arguments).exchange);
    if (step.id == spec::queue::bind::id) {
        const auto bind = proto::decoded<spec::queue::bind>(step.arguments);
        return line(bind.queue, bind.exchange);
    }
    const auto bind = proto::decoded<spec::exchange::bind>(step.arguments);
    return line(bind.destination, bind.source);
}

/// Declarations come before consumers in a report, since they may be the cause.
void prepend(std::vector<client_event::recovered::failure>& report,
             const std::vector<proto::topology::failure>& steps) {
    auto position = report.begin();
    for (const auto& step : steps)
        position = report.insert(position, {describe_step(step.method), step.why}) + 1;
}

bool blames_declaration(const close_reason& reason, const std::string& queue) {
    return reason.by_peer && reason.method == spec::queue::declare::id &&
           reason.text.find("'" + queue + "'") != std::string::npos;
}

} // namespace

/// Sends one request at a time. A refusal closes the channel, so the next step gets another.
/// A rebinding pass is abandoned during a resource alarm: the broker answers nothing then, and
/// retrying a binding to a missing exchange is not worth losing the connection to a timeout.
void restoration::send_step(proto::channel_id channel, time_point now) {
    if (is_rebinding_ && connection_->blocked())
        topology_.abandon_rebind();
    auto method = topology_.next_step();
    if (!method) {
        release(channel);
        return phase_ == phase::repair ? restore_orphans(now) : restore_members(now);
    }
    if (channel == proto::channel_id{})
        return push(restoration_action::open_step_channel{});

    step_ = {channel};
    const auto former_queue =
        topology_.unguarded_exchange().empty() ? std::nullopt : former_queues_.next(now);
    const auto ask_for = [&](std::string queue, queue_check check) {
        method = proto::encode_method(
            spec::queue::declare{.queue = queue, .passive = true, .durable = false});
        step_ = {.channel = channel, .no_wait_queue = std::move(queue), .check = check};
    };
    if (former_queue) {
        ask_for(*former_queue, queue_check::former);
    } else if (auto healed_queue = take_unchecked_queue(*method)) {
        ask_for(std::move(*healed_queue), queue_check::healed);
    } else if (method->id == spec::queue::declare::id) {
        report_if_healing();
        const auto declaration = proto::decoded<spec::queue::declare>(method->arguments);
        if (may_be_silent(declaration) && silence_ == silence::none)
            set_wait(wait::declaration, now + answer_time);
        else if (may_be_silent(declaration))
            step_.no_wait_queue = declaration.queue;
    }
    push(restoration_action::send_step{channel, std::move(*method), !step_.no_wait_queue.empty()});
}

void restoration::on_step_channel(proto::channel_id channel, const failure& fault, time_point now) {
    if (!is_connected())
        return;
    const bool is_held_up =
        is_rebinding_ && fault.code == errc::request_timed_out && connection_->blocked();
    if (fault.code == errc::channels_exhausted || is_held_up) // members keep their channels
        topology_.step_failed(reason_of(fault));
    else if (fault)
        return push(restoration_action::disconnect{});
    send_step(channel, now);
}

void restoration::on_step_answer(proto::channel_id channel, failure fault,
                                 std::string_view reply_arguments, time_point now) {
    // A late answer to a silent step is ignored: the step was repeated on another channel.
    if (channel != step_.channel)
        return release(channel);
    const step answered = std::exchange(step_, {});
    if (answered.check == queue_check::former)
        return on_former_queue_answer(answered, fault, now);
    if (answered.check == queue_check::healed)
        return on_healed_queue_answer(answered, fault, now);
    set_wait(wait::none);
    const close_reason reason = reason_of(fault);
    if (!answered.no_wait_queue.empty()) // the answer is that of the basic.qos
        fault.is_cause = !is_connected() && blames_declaration(reason, answered.no_wait_queue);
    if (fault.code == reply_code::internal_error)
        warn_if_unguarded(true);
    if (fault.is_cause)
        is_cause_left_out_ = topology_.step_was_fatal(reason);
    if (!is_connected() || leaves_connection(fault, responder::queue))
        return;
    if (fault) {
        topology_.step_failed(reason);
        if (fault.code == reply_code::access_refused)
            warn_if_unguarded(false);
        return send_step({}, now);
    }
    if (const auto renaming = topology_.step_succeeded(reply_arguments))
        consumers_.for_each([&](consumer& entry) {
            if (entry.queue != renaming->old_name || entry.is_closed)
                return;
            entry.queue = renaming->new_name;
            push(restoration_action::rename_queue{entry.id, entry.queue});
        });
    send_step(channel, now);
}

/// While the queue exists, the broker answers 405, or succeeds if it is not exclusive. Any other
/// refusal ends the wait for it.
void restoration::on_former_queue_answer(const step& check, const failure& fault, time_point now) {
    if (!is_connected() || leaves_connection(fault, responder::queue))
        return;
    release(check.channel);
    if (!fault || fault.code == reply_code::resource_locked)
        return set_wait(wait::former_queue, now + former_queues_.next_pause());
    former_queues_.on_gone(check.no_wait_queue);
    send_step({}, now);
}

/// Repeats the step on another channel. If the members and one request need all the other channels,
/// only a new connection frees the blocked one.
void restoration::on_silent_declaration(time_point now) {
    silence_ = silence::this_connection;
    std::size_t member_count = publishers_.size();
    consumers_.for_each([&](const consumer& entry) { member_count += entry.is_closed ? 0U : 1U; });
    if (!recovery_.is_established() && member_count + 2 > connection_->channel_max())
        return push(restoration_action::disconnect{});
    if (!connection_->has_free_channel())
        return;
    step_ = {};
    send_step({}, now);
}

/// True if the queue may be a durable classic one, and `request_timeout_` exceeds `answer_time`.
/// Replicated queues do not count: if one does not answer, the connected host may be at fault.
bool restoration::may_be_silent(const std::optional<spec::queue::declare>& queue) const {
    if (request_timeout_ <= answer_time)
        return false;
    return !queue ||
           (queue->durable && !queue->exclusive && !queue->auto_delete && !queue->queue.empty() &&
            queue->arguments.get<std::string_view>("x-queue-type").value_or("classic") ==
                "classic");
}

void restoration::warn_if_unguarded(bool has_failed) {
    if (auto exchange = topology_.unguarded_exchange(); !exchange.empty())
        push(restoration_action::warn_of_unguarded{std::move(exchange), has_failed});
}

void restoration::report_topology() {
    const auto& replay = topology_.replay();
    report_.restored += replay.restored;
    prepend(report_.failures, replay.failures);
    if (!pass_.only_refused)
        prepend(report_.refused_for_now, replay.put_off);
    for (const auto& each : replay.renamings)
        report_.renamed.push_back({each.old_name, each.new_name});
    for (const auto& binding : replay.rebound)
        rebound_.push_back(describe_step(binding));
}

} // namespace taskwire::detail
