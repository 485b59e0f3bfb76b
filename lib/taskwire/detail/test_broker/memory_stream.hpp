#pragma once

#include <functional>
#include <memory>

#include <taskwire/connect_options.hpp>

namespace taskwire::detail::test_broker {

class shared_server;

/// A `connect_options::dial` that connects to this server through a stream in memory.
std::function<void(const dial_attempt&)> dial_in_memory(std::shared_ptr<shared_server> broker);

} // namespace taskwire::detail::test_broker
