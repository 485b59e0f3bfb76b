#include <commands/worker/intake/ack_sender.hpp>

#include <algorithm>
#include <iterator>
#include <set>

namespace taskwire::tools::worker {

void ack_sender::settle(const scheduling::action::settle& request) {
    held_delivery& held = deliveries_.at(request.delivery);
    settlement next{request, held.from, std::exchange(held.source, {}), *held.message};
    if (const std::string_view tag = held.message->consumer_tag(); !held.from.consumer)
        next.holder = tag.empty() ? next.id.delivery_tag : std::hash<std::string_view>{}(tag);
    if (request.requeues)
        send(next, false, 1, {request});
    else if (std::ranges::count(held_origins_, next.origin) > 0)
        held_.push_back(std::move(next));
    else
        pending_.push_back(std::move(next));
}

void ack_sender::release(std::size_t queue) {
    const auto is_released = [queue](const settlement& each) { return each.origin.queue == queue; };
    std::ranges::copy_if(held_, std::back_inserter(pending_), is_released);
    std::erase_if(held_, is_released);
    std::erase_if(held_origins_, [queue](const auto& each) { return each.queue == queue; });
}

bool ack_sender::has_urgent() const {
    return std::ranges::any_of(pending_,
                               [](const settlement& each) { return each.request.reports_sent; });
}

/// Sends one acknowledgement for all pending deliveries of a channel, unless an earlier delivery on
/// that channel must stay unacknowledged.
void ack_sender::flush() {
    const auto number_of = [](const settlement& each) { return each.request.delivery; };
    while (!pending_.empty()) {
        const settlement last = *std::ranges::max_element(pending_, {}, number_of);
        const bool covers_all = deliveries_.is_first(number_of(last), last.origin, last.id.channel);
        std::vector<scheduling::action::settle> reported;
        std::set<std::uint64_t> other_holders;
        const std::size_t count = std::erase_if(pending_, [&](const settlement& each) {
            const bool is_covered =
                covers_all ? each.origin == last.origin && each.id.channel == last.id.channel
                           : number_of(each) == number_of(last);
            if (is_covered && (each.request.reports_sent || each.request.reports_received))
                reported.push_back(each.request);
            if (is_covered && each.holder != last.holder)
                other_holders.insert(each.holder);
            return is_covered;
        });
        std::ranges::sort(reported, {}, &scheduling::action::settle::delivery);
        send(last, count > 1, other_holders.size() + 1, reported);
    }
}

void ack_sender::send(const settlement& last, bool is_multiple, std::size_t holder_count,
                      const std::vector<scheduling::action::settle>& covered) {
    const auto on_sent = [this, covered, channel_id = last.id.channel](settle_result result) {
        if (result != settle_result::sent)
            receipts_.on_channel_lost(channel_id);
        for (const auto& each : covered)
            if (each.reports_sent)
                report_.on_sent(each.delivery, result);
    };
    const auto on_reply = [this, covered, open_channel = last.source](const auto& fault,
                                                                      const auto&) {
        for (const auto& each : covered)
            if (each.reports_received)
                report_.on_received(each.delivery, !fault);
    };
    const bool needs_reply =
        std::ranges::any_of(covered, &scheduling::action::settle::reports_received);
    const spec::channel::flow no_op{.active = true}; // changes nothing, but is answered in order
    if (const auto* const from = std::get_if<consumer>(&last.source)) {
        if (last.request.requeues)
            from->nack(last.id, true, on_sent);
        else if (is_multiple)
            from->ack_up_to(last.id, on_sent);
        else
            from->ack(last.id, on_sent);
        if (needs_reply)
            from->request(no_op, on_reply);
        return receipts_.on_settled(last.origin, *from, last.id.channel, holder_count,
                                    last.request.requeues);
    }
    // Only a probe delivers on a plain channel. That channel has just one task, and closes with the
    // control connection, so ack_receipts does not track it.
    const auto& probe_channel = std::get<channel>(last.source);
    if (last.request.requeues)
        probe_channel.send(spec::basic::nack{last.id.delivery_tag, false, true}, on_sent);
    else
        probe_channel.send(spec::basic::ack{last.id.delivery_tag, is_multiple}, on_sent);
    if (needs_reply)
        probe_channel.request(no_op, on_reply);
}

} // namespace taskwire::tools::worker
