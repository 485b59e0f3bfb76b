#include <taskwire/proto/connection.hpp>

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

/// Commands of the user become frames.
namespace taskwire::proto {
namespace {

/// Writes a body frame and returns the place behind it.
TASKWIRE_INLINE char* put_body(char* to, std::uint16_t where, std::string_view payload) {
    to = store_frame_head(to, frame_type::body, where, payload.size());
    return store_frame_end(std::copy(payload.begin(), payload.end(), to));
}

} // namespace

void connection::fail(channel_id where, request_id request, std::error_code why, std::string text) {
    failures_.push_back({{where, request, why}, std::move(text)});
}

open_channel_result connection::open_channel(time_point now) {
    deadlines_.pass(now);
    const auto request = next_request_++;
    if (state_ != connection_state::open) {
        fail({}, request, errc::connection_closed);
        return {{}, request};
    }
    auto* added = channels_.add(terms_.channel_max);
    if (added == nullptr) {
        fail({}, request, errc::channels_exhausted);
        return {{}, request};
    }
    auto open = encode_method(spec::channel::open{});
    added->requests.push_back({request, open.id, std::move(open.arguments), false});
    deadlines_.expect_reply(added->id, request, saturating_cast(options_.request_timeout));
    send_next_request(*added);
    return {added->id, request};
}

request_id connection::request(channel_id where, encoded_method method, time_point now) {
    deadlines_.pass(now);
    const auto request = next_request_++;
    const bool on_root = where == root_.id;
    const bool of_connection = method.id.class_id == spec::connection::start::id.class_id;
    auto* target = on_root ? &root_ : channels_.find(where);
    std::error_code fault = method.fault;
    if (!fault && 4 + method.arguments.size() > terms_.payload_max()) {
        fault = errc::header_exceeds_frame_max;
        method.fault_text = std::string{spec::method_name(method.id)} + " takes " +
                            std::to_string(4 + method.arguments.size()) + " bytes of " +
                            std::to_string(terms_.payload_max());
    }
    if (!fault && state_ != connection_state::open)
        fault = errc::connection_closed;
    if (!fault && (target == nullptr || !target->accepts_commands()))
        fault = errc::channel_closed;
    if (!fault && on_root && !of_connection)
        fault = errc::channel_closed; // a refused open_channel returns {0, 0}, too
    if (!fault && !on_root && of_connection)
        fault = errc::unexpected_method;
    if (!fault && method.id == spec::confirm::select::id &&
        (target->mode == channel_mode::transaction || target->has_request(spec::tx::select::id)))
        fault = errc::transaction_and_confirm;
    if (!fault && method.id == spec::tx::select::id &&
        (target->mode == channel_mode::confirm || target->has_request(spec::confirm::select::id)))
        fault = errc::transaction_and_confirm;
    if (fault) {
        fail(where, request, fault, std::move(method.fault_text));
        return request;
    }
    release_delayed_acks(*target);
    target->requests.push_back({request, method.id, std::move(method.arguments), false});
    deadlines_.expect_reply(where, request, saturating_cast(options_.request_timeout));
    send_next_request(*target);
    return request;
}

/// One synchronous method per channel at a time. Source: AMQP 0-9-1, 2.2.2.
void connection::send_next_request(channel& where) {
    if (where.requests.empty() || where.requests.front().sent)
        return;
    assert(state_ == connection_state::open && (where.accepts_commands()));
    auto& next = where.requests.front();
    next.sent = true;
    next.sent_at = deadlines_.now();
    note_sent(where, next);
    write_method(where.id.number, next.method, next.arguments);
    if (next.method == spec::connection::update_secret::id)
        wipe(next.arguments);
    if (!where.must_hold_settlements())
        release_settlements(where);
}

void connection::note_sent(channel& where, const pending_request& request) {
    const method_id method = request.method;
    wire::reader in{request.arguments};
    if (spec::basic::qos qos; method == qos.id && wire::decode(in, qos) && !qos.global)
        where.pending.on_qos(qos.prefetch_count);
    if (spec::basic::cancel cancel; method == cancel.id && wire::decode(in, cancel))
        where.note_cancel(cancel.consumer_tag);
    if (spec::basic::get get; method == get.id && wire::decode(in, get))
        where.note_source(get.queue);
    if (spec::basic::consume consume; method == consume.id && wire::decode(in, consume)) {
        where.note_source(consume.queue);
        note_activity(where);
    }
    if (method == spec::tx::commit::id && where.has_uncommitted_settlements())
        note_activity(where);
    if (method == spec::confirm::select::id)
        where.mode = channel_mode::confirm;
    else if (method == spec::tx::select::id)
        where.mode = channel_mode::transaction;
    else if (method == spec::tx::commit::id || method == spec::tx::rollback::id)
        where.end_transaction(method == spec::tx::rollback::id);
    else if (method == spec::basic::recover::id) {
        release_settlements(where); // afterwards the broker does not know their deliveries
        where.begin_recover();
    }
}

void connection::write_method(std::uint16_t where, method_id id, std::string_view arguments) {
    const auto size = 4 + arguments.size();
    assert(!output_.has_loan() && size <= terms_.payload_max());
    char* to = output_.prepare(size + frame_overhead);
    to = store_frame_head(to, frame_type::method, where, size);
    to = wire::store(to, id.packed());
    to = std::copy(arguments.begin(), arguments.end(), to);
    store_frame_end(to);
    output_.commit(size + frame_overhead);
}

void connection::hand_back(channel_id where, std::uint64_t delivery_tag) {
    channel* const target = find_usable(where);
    if (target != nullptr && !target->settle_delivery(delivery_tag, false) && answer_peer())
        write_settlement(*target, spec::basic::nack{delivery_tag, false, true});
}

void connection::cancel_no_wait(channel_id where, std::string_view consumer_tag) {
    channel* const target = find_usable(where);
    if (target == nullptr)
        return;
    release_delayed_acks(*target);
    write_cancel_no_wait(where.number, consumer_tag);
    target->note_cancel(consumer_tag);
    target->forget_consumer(consumer_tag);
}

void connection::write_cancel_no_wait(std::uint16_t number, std::string_view consumer_tag) {
    encoded_method cancel = encode_method(spec::basic::cancel{.consumer_tag = consumer_tag});
    if (cancel.fault)
        return;
    cancel.arguments.back() = 1; // the codec leaves this bit reserved
    write_method(number, cancel.id, cancel.arguments);
}

bool connection::declare_no_wait(channel_id where, const spec::queue::declare& method) {
    channel* const target = find_usable(where);
    encoded_method declare = encode_method(method);
    if (target == nullptr || declare.fault || 4 + declare.arguments.size() > terms_.payload_max())
        return false;
    char& flags = declare.arguments[3 + method.queue.size()]; // behind a short and the name
    flags = static_cast<char>(static_cast<unsigned char>(flags) | 0x10U);
    release_delayed_acks(*target);
    write_method(where.number, declare.id, declare.arguments);
    return true;
}

void connection::release_settlements(channel& where) {
    release_delayed_acks(where);
    const std::string& held = where.held_settlements;
    if (held.empty())
        return;
    std::copy(held.begin(), held.end(), output_.prepare(held.size()));
    output_.commit(held.size());
    where.held_settlements.clear();
}

/// A mandatory message gets a header that names it, should it be returned.
errc connection::write_stamped(channel& target, message_head head, std::string_view body) {
    if (head.is_encoded())
        return write_stamped(target, {head.method(), head.properties()}, body);
    const auto headers = correlation_.stamp(head.headers(), target.unconfirmed.next());
    head.override_headers(headers);
    return write_message(target, head, body);
}

/// `keep` returns a large body in memory that lives until it is written.
template <class Keep>
TASKWIRE_INLINE publish_result connection::publish_body(channel_id where, const message_head& head,
                                                        std::string_view body, Keep&& keep) try {
    assert(!output_.has_loan());
    auto* target = find_usable(where);
    if (target == nullptr)
        return {errc::channel_closed};
    if (!target->flow_active)
        return {errc::flow_stopped};
    const bool is_confirmed = target->mode == channel_mode::confirm;
    const auto fault = is_confirmed && head.is_mandatory() ? write_stamped(*target, head, body)
                                                           : write_message(*target, head, body);
    if (fault != errc{})
        return {fault};
    if (output_queue::is_large(body.size()))
        splice_body(where.number, keep());
    target->note_publish(head);
    return {{}, is_confirmed ? target->unconfirmed.open() : 0};
} catch (...) { // an incomplete message must not go out
    on_lost(std::make_error_code(std::errc::not_enough_memory));
    throw;
}

publish_result connection::publish(channel_id where, const message_head& head,
                                   std::string_view body) {
    return publish_body(where, head, body, [&] { return output_.copy(body); });
}

publish_result connection::publish(channel_id where, const message_head& head,
                                   const lent_body& body) {
    return publish_body(where, head, body.bytes(), [&] { return output_.lend(body.bytes()); });
}

publish_result connection::publish(channel_id where, const message_head& head, std::string&& body) {
    return publish_body(where, head, body, [&] { return output_.adopt(std::move(body)); });
}

publish_result connection::publish(channel_id where, const message_head& head, lasting_body body) {
    return publish_body(where, head, body.bytes, [&] { return body.bytes; });
}

/// Method, header and bodies go out as one run: nothing else of the channel may come in between. A
/// large body is the caller's to write.
errc connection::write_message(channel& target, const message_head& head, std::string_view body) {
    const auto sizes = head.measure();
    if (sizes.fault != errc{})
        return sizes.fault;
    const auto header_size = content_header_fixed_size + sizes.property_list;
    if (header_size > terms_.payload_max())
        return errc::header_exceeds_frame_max;

    release_delayed_acks(target);
    const auto where = target.id.number;
    const bool is_large = output_queue::is_large(body.size());
    const bool is_one_frame = !is_large && !body.empty() && body.size() <= terms_.payload_max();
    const auto size = method_frame_overhead + sizes.arguments + frame_overhead + header_size +
                      (is_one_frame ? frame_overhead + body.size() : 0);
    char* const begin = output_.prepare(size);
    char* to = store_frame_head(begin, frame_type::method, where, 4 + sizes.arguments);
    to = wire::store(to, spec::basic::publish::id.packed());
    to = store_frame_end(head.store_arguments(to));
    to = store_frame_head(to, frame_type::header, where, header_size);
    to = wire::store(to, spec::basic::properties::class_id);
    to = wire::store(to, std::uint16_t{0});
    to = wire::store(to, static_cast<std::uint64_t>(body.size()));
    to = store_frame_end(head.store_property_list(to));
    if (is_one_frame)
        to = put_body(to, where, body);
    assert(to == begin + size);
    output_.commit(size);
    if (!is_large && !is_one_frame)
        copy_body(where, body);
    return {};
}

void connection::copy_body(std::uint16_t where, std::string_view rest) {
    while (!rest.empty()) {
        const auto chunk = rest.substr(0, terms_.payload_max());
        put_body(output_.prepare(chunk.size() + frame_overhead), where, chunk);
        output_.commit(chunk.size() + frame_overhead);
        rest.remove_prefix(chunk.size());
    }
}

/// Writes the frames around the pieces of a body without copying it.
void connection::splice_body(std::uint16_t where, std::string_view rest) {
    while (!rest.empty()) {
        const auto chunk = rest.substr(0, terms_.payload_max());
        store_frame_head(output_.prepare(frame_head_size), frame_type::body, where, chunk.size());
        output_.commit(frame_head_size);
        output_.splice(chunk);
        store_frame_end(output_.prepare(1));
        output_.commit(1);
        rest.remove_prefix(chunk.size());
    }
}

// --- what can be asked of a channel

/// A number whose close-ok is late may never be free again.
bool connection::has_closing_channel() const {
    bool found = false;
    channels_.for_each([&](const channel& each) {
        found = found || (!each.accepts_commands() && !each.reported);
    });
    return found;
}

bool connection::may_hold_back_settlements(channel_id where) const {
    const auto* found = find_usable(where);
    return found != nullptr && found->pending.may_be_held_back();
}

std::size_t connection::unconfirmed_count(channel_id where) const {
    const auto* found = channels_.find(where);
    return found == nullptr ? 0 : found->unconfirmed.outstanding();
}

std::size_t connection::used_prefetch(channel_id where) const {
    const auto* found = find_usable(where);
    return found == nullptr ? 0 : found->used_prefetch();
}

std::size_t connection::unacknowledged_count(channel_id where) const {
    const auto* found = channels_.find(where);
    return found == nullptr ? 0 : found->unacknowledged.outstanding();
}

} // namespace taskwire::proto
