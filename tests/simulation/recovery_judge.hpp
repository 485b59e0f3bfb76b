#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include <simulation/link.hpp>
#include <simulation/rules.hpp>
#include <taskwire/detail/recovery/restoration_actions.hpp>

namespace taskwire::simulation {

/// Judges the recoveries of one client by the manual's promises. It sees the application's calls,
/// the broker's answers and the reports, but nothing inside of the restoration.
class recovery_judge {
  public:
    using member_id = detail::member_id;

    recovery_judge(const scenario& options, rule_coverage& rules)
        : options_(options), rules_(rules) {}

    // the application
    void on_bound(const std::string& exchange);
    void on_consumer_added(member_id id) { consumers_.insert(id); }
    void on_consumer_closed(member_id id);

    // the connection
    void on_opened(const link& wire, time_point now);
    void on_step_answer(const proto::encoded_method& method, const taskwire::failure& fault);
    void on_step_failed() { connection_.has_failed_step = true; }
    /// The broker has refused a request for another reason than silence.
    void on_refusal() { connection_.has_refusal = true; }
    void on_publisher_started();
    /// A consumer has started or failed. A fatal failure has ended the connection.
    void on_consumer_outcome(member_id id, bool is_fatal);
    void on_report(const any_client_event& event);
    void on_ready(time_point now);
    void on_lost(time_point now);
    /// Call it when all faults are over.
    void judge_end() const;

  private:
    struct connection {
        const link* wire = nullptr;
        time_point opened_at;
        bool is_ready = false;
        bool has_refusal = false;
        bool has_failed_step = false;
        bool awaits_completion = false;
        std::set<std::string> unbound; ///< exchanges whose binding it has not restored
        std::set<member_id> awaited;   ///< consumers from before it, without an outcome so far
        std::set<member_id> concluded;
        std::size_t restored_count = 0; ///< outcomes of `awaited`
        std::size_t reported_count = 0;
        std::size_t step_count = 0;
    };

    void judge_delay(time_point now);
    void judge_reported();

    const scenario& options_;
    rule_coverage& rules_;
    std::set<std::string> bindings_; ///< by exchange
    std::set<member_id> consumers_;
    std::size_t fatal_count_ = 0; ///< of consumers that the next `recovered` has to report
    connection connection_;
};

} // namespace taskwire::simulation
