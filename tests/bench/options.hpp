#pragma once

#include <exception>

#include <taskwire/client_options.hpp>
#include <taskwire/publisher_options.hpp>

#include "workload.hpp"

namespace taskwire::bench {

/// The options of a workload's client. Its observer gets each begin and each end, and does nothing.
inline client_options options_of(const workload& task) {
    auto options = client_options::from_uri(task.uri());
    if (task.has_observer)
        options.observer = {
            .on_publish = [](observed_publish&) { return [](const publish_outcome&) {}; },
            .on_handler = [](const observed_handler&) { return [](const std::exception_ptr&) {}; }};
    return options;
}

inline spec::basic::publish method_of(const workload& task) {
    return {.routing_key = "q", .mandatory = !task.is_plain};
}

inline on_loss on_loss_of(const workload& task) {
    return task.is_plain ? on_loss::report : on_loss::automatic;
}

} // namespace taskwire::bench
