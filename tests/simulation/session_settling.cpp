// The part of the model broker's session that compares settlements with what the client meant.
#include <simulation/session.hpp>

#include <algorithm>

namespace taskwire::simulation {

/// Matches an incoming settlement or cancel with what the client meant to send. A cancel must not
/// arrive after an acknowledgement that was issued later. It may be missing altogether, because the
/// client drops a cancel that is still queued when it closes the channel.
void session::take_meant(std::uint16_t number, method_id id, std::string_view arguments) {
    const bool cancels = id == spec::basic::cancel::id;
    auto& under_way = link_.acks_under_way[number];
    const auto found =
        std::find_if(under_way.begin(), under_way.end(),
                     [cancels](const meant_ack& each) { return each.is_cancel() == cancels; });
    if (found == under_way.end() && !cancels && link_.promised_ends.contains(number)) {
        meant_ = {.is_of_close = true};
        return;
    }
    check(found != under_way.end(), cancels ? "no acknowledgement overtakes a cancel"
                                            : "the client acknowledges only what it means to");
    if (found->is_delayed()) {
        check(id == spec::basic::ack::id, "no requeue overtakes a delayed acknowledgement");
        under_way.erase(under_way.begin(), found);
        return take_delayed(under_way, decoded<spec::basic::ack>(arguments));
    }
    meant_ = *found;
    under_way.erase(cancels ? found : under_way.begin(), found + 1);
}

/// The frame may be for any of the delayed acknowledgements that precede all other commands.
void session::take_delayed(std::deque<meant_ack>& under_way, const spec::basic::ack& method) {
    meant_ = {};
    for (auto next = under_way.begin(); next != under_way.end() && next->is_delayed();) {
        if (method.multiple ? next->tag > method.delivery_tag : next->tag != method.delivery_tag) {
            ++next;
            continue;
        }
        meant_.deliveries += next->deliveries;
        ++meant_.count;
        next = under_way.erase(next);
    }
}

/// Adds the acknowledgements that may share the present one's frame, up to `count` in all.
void session::take_merged(std::deque<meant_ack>& under_way, std::uint64_t count) {
    while (meant_.merge_group != 0 && meant_.count < count && !under_way.empty() &&
           under_way.front().merge_group == meant_.merge_group) {
        meant_.deliveries += under_way.front().deliveries;
        ++meant_.count;
        under_way.pop_front();
    }
}

void session::on_settle(std::uint16_t number, std::uint64_t tag, bool multiple, bool requeue) {
    auto& known = channels_[number].deliveries;
    const auto covered = [&](const unacked& each) {
        return each.tag == tag || (multiple && (tag == 0 || each.tag < tag));
    };
    meant_ack done;
    for (const auto& each : known) {
        if (!covered(each))
            continue;
        done.deliveries += each.number;
        ++done.count;
        if (each.taken_back)
            continue;
        auto& settled = home_.at(each.message);
        check(!settled.gone, "a delivery is acknowledged at most once");
        if (requeue)
            put_back(each);
        else
            settled.gone = true;
    }
    if (meant_.is_of_close) {
        check(requeue && (done.count != 0 || tag == 0), "a close only requeues what is unsettled");
        std::erase_if(known, covered);
        return;
    }
    check(done.count != 0, "an acknowledgement names an outstanding delivery (406)");
    take_merged(link_.acks_under_way[number], done.count);
    check(done.count == meant_.count && done.deliveries == meant_.deliveries,
          "an acknowledgement settles the deliveries that it is meant for");
    std::erase_if(known, covered);
}

} // namespace taskwire::simulation
