#include <taskwire/proto/connection.hpp>

#include <cassert>
#include <utility>

#include <taskwire/printable.hpp>

/// Frames become events: which method, on which channel, with which content.
namespace taskwire::proto {

void connection::on_frame(const frame& in) {
    switch (in.type) {
    case frame_type::heartbeat:
        if (in.channel != 0)
            violate(reply_code::command_invalid, errc::unexpected_frame,
                    "heartbeat on a numbered channel", {});
        else if (!in.payload.empty())
            violate(reply_code::frame_error, errc::unexpected_frame, "heartbeat with a payload",
                    {});
        return;
    case frame_type::method:
        return on_method_frame(in);
    case frame_type::header:
    case frame_type::body:
        return on_content_frame(in);
    }
}

void connection::on_method_frame(const frame& in) {
    if (in.payload.size() < 4)
        return violate(reply_code::frame_error, errc::malformed_method, "a method without its id",
                       {});
    const auto packed = wire::load<std::uint32_t>(in.payload.data());
    const method_id id{static_cast<std::uint16_t>(packed >> 16U),
                       static_cast<std::uint16_t>(packed & 0xffffU)};
    const auto arguments = in.payload.substr(4);
    const auto* info = spec::find_method(id);
    if (info == nullptr)
        return violate(
            reply_code::command_invalid, errc::unknown_method,
            "method " + std::to_string(id.class_id) + "," + std::to_string(id.method_number), id);

    if (!commit_waits_.empty())
        on_commit_wait_reply(in.channel, id, arguments);
    if (in.channel != 0 && state_ == connection_state::closing)
        return on_method_while_closing(in.channel, id);
    auto* where = channels_.at(in.channel);
    const auto verdict = in.channel == 0 ? connection_legality(state_, *info)
                                         : channel_legality(channels_.state_of(in.channel), *info);
    switch (verdict) {
    case legality::discard:
        if (in.channel == 0) // a block explains why a close gets no answer
            note_block(id);
        return;
    case legality::command_invalid:
        return violate(reply_code::command_invalid, errc::unexpected_method, info->name, id);
    case legality::channel_error:
        return violate(reply_code::channel_error, errc::unknown_channel,
                       std::string{info->name} + " on channel " + std::to_string(in.channel), id);
    case legality::legal:
        break;
    }
    if (in.channel == 0)
        return on_connection_method(*info, arguments);
    if (where->incoming.active() && where->state == channel_state::open &&
        id != spec::channel::close::id)
        return violate(reply_code::unexpected_frame, errc::unexpected_frame,
                       std::string{info->name} + " inside a message", id);
    on_channel_method(*where, *info, arguments);
}

void connection::on_channel_method(channel& where, const spec::method_info& info,
                                   std::string_view args) {
    namespace ch = spec::channel;
    namespace b = spec::basic;
    if (info.has_content) {
        views_into_input(where);
        return where.incoming.begin(info.id, args);
    }
    switch (info.id.packed()) {
    case b::ack::id.packed():
        if (b::ack method; decode(args, method))
            on_confirm(where, method.delivery_tag, method.multiple, false);
        return;
    case b::nack::id.packed():
        if (b::nack method; decode(args, method))
            on_confirm(where, method.delivery_tag, method.multiple, true);
        return;
    case b::cancel::id.packed():
        return on_server_cancel(where, args);
    case ch::flow::id.packed():
        if (ch::flow method; decode(args, method) && answer_peer()) {
            release_delayed_acks(where);
            write(where.id.number, ch::flow_ok{method.active});
            where.flow_active = method.active;
            event_ = event::flow{where.id, method.active};
        }
        return;
    case ch::close::id.packed():
        if (ch::close method; decode(args, method))
            on_channel_close(where, method);
        return;
    case ch::close_ok::id.packed():
        return on_channel_close_ok(where);
    default:
        return on_reply(where, info.id, args, nullptr);
    }
}

/// The assembly of `where` will have views into the input buffer. Only one assembly may have them,
/// and it is spilled before the buffer is reused.
void connection::views_into_input(channel& where) {
    if (assembling_ != nullptr && assembling_ != &where)
        assembling_->incoming.spill();
    assembling_ = &where;
}

/// Source: AMQP 0-9-1, 1.8.3.13; RabbitMQ's confirms.
void connection::on_confirm(channel& where, std::uint64_t tag, bool multiple, bool nacked) {
    if (multiple) {
        settling_ = {where.id, tag == 0 ? ~std::uint64_t{0} : tag, nacked, true};
        next_settled();
    } else if (where.unconfirmed.settle(tag)) {
        event_ = event::settled{where.id, tag, tag, nacked};
    }
}

/// RabbitMQ 4.3 cancels a consumer whose acknowledgement is late: it gives the delivery to another
/// one and ignores later acknowledgements. The consumer counts as the active one of its queue until
/// we cancel it, too. The broker does not say which deliveries it has taken back, so we requeue all
/// of that consumer; it ignores those that it took back. We cancel first: what the broker then
/// returns by itself keeps its place in the queue.
void connection::on_server_cancel(channel& where, std::string_view args) {
    spec::basic::cancel method;
    if (!decode(args, method) || !answer_peer())
        return;
    release_delayed_acks(where);
    constexpr char no_wait = 1; // a bit of the last octet
    if ((args.back() & no_wait) == 0)
        write(where.id.number, spec::basic::cancel_ok{method.consumer_tag});
    std::string answer{args};
    answer.back() = no_wait;
    write_method(where.id.number, method.id, answer);
    where.revoke_consumer(method.consumer_tag, [&](std::uint64_t tag) {
        if (note_settlement())
            write_settlement(where, spec::basic::nack{tag, false, true});
    });
    if (state_ != connection_state::closed)
        event_ = event::consumer_cancelled{where.id, method.consumer_tag};
}

/// Counts an answer that the peer asked for. Ends the connection and returns false when the peer
/// leaves too many unread.
bool connection::answer_peer() {
    if (unread_replies_.add())
        return true;
    hang_up(
        {errc::unexpected_method, "the peer demands answers but does not read them", false, {}});
    return false;
}

/// The same for an acknowledgement: a peer that respects the prefetch waits for them.
bool connection::note_settlement() {
    if (unread_settlements_.add())
        return true;
    hang_up({errc::unexpected_method, "the peer delivers but does not read acknowledgements", false,
             spec::basic::deliver::id});
    return false;
}

void connection::on_reply(channel& where, method_id method, std::string_view args,
                          const content* message) {
    const auto* info = spec::find_method(method);
    if (where.requests.empty() || !where.requests.front().sent ||
        !answers(where.requests.front().method, method))
        return violate(reply_code::command_invalid, errc::unexpected_method,
                       std::string{info->name} + " answers nothing that was asked", method);
    spec::any_method decoded;
    wire::reader in{args, options_.table_depth_max};
    if (!spec::decode_method(method, in, decoded))
        return violate(reply_code::syntax_error, in.fault(),
                       "arguments of " + std::string{info->name}, method);

    const auto request = where.requests.pop_front();
    round_trip_ = std::min(round_trip_, deadlines_.now() - request.sent_at);
    forget_answered_timers();
    where.is_flushing = false; // the broker is past the last barrier
    namespace b = spec::basic;
    if (method == spec::channel::open_ok::id) {
        where.state = channel_state::open;
    } else if (const auto* consumer = std::get_if<b::consume_ok>(&decoded)) {
        b::consume asked;
        wire::reader own{request.arguments};
        wire::decode(own, asked);
        where.note_consumer(consumer->consumer_tag, asked.no_ack);
    } else if (const auto* cancelled = std::get_if<b::cancel_ok>(&decoded)) {
        where.forget_consumer(cancelled->consumer_tag);
    } else if (const auto* got = std::get_if<b::get_ok>(&decoded)) {
        b::get asked;
        wire::reader own{request.arguments};
        wire::decode(own, asked);
        where.note_got(asked.no_ack, got->delivery_tag);
    } else if (method == b::recover_ok::id) {
        where.recovering = false;
    }
    event_ = event::reply{where.id, request.id, method, args, message};
    send_next_request(where);
}

void connection::on_content_frame(const frame& in) {
    if (state_ == connection_state::closing)
        return;
    const auto state = channels_.state_of(in.channel);
    if (state == channel_state::free)
        return violate(reply_code::channel_error, errc::unknown_channel,
                       "content on channel " + std::to_string(in.channel), {});
    if (state != channel_state::open && state != channel_state::opening)
        return;
    auto* where = channels_.at(in.channel);
    if (!where->incoming.active())
        return violate(reply_code::unexpected_frame, errc::unexpected_frame,
                       "content without its method", {});
    if (in.type == frame_type::header)
        views_into_input(*where);
    const auto fault = in.type == frame_type::header
                           ? where->incoming.add_header(in.payload, options_)
                           : where->incoming.add_body(in.payload, pool_);
    if (fault == reply_code::content_too_large)
        return too_large(*where);
    if (fault != reply_code{}) {
        const bool of_header = in.type == frame_type::header;
        const auto what = of_header                               ? errc::malformed_header
                          : fault == reply_code::unexpected_frame ? errc::unexpected_frame
                                                                  : errc::body_overrun;
        return violate(fault, what, of_header ? "content header" : "content body",
                       where->incoming.method());
    }
    if (where->incoming.complete())
        on_content(*where);
    else if (in.type == frame_type::header && pool_ != nullptr)
        where->incoming.take_spare_block(*pool_);
}

void connection::on_content(channel& where) {
    namespace b = spec::basic;
    if (assembling_ == &where)
        assembling_ = nullptr;
    assert(reported_message_ == nullptr && where.incoming.complete());
    reported_message_ = &where;
    const auto& message = where.incoming.message();
    const auto arguments = where.incoming.arguments();
    switch (where.incoming.method().packed()) {
    case b::deliver::id.packed():
        if (b::deliver method; decode(arguments, method)) {
            where.note_delivery(method, deadlines_.now());
            event_ = event::delivery{where.id, method, &message};
        }
        return;
    case b::return_::id.packed():
        if (b::return_ method; decode(arguments, method)) {
            // A return comes before its confirm, so any other number is not ours: a message that
            // was received and published again may carry its first publisher's.
            const auto number = correlation::sequence_of(message.properties);
            const bool is_ours = where.unconfirmed.is_outstanding(number);
            event_ = event::returned{where.id, is_ours ? number : 0, method, &message};
        }
        return;
    default:
        return on_reply(where, where.incoming.method(), arguments, &message);
    }
}

/// A body above `message_size_max` closes its channel, not the connection.
void connection::too_large(channel& where) {
    where.incoming.end();
    start_channel_close(where, reply_code::content_too_large, "a body exceeds the consumer's limit",
                        {errc::message_too_large,
                         "a body exceeds message_size_max (" +
                             std::to_string(options_.message_size_max) + " bytes)",
                         false, where.incoming.method()});
}

void connection::on_channel_close(channel& where, const spec::channel::close& method) {
    if (!answer_peer())
        return;
    write(where.id.number, spec::channel::close_ok{});
    if (commit_waits_.contains(where.id.number)) // as when an auto-delete queue is gone
        return on_channel_close_ok(where);
    if (where.state == channel_state::closing)
        return; // the closes cross: the answer to our own is still due
    drop_delayed_acks(where);
    where.incoming.end();
    where.reason = {static_cast<reply_code>(method.reply_code),
                    printable(method.reply_text),
                    true,
                    {method.class_id, method.method_id},
                    /*endpoint=*/{},
                    close_scope::channel};
    if (!where.reason.code) // without a code it would look as if we had closed it
        where.reason.code = errc::channel_closed;
    where.state = channel_state::dying;
    dying_.push_back(where.id);
}

void connection::on_channel_close_ok(channel& where) {
    commit_waits_.erase(where.id.number);
    where.state = channel_state::dying;
    dying_.push_back(where.id);
}

} // namespace taskwire::proto
