#include <taskwire/detail/test_broker/connection.hpp>

#include <variant>

namespace taskwire::detail::test_broker {
namespace {

/// The method of a frame. Content belongs to basic.publish.
method_id method_in(const frame& next) {
    if (next.type != frame_type::method)
        return spec::basic::publish::id;
    wire::reader input{next.payload};
    const auto class_id = input.number<std::uint16_t>();
    return {class_id, input.number<std::uint16_t>()};
}

template <class Close>
Close make_close(const refusal& reason, method_id cause) {
    return {static_cast<std::uint16_t>(reason.code),
            std::string_view{reason.what()}.substr(0, spec::rules::reply_text.length_max),
            cause.class_id, cause.method_number};
}

/// The flags of queue.declare follow the method's id, a reserved short and the name.
bool has_no_wait(std::string_view payload, const spec::queue::declare& method) {
    return (static_cast<unsigned char>(payload[7 + method.queue.size()]) & 0x10U) != 0;
}

} // namespace

void connection::receive(std::string_view bytes) {
    input_ += bytes;
    std::string_view rest = input_;
    if (phase_ == phase::protocol_header) {
        if (!rest.starts_with(protocol_header))
            return;
        rest.remove_prefix(protocol_header.size());
        start();
    }
    while (client.is_up() && phase_ != phase::blocked) {
        const auto scan = scan_frame(rest, {client.frame_max, client.frame_max});
        if (scan.fault != errc{})
            return close({reply_code::frame_error, make_error_code(scan.fault).message()});
        if (!scan.complete || !on_frame(scan.found))
            break;
        rest.remove_prefix(scan.size);
        host_.dispatch();
    }
    input_.erase(0, input_.size() - rest.size());

    // A client writes at least once per heartbeat interval, so answering each write needs no timer.
    if (phase_ != phase::handshake && !client.is_readable())
        client.send_heartbeat();
}

void connection::unblock() {
    if (phase_ != phase::blocked)
        return;
    phase_ = phase::open;
    client.send(0, spec::connection::unblocked{});
    receive({});
}

void connection::close(const refusal& reason, method_id cause) {
    if (phase_ != phase::protocol_header)
        client.send(0, make_close<spec::connection::close>(reason, cause));
    client.cut();
}

void connection::release() {
    channels_.clear();
    host_.remove_queues([&](const queue& candidate) { return candidate.owner == &client; });
}

void connection::start() {
    phase_ = phase::handshake;
    table capabilities;
    for (const auto* name : {"publisher_confirms", "exchange_exchange_bindings", "basic.nack",
                             "consumer_cancel_notify", "connection.blocked", "per_consumer_qos",
                             "direct_reply_to", "authentication_failure_close"})
        capabilities.append(name, true);
    // A work queue chooses its arguments by the product and version.
    const table properties{{"product", "taskwire's test double of RabbitMQ"},
                           {"version", "4.3.0"},
                           {"capabilities", capabilities}};
    client.send(0, spec::connection::start{spec::protocol_major, spec::protocol_minor, properties,
                                           "PLAIN AMQPLAIN EXTERNAL", "en_US"});
}

bool connection::on_frame(const frame& next) {
    if (next.type == frame_type::heartbeat)
        return true;
    const auto id = method_in(next);
    if (id == spec::basic::publish::id && faults_.has_alarm) {
        phase_ = phase::blocked;
        client.send(0, spec::connection::blocked{"low on memory"});
        return false;
    }
    try {
        if (next.type == frame_type::method)
            on_method(next, id);
        else if (channels_.contains(next.channel))
            channels_.at(next.channel).on_content(next);
    } catch (const missing_feature& reason) {
        failures_.add_missing_feature(reason.what());
        if (next.channel == 0) // a client does not retry a login after this code
            close({reply_code::not_allowed, reason.what()}, id);
        else
            close_channel(next.channel, reason, id);
    } catch (const refusal& reason) {
        if (spec::is_hard_error(reason.code))
            close(reason, id);
        else
            close_channel(next.channel, reason, id);
    }
    return true;
}

void connection::on_method(const frame& next, method_id id) {
    if (!client.survives("before receiving", id))
        return;
    wire::reader input{next.payload.substr(sizeof(std::uint32_t))};
    spec::any_method method;
    if (!spec::decode_method(id, input, method))
        throw refusal{reply_code::syntax_error, label("cannot decode", spec::method_name(id))};

    const auto number = next.channel;
    if (number == 0) {
        on_connection_method(method, id);
    } else if (id == spec::channel::open::id) {
        channels_.try_emplace(number, number, client, host_, faults_);
        client.send(number, spec::channel::open_ok{});
    } else if (id == spec::channel::close::id) {
        channels_.erase(number);
        client.send(number, spec::channel::close_ok{});
    } else if (channels_.contains(number)) {
        // The codec leaves no-wait reserved. The client sets it only in these two methods.
        const auto* const declaration = std::get_if<spec::queue::declare>(&method);
        if (id == spec::basic::cancel::id && next.payload.back() != 0)
            channels_.at(number).cancel(std::get<spec::basic::cancel>(method).consumer_tag);
        else if (declaration != nullptr && has_no_wait(next.payload, *declaration))
            channels_.at(number).declare(*declaration);
        else
            channels_.at(number).on_method(method);
    }
}

void connection::on_connection_method(const spec::any_method& method, method_id id) {
    if (id == spec::connection::start_ok::id) {
        client.send(0, spec::connection::tune{
                           .channel_max = 2047, .frame_max = client.frame_max, .heartbeat = 60});
    } else if (const auto* terms = std::get_if<spec::connection::tune_ok>(&method)) {
        client.frame_max = terms->frame_max;
    } else if (const auto* request = std::get_if<spec::connection::open>(&method)) {
        host_.open(request->virtual_host);
        phase_ = phase::open;
        client.send(0, spec::connection::open_ok{});
    } else if (id == spec::connection::update_secret::id) {
        client.send(0, spec::connection::update_secret_ok{});
    } else if (id == spec::connection::close::id) {
        client.send(0, spec::connection::close_ok{});
        client.cut();
    } else {
        throw missing_feature{std::string{spec::method_name(id)}};
    }
}

void connection::close_channel(std::uint16_t number, const refusal& reason, method_id cause) {
    channels_.erase(number);
    client.send(number, make_close<spec::channel::close>(reason, cause));
}

} // namespace taskwire::detail::test_broker
