#include <worker/crew.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

void crew::obey(const scheduling::order::settle& what) {
    taken_task& task = hand_.at(what.delivery);
    consumer from = std::exchange(task.from, {});
    const delivery_id which = *task.message;
    const bool is_ack = what.by == scheduling::order::settle::how::ack;
    if (is_ack && desk_.options().prefetch_count > 1)
        return acks_.push_back({what, std::move(from), which});
    const auto done = [this, what](settle_result how) { on_settled(what, how); };
    if (is_ack)
        from.ack(which, done);
    else
        from.nack(which, true, done);
    prove(what, from);
}

void crew::obey(const scheduling::order::settle_row& what) {
    const scheduling::delivery_number last = what.first + what.count - 1;
    const bool is_last_enough = hand_.is_first(what.first, hand_.at(last).message->channel());
    for (scheduling::delivery_number each = what.first; each <= last; ++each) {
        if (each == last || !is_last_enough)
            obey(scheduling::order::settle{each});
        hand_.forget(each);
    }
}

void crew::on_settled(const scheduling::order::settle& what, settle_result how) {
    if (what.is_answered)
        tell(&scheduling::desk::settled, what.delivery, how == settle_result::sent,
             how != settle_result::stale);
}

/// The request changes nothing; its answer comes later than the acknowledgement.
void crew::prove(const scheduling::order::settle& what, const consumer& from) {
    if (!what.is_proven)
        return;
    from.request(spec::basic::qos{.prefetch_count = 1},
                 [this, from, number = what.delivery](const auto& fault, const auto&) {
                     tell(&scheduling::desk::proven, number, !fault);
                 });
}

/// One acknowledgement does for all deliveries of a channel before which none is unsettled. Tasks
/// that go back at the end wait for each other: a channel that closes may cost all but its first 32
/// acknowledgements. Source: RabbitMQ, rabbit_fifo_client.erl, settle/3.
void crew::send_acks() {
    const auto is_urgent = [](const due_ack& each) { return each.what.is_answered; };
    const bool are_returning = !desk_.takes_tasks() && !copies_.empty();
    if (are_returning && std::ranges::none_of(acks_, is_urgent))
        return;
    std::vector<due_ack> left = std::exchange(acks_, {});
    std::ranges::sort(left, {}, [](const due_ack& each) { return each.what.delivery; });
    while (!left.empty()) {
        const due_ack last = left.back();
        const bool is_one_enough = hand_.is_first(last.what.delivery, last.which.channel);
        std::vector<scheduling::order::settle> sent;
        const auto others = std::remove_if(is_one_enough ? left.begin() : left.end() - 1,
                                           left.end(), [&](const due_ack& each) {
                                               if (each.which.channel == last.which.channel)
                                                   sent.push_back(each.what);
                                               return each.which.channel == last.which.channel;
                                           });
        left.erase(others, left.end());
        const auto done = [this, sent](settle_result how) {
            for (const auto& each : sent)
                on_settled(each, how);
        };
        if (is_one_enough)
            last.from.ack_up_to(last.which, done);
        else
            last.from.ack(last.which, done);
        for (const auto& each : sent)
            prove(each, last.from);
    }
}

} // namespace taskwire::tools::worker
