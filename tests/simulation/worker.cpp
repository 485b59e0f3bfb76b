#include <simulation/worker.hpp>

#include <algorithm>

#include <simulation/client.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;
namespace b = spec::basic;

worker::worker(client& owner, const scenario& options, dice& roll, task_book& book,
               std::string_view queue)
    : owner_(&owner), options_(&options), roll_(&roll), book_(&book), queue_(queue) {
    if (options.consumer_life_max != duration{0})
        close_at_ = beginning;
}

time_point worker::due() const {
    auto next = std::min(close_at_, channel_.number == 0 ? open_at_ : settle_at_);
    for (const auto& each : jobs_)
        if (!each.worked)
            next = std::min(next, each.ready_at);
    return next;
}

void worker::step(time_point now) {
    if (close_at_ <= now)
        close(now);
    if (channel_.number == 0 && open_at_ <= now)
        open();
    bool worked = settle_at_ <= now;
    for (auto& each : jobs_)
        if (!each.worked && each.ready_at <= now) {
            work(each);
            worked = true;
        }
    if (worked)
        settle_worked(now);
    std::erase_if(jobs_,
                  [&](const job& each) { return each.settled || (each.worked && !owns(each)); });
}

/// The broker has cancelled: the machine hands back the unsettled deliveries, so they are no longer
/// ours.
void worker::on_revoked(time_point now) {
    for (auto& each : jobs_)
        if (owns(each) && !each.settled && each.tag >= first_tag_) {
            each.revoked = true;
            last_revoked_ = each.tag;
            owner_->wire().acks_under_way[channel_.number].push_back({each.number, 1});
        }
    on_cancelled(now);
}

void worker::on_delivery(const proto::event::delivery& delivery, time_point now) {
    const auto& message = *delivery.message;
    const auto task = task_of(message.properties.message_id.value_or(""));
    check(task != 0 && task < book_->tasks.size(), "a delivery carries its task's id");
    auto& known = book_->tasks[task];
    check(is_body_of(message.body, task, known.body_size), "a delivered body is intact");
    check(delivery.method.consumer_tag == tag_, "a delivery is for the present consumer");
    check(delivery.method.delivery_tag == ++last_tag_, "delivery tags ascend by one");
    if (!delivery.method.redelivered)
        ++known.delivered_afresh;
    check(known.delivered_afresh <= known.published,
          "a task that comes again was published again, or is flagged as redelivered");
    jobs_.push_back({.channel = delivery.channel,
                     .tag = delivery.method.delivery_tag,
                     .number = message.properties.timestamp.value_or(0),
                     .consumer = first_tag_,
                     .task = task,
                     .ready_at = now + roll_->between(duration{0}, options_->work_max)});
}

void worker::work(job& each) {
    each.worked = true;
    auto& known = book_->tasks[each.task];
    if (known.worked++ == 0)
        ++book_->worked;
    if (!owns(each))
        acknowledge_stale(each);
    else if (roll_->chance(options_->wrong_ack))
        provoke(each.tag);
}

/// On purpose: the delivery's channel or consumer has ended, so it is not ours to settle.
void worker::acknowledge_stale(const job& each) {
    if (!roll_->chance(options_->stale_ack))
        return;
    auto& machine = owner_->machine();
    const auto queued = machine.queued_bytes();
    const auto fault = roll_->chance(50)
                           ? machine.send(each.channel, b::ack{.delivery_tag = each.tag})
                           : machine.send(each.channel, b::nack{.delivery_tag = each.tag});
    check(fault == errc::stale_delivery && machine.queued_bytes() == queued,
          "a stale acknowledgement is told and never reaches the wire");
}

/// On purpose: a tag that was never delivered, or was settled before.
void worker::provoke(std::uint64_t tag) {
    auto& machine = owner_->machine();
    if (!machine.is_open(channel_))
        return;
    const bool settled_before = std::none_of(jobs_.begin(), jobs_.end(), [&](const job& each) {
        return owns(each) && !each.settled && each.tag == tag - 1;
    });
    const auto wrong = settled_before && roll_->chance(50) ? tag - 1 : last_tag_ + 1;
    if (wrong == 0)
        return;
    // With `multiple`, a settled tag is not wrong while an earlier one is unsettled.
    const bool covers_earlier =
        wrong <= last_tag_ && std::any_of(jobs_.begin(), jobs_.end(), [&](const job& each) {
            return owns(each) && !each.settled && each.tag < wrong;
        });
    const b::ack ack{.delivery_tag = wrong, .multiple = !covers_earlier};
    const auto queued = machine.queued_bytes();
    const auto fault = roll_->chance(50) ? machine.send(channel_, b::reject{.delivery_tag = wrong})
                                         : machine.send(channel_, ack);
    const auto expected = wrong > last_revoked_ ? errc::unknown_delivery_tag : errc::stale_delivery;
    check(fault == expected && machine.queued_bytes() == queued,
          "a wrong acknowledgement is told and never reaches the wire");
}

