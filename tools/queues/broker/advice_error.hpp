#pragma once

#include <queues/broker/advice.hpp>

#include <stdexcept>
#include <utility>

namespace taskwire::tools {

/// Thrown when a command fails. The advice holds the message to print and the exit status.
class advice_error : public std::runtime_error {
  public:
    explicit advice_error(advice reason)
        : std::runtime_error(reason.problem), reason_(std::move(reason)) {}

    const advice& reason() const { return reason_; }

  private:
    advice reason_;
};

} // namespace taskwire::tools
