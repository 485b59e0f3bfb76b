#include <simulation/client.hpp>

#include <algorithm>
#include <utility>

#include <support/print.hpp>

namespace taskwire::simulation {

namespace event = proto::event;
using namespace std::chrono_literals;

namespace {

/// The channel that an event is about; number 0: the connection.
proto::channel_id channel_of(const proto::any_event& any) {
    return std::visit(
        [](const auto& each) -> proto::channel_id {
            if constexpr (requires { each.channel; })
                return each.channel;
            else
                return {};
        },
        any);
}

} // namespace

/// Checks what must be true of an event before anything reacts to it.
void client::judge_event(const proto::any_event& any) {
    log_.add(any.index());
    const auto where = channel_of(any);
    log_.add(where.epoch);
    if (std::holds_alternative<event::failed>(any))
        return; // of any channel, also after the end
    check(!closed_, "closed is the last event");
    if (std::exchange(opened_, opened_ || std::holds_alternative<event::opened>(any)))
        check(!std::holds_alternative<event::opened>(any), "a connection opens once");
    if (where.number != 0)
        check(std::find(channels_.begin(), channels_.end(), where) != channels_.end(),
              "an event is about a channel that was opened and has not ended");
    if (std::holds_alternative<event::closed>(any)) {
        check(channels_.empty(), "every channel ends before its connection");
        check(asked_.empty(), "every request ends before its connection");
    }
}

void client::on_event(const proto::any_event& any, time_point now) {
    if (log_.printing())
        log_.print(now, name_, test::text_of(any));
    if (const auto* reply = std::get_if<event::reply>(&any)) {
        on_answer(reply->request, reply->channel, {}, reply->arguments, now);
    } else if (const auto* failed = std::get_if<event::failed>(&any)) {
        check(static_cast<bool>(failed->code), "a failure has a reason");
        const auto& reason = machine_->reason_of(failed->channel);
        on_answer(failed->request, failed->channel,
                  {failed->code, reason.code ? std::make_shared<close_reason>(reason) : nullptr,
                   failed->is_cause},
                  {}, now);
    } else if (std::holds_alternative<event::opened>(any)) {
        all_restored_ = true;
        lost_a_step_ = false;
        referee_.on_opened(*link_, now);
        restoration_.on_opened(*machine_, false, now);
    } else if (const auto* delivery = std::get_if<event::delivery>(&any)) {
        for (auto& each : workers_)
            if (each.channel() == delivery->channel)
                return each.on_delivery(*delivery, now);
        check(false, "a delivery finds its consumer");
    } else if (const auto* returned = std::get_if<event::returned>(&any)) {
        producer_->on_returned(*returned);
    } else if (const auto* settled = std::get_if<event::settled>(&any)) {
        producer_->on_settled(*settled, now);
    } else if (const auto* cancelled = std::get_if<event::consumer_cancelled>(&any)) {
        for (auto& each : workers_)
            if (each.channel() == cancelled->channel)
                return each.on_revoked(now);
    } else if (const auto* flow = std::get_if<event::flow>(&any)) {
        if (flow->active)
            paused_epochs_.erase(flow->channel.epoch);
        else
            paused_epochs_.insert(flow->channel.epoch);
        if (producer_)
            producer_->send_waiting();
    } else if (const auto* ended = std::get_if<event::channel_closed>(&any)) {
        on_channel_closed(*ended, now);
    } else if (const auto* closed = std::get_if<event::closed>(&any)) {
        on_closed(*closed->reason, now);
    }
}

void client::ask(asked request) {
    check(std::ranges::count(asked_, request.request, &asked::request) == 0,
          "a request has a number of its own");
    asked_.push_back(std::move(request));
}

void client::open_channel(purpose kind, std::uint64_t subject, time_point now) {
    const auto opened = machine_->open_channel(now);
    ask({opened.request, kind, subject});
    if (opened.channel.number != 0)
        channels_.push_back(opened.channel);
}

worker* client::find_worker(member_id id) {
    const auto found = std::ranges::find(workers_, id, &worker::id);
    return found == workers_.end() ? nullptr : &*found;
}

/// A failed request closes its channel. A separate event reports that close.
void client::on_answer(proto::request_id request, proto::channel_id channel,
                       const taskwire::failure& fault, std::string_view arguments, time_point now) {
    const auto found = std::ranges::find(asked_, request, &asked::request);
    check(found != asked_.end(), "a request ends once");
    const asked answered = std::move(*found);
    asked_.erase(found);
    if (fault && fault.code != errc::request_timed_out && restoration_.is_connected())
        referee_.on_refusal();
    const auto opened = fault ? proto::channel_id{} : channel;
    switch (answered.kind) {
    case purpose::setup_open:
        if (!fault)
            return continue_setup(channel, now);
        setup_at_ = now + 200ms;
        return;
    case purpose::setup:
        return on_setup_answer(channel, fault, arguments, now);
    case purpose::step_open:
        if (fault.code == errc::channels_exhausted) { // by consumers of the silent queue
            lost_a_step_ = true;
            referee_.on_step_failed();
        }
        return restoration_.on_step_channel(opened, fault, now);
    case purpose::step:
        return on_step_answer(answered, channel, fault, arguments, now);
    case purpose::probe:
        return restoration_.on_probe(answered.subject, opened, fault, now);
    case purpose::producer_open:
        if (!fault)
            return this->request(channel, spec::confirm::select{}, purpose::producer_select,
                                 answered.subject, now);
        [[fallthrough]];
    case purpose::producer_select:
        return restoration_.on_publisher_channel(answered.subject, opened, fault, now);
    case purpose::worker_open:
        return restoration_.on_consumer_channel(answered.subject, opened, fault, now);
    case purpose::queue_check:
        return;
    default:
        return on_worker_answer(answered, channel, fault, arguments, now);
    }
}

void client::on_worker_answer(const asked& request, proto::channel_id channel,
                              const taskwire::failure& fault, std::string_view arguments,
                              time_point now) {
    worker* const consumer = fault ? nullptr : find_worker(request.subject);
    const bool is_qos = request.kind == purpose::worker_qos;
    if (consumer != nullptr && is_qos)
        return consumer->consume(now);
    if (consumer != nullptr && request.kind == purpose::worker_cancel)
        return consumer->on_cancelled(now);
    if (consumer != nullptr)
        consumer->on_consuming(proto::decoded<spec::basic::consume_ok>(arguments).consumer_tag);
    if (is_qos || request.kind == purpose::worker_start)
        restoration_.on_consumer_answer(request.subject, channel, fault, false, now);
}

void client::on_step_answer(const asked& request, proto::channel_id channel,
                            const taskwire::failure& fault, std::string_view arguments,
                            time_point now) {
    const auto reason = reason_of(fault);
    const bool may_pass = proto::may_pass_when_restoring(reason);
    const bool is_missing = reason.code == reply_code::not_found && !may_pass &&
                            reason.text.find(foreign_exchange) == std::string::npos;
    check(!is_missing || !all_restored_ || !restoration_.topology().replay().failures.empty(),
          "a replay in which nothing has failed names what is there");
    lost_a_step_ = lost_a_step_ || (reason.code == reply_code::precondition_failed && !may_pass);
    if (fault.is_cause && !proto::is_away_answer(reason))
        fatal_.push_back(test::text_of_method(request.step.id, request.step.arguments));
    referee_.on_step_answer(request.step, fault);
    restoration_.on_step_answer(channel, fault, arguments, now);
}

void client::on_channel_closed(const event::channel_closed& closed, time_point now) {
    std::erase(channels_, closed.channel);
    restoration_.topology().forget_channel(closed.channel);
    if (producer_ && producer_->channel() == closed.channel)
        producer_->on_channel_closed(*closed.reason, now);
    for (auto& each : workers_)
        if (each.channel() == closed.channel)
            each.on_channel_closed(now);
}

void client::on_closed(const proto::close_reason& why, time_point now) {
    closed_ = true;
    const auto reason = why; // the reason is destroyed with the machine
    if (log_.printing())
        log_.print(now, name_, "closed: " + test::text_of(reason.code) + " " + reason.text);
    if (link_ != nullptr) {
        constexpr std::size_t close_ok_size = 12;
        check(!reason.by_peer || reason.code.category() != reply_category() ||
                  machine_->queued_bytes() >= close_ok_size,
              "connection.close is answered");
        write_rest(now);
        link_->to_broker.finish(now);
        check(reason.code != errc::heartbeat_missed || link_->faulty,
              "a connection that is alive is not taken for dead");
        link_ = nullptr;
    }
    check(reason.code != errc::unexpected_method && reason.code != errc::unexpected_frame &&
              reason.code != errc::malformed_method && reason.code != errc::bad_frame_end,
          "the client does not blame a broker that keeps the rules");
    epoch_next_ = machine_->next_epoch();
    check(machine_->poll() == nullptr && machine_->deadline() == never,
          "a closed machine wants nothing more");
    if (opened_ && !restoration_.has_ended())
        referee_.on_lost(now);
    if (opened_)
        restoration_.on_lost(reason, now);
    else
        restoration_.on_connect_failed({reason.code, std::make_shared<close_reason>(reason)}, false,
                                       now);
    machine_.reset();
    writing_ = 0;
    written_at_ = never;
    if (producer_)
        producer_->on_connection_lost();
    for (auto& each : workers_)
        each.on_connection_lost();
}

} // namespace taskwire::simulation
