#pragma once

#include <commands/worker/runners/process_runner.hpp>
#include <commands/worker/runners/stay_open_runner.hpp>
#include <commands/worker/runners/stdout_runner.hpp>

#include <utility>
#include <variant>

namespace taskwire::tools::worker {

template <runner... Runners>
using one_runner_of = std::variant<Runners...>;

using any_runner = one_runner_of<process_runner, stay_open_runner, stdout_runner>;

inline any_runner make_runner(runner_context context) {
    if (context.options.runner() == runner_kind::print)
        return any_runner(std::in_place_type<stdout_runner>, std::move(context));
    if (context.options.runner() == runner_kind::stay_open)
        return any_runner(std::in_place_type<stay_open_runner>, std::move(context));
    return any_runner(std::in_place_type<process_runner>, std::move(context));
}

/// True while a long-lived handler cannot start.
inline bool is_failing_to_start(const any_runner& runner) {
    const auto* handlers = std::get_if<stay_open_runner>(&runner);
    return handlers != nullptr && handlers->is_failing_to_start();
}

inline std::string_view recent_stderr(const any_runner& runner, std::size_t slot) {
    return std::visit([slot](const auto& each) { return each.recent_stderr(slot); }, runner);
}

/// If the runner keeps processes between its runs, calls `operation` on it and returns true.
template <class Function>
bool if_long_lived(any_runner& runner, Function operation) {
    auto* const handlers = std::get_if<stay_open_runner>(&runner);
    if (handlers != nullptr)
        operation(*handlers);
    return handlers != nullptr;
}

} // namespace taskwire::tools::worker
