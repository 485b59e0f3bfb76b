// Runs the subcommand that the first argument names.
#include <common/cli/program.hpp>
#include <main/overview.hpp>
#include <main/subcommands.hpp>

int main(int argc, char** argv) {
    using namespace taskwire::tools;
    const auto arguments =
        std::span(argv, static_cast<std::size_t>(argc)).subspan(argc > 0 ? 1 : 0);
    const subcommand* const chosen = arguments.empty() ? nullptr : find_subcommand(arguments[0]);
    if (chosen == nullptr)
        return run_program("taskwire", arguments, overview::run);
    return run_program("taskwire " + std::string(chosen->name), arguments.subspan(1), chosen->run,
                       chosen->table());
}