void worker::settle_worked(time_point now) {
    settle_at_ = never;
    if (channel_.number == 0)
        return;
    if (roll_->chance(options_->ack_multiple)) {
        settle_front();
    } else {
        for (auto& each : jobs_)
            if (each.worked && !each.settled && owns(each))
                settle_one(each, now);
    }
    if (std::any_of(jobs_.begin(), jobs_.end(),
                    [&](const job& each) { return each.worked && !each.settled && owns(each); }))
        settle_at_ = now + 50ms;
    if (state_ == state::consuming && roll_->chance(2)) {
        if (owner_->machine().is_open(channel_))
            owner_->wire().acks_under_way[channel_.number].push_back({});
        owner_->request(channel_, b::cancel{.consumer_tag = tag_}, purpose::worker_cancel, id_,
                        now);
    }
}

void worker::settle_one(job& each, time_point now) {
    each.settled = true;
    const bool requeue = roll_->chance(options_->hand_back);
    const auto deadline = now + options_->ack_delay.value_or(proto::ack_pace::delay);
    if (!requeue && options_->ack_delay != 0ms)
        note_settlement(
            owner_->machine().ack_delayed(channel_, each.tag, options_->ack_delay, now),
            {.deliveries = each.number, .count = 1, .deadline = deadline, .tag = each.tag});
    else if (!requeue && options_->merges_acks)
        note_settlement(owner_->machine().ack_merged(channel_, each.tag),
                        {each.number, 1, each.consumer});
    else if (!requeue)
        send(b::ack{.delivery_tag = each.tag}, each.number, 1);
    else if (roll_->chance(50))
        send(b::nack{.delivery_tag = each.tag}, each.number, 1);
    else
        send(b::reject{.delivery_tag = each.tag}, each.number, 1);
}

/// Acknowledges in one go the oldest deliveries, up to the first that is still being worked on.
void worker::settle_front() {
    std::uint64_t last = 0;
    std::uint64_t count = 0;
    std::uint64_t sum = 0;
    bool all = true;
    for (auto& each : jobs_) {
        if (!owns(each) || each.settled)
            continue;
        all = all && each.worked;
        if (!all)
            break;
        each.settled = true;
        last = each.tag;
        sum += each.number;
        ++count;
    }
    if (count == 0)
        return;
    if (all && roll_->chance(30))
        last = 0; // all that was delivered
    if (roll_->chance(options_->hand_back))
        send(b::nack{.delivery_tag = last, .multiple = true}, sum, count);
    else
        send(b::ack{.delivery_tag = last, .multiple = true}, sum, count);
}

template <class Method>
void worker::send(const Method& method, std::uint64_t deliveries, std::uint64_t count) {
    note_settlement(owner_->machine().send(channel_, method), {deliveries, count});
}

void worker::note_settlement(std::error_code fault, const meant_ack& meant) {
    if (owner_->machine().is_open(channel_)) {
        check(!fault, "an outstanding delivery can be settled");
        owner_->wire().acks_under_way[channel_.number].push_back(meant);
    } else {
        check(fault == errc::stale_delivery, "a channel on its way out settles nothing");
    }
}

void worker::judge(rule_coverage& rules, time_point now) const {
    if (channel_.number == 0 || !owner_->machine().is_open(channel_))
        return;
    const auto outstanding = std::count_if(
        jobs_.begin(), jobs_.end(), [&](const job& each) { return owns(each) && !each.settled; });
    check(owner_->machine().unacknowledged_count(channel_) == static_cast<std::size_t>(outstanding),
          "the ledger knows what is unacknowledged");
    judge_ack_delay(rules, now);
}

/// Once the broker has handled all output, the acknowledgements that it lacks are being delayed.
void worker::judge_ack_delay(rule_coverage& rules, time_point now) const {
    link& wire = owner_->wire();
    const auto& missing = wire.acks_under_way[channel_.number];
    const bool is_broker_up_to_date = owner_->machine().queued_bytes() == 0 &&
                                      wire.to_broker.is_caught_up() && !wire.has_met_alarm;
    if (!is_broker_up_to_date || missing.empty() ||
        !std::ranges::all_of(missing, &meant_ack::is_delayed))
        return;
    rules.check(rule::ack_delay_is_bounded,
                now <= missing.front().deadline &&
                    (options_->prefetch == 0 || missing.size() < options_->prefetch));
}

} // namespace taskwire::simulation
