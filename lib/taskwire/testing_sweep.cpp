#include <taskwire/testing.hpp>

#include <algorithm>
#include <future>
#include <optional>
#include <ostream>

#include <taskwire/detail/test_broker/shared_server.hpp>

namespace taskwire::detail::test_broker {

/// Lets a sweep read what a broker has recorded.
struct broker_access {
    static auto inspect(const testing::broker& broker, auto function) {
        return broker.server_->inspect(function);
    }
};

} // namespace taskwire::detail::test_broker

namespace taskwire::testing {
namespace {

using detail::test_broker::broker_access;
using detail::test_broker::fault_kind;
using detail::test_broker::server;
using std::chrono::milliseconds;

/// Runs the scenario, and returns why it has failed, if it has.
std::optional<std::string> find_failure(const scenario& test, broker& fresh) {
    std::optional<std::string> reason;
    try {
        if (!test(fresh))
            reason = "the scenario returned false";
    } catch (...) {
        reason = detail::what_of(std::current_exception());
    }
    try {
        fresh.verify();
    } catch (const broker_error& failure) {
        reason = failure.what();
    }
    const auto missing_feature = broker_access::inspect(
        fresh, [](const server& state) { return state.failures.first_missing_feature(); });
    return missing_feature ? missing_feature : reason;
}

/// Like the overload above, but a second thread shuts the broker down after `timeout`.
std::optional<std::string> find_failure(const scenario& test, broker& fresh, milliseconds timeout) {
    std::promise<void> finished;
    auto has_timed_out = std::async(std::launch::async, [&, end = finished.get_future()] {
        // The limit keeps the deadline from overflowing.
        const auto status = end.wait_for(std::min<milliseconds>(timeout, std::chrono::years{1}));
        if (status == std::future_status::ready)
            return false;
        fresh.shut_down();
        return true;
    });
    auto reason = find_failure(test, fresh);
    finished.set_value();
    if (has_timed_out.get())
        return "the scenario did not end within " + std::to_string(timeout.count()) + " ms";
    return reason;
}

/// The points that the broker has passed, for a sweep with these options.
std::vector<std::string> points_of(const broker& used, const sweep_options& options) {
    std::set<fault_kind> faults;
    if (options.nacks)
        faults.insert(fault_kind::nack);
    if (options.restarts)
        faults.insert(fault_kind::restart);
    const auto further_points = broker_access::inspect(
        used, [&](const server& state) { return state.faults.passed_points(faults); });
    auto points = used.points();
    points.insert(points.end(), further_points.begin(), further_points.end());
    return points;
}

/// Runs the scenario with a fault at `point`, adds the outcome to `result`, and returns the points
/// that the run has passed.
std::vector<std::string> run_once(const scenario& test, const std::string& point,
                                  milliseconds timeout, sweep_result& result,
                                  const sweep_options& options = {}) {
    broker fresh;
    fresh.fail_at(point);
    const auto reason = find_failure(test, fresh, timeout);
    ++result.runs;
    if (reason)
        result.failures.push_back({point, *reason});
    const bool is_reached = broker_access::inspect(
        fresh, [](const server& state) { return state.faults.has_failed(); });
    if (!point.empty() && !is_reached)
        result.unreached.push_back(point);
    return points_of(fresh, options);
}

} // namespace

sweep_result sweep(const scenario& test, milliseconds run_timeout) {
    return sweep(sweep_options{}, test, run_timeout);
}

sweep_result sweep(const sweep_options& options, const scenario& test, milliseconds run_timeout) {
    sweep_result result;
    const auto points = run_once(test, {}, run_timeout, result, options);
    if (!result)
        return result;
    if (points.empty())
        result.failures.push_back({{}, "no client has connected to the scenario's broker"});
    for (const auto& point : points)
        run_once(test, point, run_timeout, result);
    return result;
}

sweep_result sweep(const scenario& test, std::string_view point, milliseconds run_timeout) {
    sweep_result result;
    run_once(test, std::string{point}, run_timeout, result);
    if (result && !result.unreached.empty())
        result.failures.push_back({std::string{point}, "the scenario did not reach this point"});
    return result;
}

std::ostream& operator<<(std::ostream& stream, const sweep_result& result) {
    stream << result.failures.size() << " of " << result.runs << " runs failed";
    if (!result.unreached.empty())
        stream << ", " << result.unreached.size() << " did not reach their point";
    for (const auto& [point, reason] : result.failures)
        stream << "\n  " << (point.empty() ? "without a fault" : point) << ": " << reason;
    return stream;
}

} // namespace taskwire::testing
