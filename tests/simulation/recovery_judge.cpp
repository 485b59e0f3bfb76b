#include <simulation/recovery_judge.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace taskwire::simulation {
namespace {

std::size_t count_consumers(const std::vector<client_event::recovered::failure>& failures) {
    return static_cast<std::size_t>(std::ranges::count_if(
        failures, [](const auto& each) { return each.what.starts_with("basic.consume "); }));
}

} // namespace

void recovery_judge::on_bound(const std::string& exchange) {
    bindings_.insert(exchange);
}

void recovery_judge::on_consumer_closed(member_id id) {
    consumers_.erase(id);
    connection_.awaited.erase(id);
}

void recovery_judge::on_opened(const link& wire, time_point now) {
    connection_ = {};
    connection_.wire = &wire;
    connection_.opened_at = now;
    connection_.unbound = bindings_;
    connection_.awaited = consumers_;
}

void recovery_judge::on_step_answer(const proto::encoded_method& method,
                                    const taskwire::failure& fault) {
    ++connection_.step_count;
    if (fault.is_cause) // the server-named queue may be set aside, with its binding
        bindings_.erase("extra");
    if (fault.is_cause || method.id != spec::queue::bind::id) {
        connection_.has_failed_step |= fault && fault.code != errc::request_timed_out;
        return;
    }
    connection_.unbound.erase(
        std::string{proto::decoded<spec::queue::bind>(method.arguments).exchange});
}

/// A binding counts when the broker has answered it, or has refused what it needs.
void recovery_judge::on_publisher_started() {
    if (!connection_.is_ready && !connection_.has_failed_step && !connection_.wire->faulty)
        rules_.check(rule::bindings_first, connection_.unbound.empty());
}

void recovery_judge::on_consumer_outcome(member_id id, bool is_fatal) {
    if (is_fatal) {
        ++fatal_count_;
        return;
    }
    connection_.concluded.insert(id);
    connection_.restored_count += connection_.awaited.erase(id);
}

void recovery_judge::on_report(const any_client_event& event) {
    if (const auto* recovered = std::get_if<client_event::recovered>(&event)) {
        check(!connection_.is_ready, "a connection is recovered once");
        check(count_consumers(recovered->failures) >= fatal_count_,
              "a consumer that has ended a connection is reported");
        connection_.reported_count = recovered->consumers + count_consumers(recovered->failures) -
                                     std::exchange(fatal_count_, 0);
        connection_.awaits_completion = !recovered->refused_for_now.empty();
        if (!connection_.awaits_completion)
            judge_reported();
    } else if (const auto* completed = std::get_if<client_event::completed>(&event)) {
        if (!std::exchange(connection_.awaits_completion, false))
            return; // the first connection has no `recovered`
        connection_.reported_count += completed->consumers + count_consumers(completed->failures);
        judge_reported();
    }
}

/// A consumer that is opened during the recovery may be reported, too.
void recovery_judge::judge_reported() {
    check(connection_.awaited.empty(), "a recovery forgets no consumer");
    if (!connection_.concluded.empty())
        rules_.check(rule::consumers_reported,
                     connection_.reported_count >= connection_.restored_count &&
                         connection_.reported_count <= connection_.concluded.size());
}

void recovery_judge::on_ready(time_point now) {
    if (connection_.is_ready)
        return;
    judge_delay(now);
    connection_.is_ready = true;
}

void recovery_judge::on_lost(time_point now) {
    if (!connection_.is_ready)
        judge_delay(now);
    connection_ = {};
}

/// Checks how long the recovery took. An unanswered declaration may cost 2 s, and all unanswered
/// consumers together another 2 s, plus 0.2 s each in case they start one by one. The rest of the
/// allowance is for round trips.
void recovery_judge::judge_delay(time_point now) {
    using namespace std::chrono_literals;
    const link& wire = *connection_.wire;
    const duration round_trip = 2 * (options_.latency + options_.jitter + 3ms);
    const bool times_out_first = options_.connection.request_timeout <= 2s + 2 * round_trip;
    // Behind large messages in a full socket, a request takes many round trips.
    const bool is_congested = wire.to_broker.was_full() || wire.to_client.was_full();
    if (!wire.has_met_silence || is_congested || wire.faulty || wire.has_met_alarm ||
        connection_.has_refusal || times_out_first)
        return;
    const auto round_trip_count =
        static_cast<duration::rep>(connection_.step_count + 3 * consumers_.size() + 12);
    const duration delay_max = 4s + options_.silent_consumer_count * 200ms;
    rules_.check(rule::silence_is_contained,
                 now - connection_.opened_at <= delay_max + round_trip_count * round_trip);
}

void recovery_judge::judge_end() const {
    check(!connection_.awaits_completion, "`completed` follows what was refused for now");
    check(connection_.awaited.empty(), "every recovery ends");
}

} // namespace taskwire::simulation
