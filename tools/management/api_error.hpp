#pragma once

#include <broker/advice.hpp>

#include <stdexcept>
#include <utility>

namespace taskwire::tools::management {

/// A failed request to the management API. Its texts never contain the password. The exit code is
/// `unavailable` if a later request may succeed.
class api_error : public std::runtime_error {
  public:
    explicit api_error(advice reason)
        : std::runtime_error(reason.problem), reason_(std::move(reason)) {}

    const advice& reason() const { return reason_; }

  private:
    advice reason_;
};

} // namespace taskwire::tools::management
