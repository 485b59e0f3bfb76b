#pragma once

#include <taskwire/client_options.hpp>

#include "history.hpp"
#include "plan.hpp"

namespace taskwire::test::lives {

struct broker_under_test {
    client_options options;
    detail::broker_version version{};
};

/// Throws if the broker cannot be reached.
broker_under_test find_broker(std::string_view url);

/// Carries out a plan on a queue of its own. It judges nothing, and errors go into the history.
history run_life(const plan& life, const broker_under_test& broker);

} // namespace taskwire::test::lives
