// The part of the simulated client that executes the actions of its restoration.
#include <simulation/client.hpp>

#include <algorithm>

#include <support/print.hpp>

namespace taskwire::simulation {

void client::execute_actions(time_point now) {
    while (const auto action = restoration_.poll()) {
        log_.add(action->index());
        std::visit([&](const auto& each) { execute(each, now); }, *action);
    }
}

void client::execute(const restoring::connect& /*action*/, time_point now) {
    if (log_.printing())
        log_.print(now, name_, "connect to endpoint " + std::to_string(restoration_.endpoint()));
    judge_patience(now);
    attempt_ = net_.connect(restoration_.endpoint(), now);
}

/// Pauses are random, so a few may be short, but not many in a row.
void client::judge_patience(time_point now) {
    const auto rounds = restoration_.recovery().failed_rounds();
    if (rounds == 0)
        failing_since_ = now;
    constexpr std::uint32_t rounds_min = 40; // after that many the pauses are at their longest
    if (rounds > rounds_min)
        check(now - failing_since_ >= rounds * options_.recovery.pause_max / 16,
              "a broker that is away is not called incessantly");
}

void client::execute(const restoring::disconnect& /*action*/, time_point now) {
    machine_->close(now);
}

void client::execute(const restoring::close_channel& action, time_point now) {
    machine_->close_channel(action.channel, now);
}

void client::execute(const restoring::open_step_channel& /*action*/, time_point now) {
    open_channel(purpose::step_open, 0, now);
}

void client::execute(const restoring::send_step& action, time_point now) {
    const auto& method = action.method;
    check(fatal_.empty() ||
              std::ranges::count(fatal_, test::text_of_method(method.id, method.arguments)) == 0,
          "what has ended a connection is not sent again");
    const bool is_sent =
        action.is_no_wait &&
        machine_->declare_no_wait(action.channel,
                                  proto::decoded<spec::queue::declare>(method.arguments));
    const auto request = is_sent ? proto::encode_method(spec::basic::qos{}) : method;
    ask({machine_->request(action.channel, request, now), purpose::step, 0, method});
}

void client::execute(const restoring::open_probe& action, time_point now) {
    open_channel(purpose::probe, action.number, now);
}

void client::execute(const restoring::open_publisher& action, time_point now) {
    open_channel(purpose::producer_open, action.id, now);
}

void client::execute(const restoring::start_publisher& action, time_point now) {
    referee_.on_publisher_started();
    producer_->start(action.channel, now);
}

void client::execute(const restoring::open_consumer& action, time_point now) {
    open_channel(purpose::worker_open, action.id, now);
}

void client::execute(const restoring::start_consumer& action, time_point now) {
    worker* const consumer = find_worker(action.id);
    check(consumer != nullptr, "a consumer that has ended is not started");
    if (action.awaits_queue)
        request(action.channel,
                spec::queue::declare{.queue = consumer->queue(), .passive = true, .durable = false},
                purpose::queue_check, 0, now);
    consumer->start(action.channel, now);
}

void client::execute(const restoring::confirm_consumer& action, time_point /*now*/) {
    referee_.on_consumer_outcome(action.id, false);
}

void client::execute(const restoring::refuse_consumer& action, time_point now) {
    find_worker(action.id)->on_refused(now);
}

void client::execute(const restoring::end_member& action, time_point now) {
    if (log_.printing())
        log_.print(now, name_, "end of member " + std::to_string(action.id));
    worker* const consumer = find_worker(action.id);
    if (consumer == nullptr)
        return producer_->on_ended(now);
    referee_.on_consumer_outcome(action.id, action.fault.is_cause);
    consumer->on_ended(action.fault, now);
}

void client::execute(const restoring::report& action, time_point now) {
    if (log_.printing())
        log_.print(now, name_, "report " + std::to_string(action.event.index()));
    if (const auto* waiting = std::get_if<client_event::waiting>(&action.event))
        check(waiting->pause <= options_.recovery.pause_max,
              "a pause is no longer than the longest");
    referee_.on_report(action.event);
}

void client::execute(const restoring::ready& /*action*/, time_point now) {
    const auto& topology = restoration_.topology();
    check(topology.is_complete() || restoration_.deadline() != never, "what is put off is retried");
    all_restored_ = all_restored_ && topology.replay().failures.empty();
    referee_.on_ready(now);
}

void client::execute(const restoring::give_up& action, time_point /*now*/) {
    check(!action.reason.code, "recovery gives up only when it is asked to");
}

void client::execute(const restoring::rename_queue& /*action*/, time_point /*now*/) {
    check(false, "only consumers of server-named queues are renamed");
}

void client::execute(const restoring::renew_queue& /*action*/, time_point /*now*/) {
    check(false, "no consumer heals its queue");
}

void client::execute(const restoring::warn_of_unguarded& /*action*/, time_point /*now*/) {
    check(false, "only auto-delete exchanges have guards");
}

} // namespace taskwire::simulation
