#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::detail::test_broker {

/// Timed-out waits and uses of missing features. The broker records them, because the code under
/// test can catch the exception that reports one.
class test_failures {
  public:
    void add_timeout(const std::string& text) { history_.push_back(text); }
    void add_missing_feature(const std::string& text) {
        history_.push_back(text);
        // Later reports can be consequences of the first.
        first_missing_feature_ = first_missing_feature_.value_or(text);
        unreported_ = unreported_.value_or(text);
    }

    /// The first missing feature since the last call.
    std::optional<std::string> take_unreported() { return std::exchange(unreported_, {}); }
    const std::optional<std::string>& first_missing_feature() const {
        return first_missing_feature_;
    }
    const std::vector<std::string>& history() const { return history_; }

    std::function<void(const std::string&)> on_missing_feature; ///< for the broker's destructor

  private:
    std::vector<std::string> history_;
    std::optional<std::string> first_missing_feature_;
    std::optional<std::string> unreported_;
};

} // namespace taskwire::detail::test_broker
