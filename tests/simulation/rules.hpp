#pragma once

#include <simulation/world.hpp>

namespace taskwire::simulation {

/// The rules that few seeds can judge, so that their coverage is counted. rules.cpp has their
/// texts, in this order.
enum class rule {
    bindings_first,
    silence_is_contained,
    consumers_reported,
    order_is_kept,
    attempts_are_kept,
    ack_delay_is_bounded,
    bad_message_fails_alone,
};

/// Records which rules one seed has judged.
class rule_coverage {
  public:
    /// *Errors*: throws `failure` unless `is_kept`.
    void check(rule judged_rule, bool is_kept);
    coverage result() const;

  private:
    rule_set judged_;
};

} // namespace taskwire::simulation
