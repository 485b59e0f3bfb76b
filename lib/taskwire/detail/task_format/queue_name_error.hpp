#pragma once

#include <stdexcept>

namespace taskwire::detail::task_format {

/// A queue's name is too long for AMQP. The tools report it as a usage error.
class queue_name_error : public std::runtime_error {
  public:
    using std::runtime_error::runtime_error;
};

} // namespace taskwire::detail::task_format
