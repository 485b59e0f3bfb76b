#include <taskwire/proto/channel.hpp>

#include <algorithm>
#include <cassert>

#include <taskwire/proto/find_consumer.hpp>

namespace taskwire::proto {

namespace {
/// What an idle channel keeps of a large body's memory for the next one.
constexpr std::size_t kept_body_max = std::size_t{1} << 20U;

/// Reads properties with headers of which a part cannot be read.
struct lenient_decoder : wire::decoder {
    std::size_t depth_max;
    taskwire::table& readable;

    void table_property(int flag, std::string_view, std::optional<shared_table>& headers) {
        if (!is_present(flag))
            return;
        readable = taskwire::table::readable_part(in.longstr(), depth_max);
        headers = readable.view();
    }
};

/// The same list without what cannot be read of its headers; empty if something else is wrong.
std::string readable_list(std::string_view property_list, std::size_t depth_max) {
    spec::basic::properties properties;
    table headers;
    wire::reader in{property_list, depth_max};
    if (!wire::decode_properties(in, properties, lenient_decoder{{in}, depth_max, headers}))
        return {};
    std::string result(2 + wire::measure(properties).size, '\0');
    wire::encode_properties(result.data(), properties);
    return result;
}
} // namespace

void assembly::begin(method_id method, std::string_view arguments) {
    active_ = true;
    header_seen_ = false;
    method_ = method;
    arguments_ = arguments;
    body_size_ = received_ = 0;
    message_.body = {};
    message_.body_memory = nullptr;
    body_owned_.clear();
    body_owned_.shrink_above(kept_body_max);
}

reply_code assembly::add_header(std::string_view payload, const connection_options& limits) {
    assert(active_);
    content_header header;
    if (header_seen_)
        return reply_code::unexpected_frame;
    if (!parse_content_header(payload, header))
        return reply_code::frame_error;
    if (header.class_id != method_.class_id)
        return reply_code::frame_error;
    if (header.weight != 0)
        return reply_code::unexpected_frame;
    if (header.body_size > limits.message_size_max)
        return reply_code::content_too_large;
    message_.property_list = header.property_list;
    wire::clear_decoded(message_.properties);
    message_.headers_fault = errc{};
    wire::reader in{message_.property_list, limits.table_depth_max};
    if (!wire::decode_properties(in, message_.properties)) {
        properties_owned_ = readable_list(header.property_list, limits.table_depth_max);
        if (properties_owned_.empty())
            return reply_code::syntax_error;
        message_.headers_fault = in.fault();
        read_own_properties();
    }
    header_seen_ = true;
    body_size_ = static_cast<std::size_t>(header.body_size); // the limit is a size_t
    return {};
}

reply_code assembly::add_body(std::string_view payload, block_pool* pool) {
    assert(active_ && received_ <= body_size_);
    if (!header_seen_)
        return reply_code::unexpected_frame;
    if (payload.size() > body_size_ - received_)
        return reply_code::frame_error;
    received_ += payload.size();
    if (received_ == body_size_ && body_owned_.empty()) {
        message_.body = payload;        // the whole body in one frame: no copy
        message_.body_memory = nullptr; // an empty frame before it has made one
        return {};
    }
    grow_body(body_owned_, room_for(body_owned_.size() + payload.size()), pool);
    body_owned_.append(payload);
    note_own_body();
    return {};
}

std::size_t assembly::room_for(std::size_t size) const {
    constexpr std::size_t step = std::size_t{1} << 20U;
    const auto ahead = size < step ? std::min(size * 64, step) : size * 2;
    return size <= body_owned_.capacity() ? size : std::min(body_size_, ahead);
}

void assembly::take_spare_block(block_pool& pool) {
    assert(header_seen_ && body_owned_.empty());
    if (body_size_ >= block_pool::block_size_min && !block_pool::suits(body_owned_, body_size_))
        pool.give_back(std::exchange(body_owned_, pool.take_spare(body_size_)));
}

void assembly::add_lent_body(byte_buffer body, std::size_t payload_size) {
    assert(admits_body(payload_size) && body_owned_.empty());
    body_owned_ = std::move(body);
    received_ += payload_size;
    assert(body_owned_.size() == received_);
    note_own_body();
}

void assembly::note_own_body() {
    message_.body = body_owned_.view();
    message_.body_memory = &body_owned_;
}

void assembly::spill() {
    if (arguments_.data() != arguments_owned_.data()) {
        arguments_owned_.assign(arguments_);
        arguments_ = arguments_owned_;
    }
    if (header_seen_ && message_.property_list.data() != properties_owned_.data()) {
        properties_owned_.assign(message_.property_list);
        read_own_properties();
    }
}

/// They were validated, so no limit is needed.
void assembly::read_own_properties() {
    message_.property_list = properties_owned_;
    wire::clear_decoded(message_.properties);
    wire::reader in{message_.property_list, static_cast<std::size_t>(-1)};
    wire::decode_properties(in, message_.properties);
}

bool channel::has_request(method_id method) const {
    for (std::size_t i = 0; i < requests.size(); ++i)
        if (requests[i].method == method)
            return true;
    return false;
}

bool channel::has_unsent_cancel() const {
    for (std::size_t i = 0; i < requests.size(); ++i)
        if (requests[i].method == spec::basic::cancel::id && !requests[i].sent)
            return true;
    return false;
}

void channel::note_delivery(const spec::basic::deliver& method, time_point now) {
    last_tag_ = method.delivery_tag;
    if (recovering)
        return;
    const auto found = find_consumer(consumers_, method.consumer_tag);
    const auto from = found == consumers_.end() ? consumer{} : found->second;
    if (from.no_ack)
        return;
    if (unacknowledged.outstanding() == 0)
        pace.begin_period(now);
    if (method.redelivered) // a program that keeps crashing must still make progress
        pace.give_up_period();
    unacknowledged.open(method.delivery_tag, from.number);
}

void channel::begin_recover() {
    unacknowledged.clear();
    recovering = true;
}

void channel::note_got(bool no_ack, std::uint64_t delivery_tag) {
    last_tag_ = delivery_tag;
    if (no_ack)
        return;
    unacknowledged.open(delivery_tag);
    if (is_quorum_possible)
        pending.on_got();
}

void channel::note_consumer(std::string_view consumer_tag, bool no_ack) {
    consumers_.insert_or_assign(std::string{consumer_tag}, consumer{++last_consumer_, no_ack});
    pending.on_consumer();
}

void channel::note_source(std::string_view queue) {
    pending.on_source(queue, consumers_.empty() && unacknowledged.outstanding() == 0);
    note_barrier();
}

/// Only the default exchange is known to route by a queue's name.
bool channel::may_reach_source(const message_head& head) const {
    const auto method = head.method();
    return !method.exchange.empty() || method.routing_key == pending.queue();
}

void channel::note_cancel(std::string_view consumer_tag) {
    const auto found = consumers_.find(consumer_tag);
    if (found != consumers_.end() && !std::exchange(found->second.is_cancelled, true))
        note_barrier();
}

void channel::note_barrier() {
    if (!held_settlements.empty()) // they follow it
        return;
    is_flushing = is_flushing || pending.may_be_held_back();
    pending.on_barrier();
}

std::optional<std::string_view> channel::newest_consumer() const {
    const auto found = std::ranges::max_element(consumers_, {}, [](const auto& each) {
        return each.second.is_cancelled ? 0 : each.second.number;
    });
    if (found == consumers_.end() || found->second.is_cancelled)
        return std::nullopt;
    return found->first;
}

void channel::forget_consumer(std::string_view consumer_tag) {
    if (const auto found = consumers_.find(consumer_tag); found != consumers_.end())
        consumers_.erase(found);
}

std::error_code channel::settle_delivery(std::uint64_t& delivery_tag, bool multiple) {
    const bool all = multiple && delivery_tag == 0;
    if (multiple && delivery_tag > revoked_up_to_ && delivery_tag <= last_tag_ &&
        !unacknowledged.is_outstanding(delivery_tag))
        if (const auto earlier_tag = unacknowledged.last_outstanding_up_to(delivery_tag))
            delivery_tag = earlier_tag;
    const bool is_known = all || (multiple ? unacknowledged.is_outstanding(delivery_tag)
                                           : unacknowledged.settle(delivery_tag));
    if (!is_known) {
        const bool may_be_revoked = delivery_tag != 0 && delivery_tag <= revoked_up_to_;
        return may_be_revoked ? errc::stale_delivery : errc::unknown_delivery_tag;
    }
    if (all)
        delivery_tag = unacknowledged.last_outstanding();
    // The caller counts one settlement, but the broker makes one for each consumer and each get.
    if (multiple && (last_consumer_ > 1 || pending.has_gets()))
        for (auto parts = unacknowledged.source_count_up_to(delivery_tag); parts > 1; --parts)
            count_settlement();
    if (!multiple)
        note_settled({delivery_tag, delivery_tag});
    else
        while (const auto run = unacknowledged.settle_up_to(delivery_tag))
            note_settled(*run);
    return {};
}

void channel::note_settled(ledger::range tags) {
    if (mode == channel_mode::transaction)
        for (auto tag = tags.first; tag <= tags.last; ++tag)
            settled_in_transaction_.push_back(tag);
}

void channel::end_transaction(bool is_rollback) {
    auto tags = std::exchange(settled_in_transaction_, {});
    const auto settlement_count = std::exchange(uncommitted_count_, 0);
    if (!is_rollback) {
        for (std::uint64_t i = 0; i < settlement_count; ++i)
            pending.on_settlement();
        return;
    }
    while (const auto run = unacknowledged.settle_up_to(unacknowledged.last_opened()))
        for (auto tag = run->first; tag <= run->last; ++tag)
            tags.push_back(tag);
    std::sort(tags.begin(), tags.end());
    unacknowledged = {};
    for (const auto tag : tags)
        unacknowledged.open(tag);
}

} // namespace taskwire::proto
