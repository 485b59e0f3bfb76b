#include <check/run.hpp>
#include <cli/program.hpp>
#include <failed/run.hpp>
#include <topology/run.hpp>
#include <worker/run.hpp>

namespace {

/// `failed` or `topology` as the first word is a subcommand; a queue of that name needs `--` before
/// it.
int run(const std::vector<std::string>& arguments) {
    using namespace taskwire::tools;
    if (!arguments.empty() && arguments.front() == "failed")
        return failed::run({arguments.begin() + 1, arguments.end()});
    if (!arguments.empty() && arguments.front() == "topology")
        return topology::run({arguments.begin() + 1, arguments.end()});
    if (checking::is_meant(arguments))
        return checking::run({arguments.begin() + 1, arguments.end()});
    return worker::run(arguments);
}

} // namespace

int main(int argc, char** argv) {
    return taskwire::tools::run_program(taskwire::tools::worker::tool, argc, argv, run);
}
