#pragma once

#include <worker/process_runner.hpp>
#include <worker/stdout_runner.hpp>

#include <utility>
#include <variant>

namespace taskwire::tools::worker {

template <runner... Runners>
using one_runner_of = std::variant<Runners...>;

using any_runner = one_runner_of<process_runner, stdout_runner>;

inline any_runner make_runner(runner_context context) {
    if (context.options.command.empty())
        return any_runner(std::in_place_type<stdout_runner>, std::move(context));
    return any_runner(std::in_place_type<process_runner>, std::move(context));
}

} // namespace taskwire::tools::worker
