#pragma once

#include <queues/broker/advice.hpp>

#include <stdexcept>
#include <utility>

namespace taskwire::tools {

/// Ends a step of a command. Whoever catches it reports the advice, which has the exit status.
class advice_error : public std::runtime_error {
  public:
    explicit advice_error(advice reason)
        : std::runtime_error(reason.problem), reason_(std::move(reason)) {}

    const advice& reason() const { return reason_; }

  private:
    advice reason_;
};

} // namespace taskwire::tools
