// Chooses the subcommand, by the program's name or by its first argument.
#include <commands/check/run.hpp>
#include <common/cli/program.hpp>
#include <main/overview.hpp>
#include <main/subcommands.hpp>

#include <sys/auxv.h>

#include <filesystem>

namespace taskwire::tools {
namespace {

constexpr int link_count_max = 40; // Linux's limit for a chain of symbolic links

/// Finds the subcommand that the program's file name selects. The name may have a suffix, as in
/// taskwire-worker.old.
const subcommand* subcommand_named_by(const std::filesystem::path& program) {
    for (const subcommand& each : subcommands())
        if (each.link != nullptr && program.filename().string().starts_with(each.link))
            return &each;
    return nullptr;
}

/// Like subcommand_named_by(), but also follows symbolic links, because users may start the program
/// through a link of their own to taskwire-worker.
const subcommand* subcommand_of_program(const char* name) {
    if (const subcommand* const found = subcommand_named_by(name))
        return found;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel passes the path's address as a number
    const auto* const executed = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
    std::filesystem::path path = executed != nullptr ? executed : name;
    std::error_code no_link;
    for (int count = 0; count < link_count_max && !no_link; ++count) {
        if (const subcommand* const found = subcommand_named_by(path))
            return found;
        path = path.parent_path() / std::filesystem::read_symlink(path, no_link);
    }
    return nullptr;
}

/// Returns the subcommand that follows `worker`, or null. For example, `worker failed` runs the
/// subcommand `failed`; to consume from a queue named `failed`, put `--` before the name.
const subcommand* subcommand_of_worker(std::span<char*> arguments) {
    const subcommand* const found = arguments.empty() ? nullptr : find_subcommand(arguments[0]);
    if (found == nullptr || !found->follows_worker)
        return nullptr;
    const bool is_queue =
        found->name == "check" && !checking::is_meant({arguments.begin(), arguments.end()});
    return is_queue ? nullptr : found;
}

int dispatch(const char* name, std::span<char*> arguments) {
    const subcommand* chosen = subcommand_of_program(name);
    invocation call{"taskwire", chosen != nullptr ? chosen->link : "taskwire"};
    const auto take_word = [&](const subcommand* next) {
        if (next == nullptr)
            return;
        chosen = next;
        call.command.append(" ").append(next->name);
        arguments = arguments.subspan(1);
    };
    if (chosen == nullptr && !arguments.empty())
        take_word(find_subcommand(arguments[0]));
    if (chosen == nullptr)
        return run_program(call, arguments, overview::run);
    if (chosen->link != nullptr)
        call.tool = chosen->link;
    if (chosen->name == "worker")
        take_word(subcommand_of_worker(arguments));
    return run_program(call, arguments, chosen->run);
}

} // namespace
} // namespace taskwire::tools

int main(int argc, char** argv) {
    const std::span all(argv, static_cast<std::size_t>(argc));
    return all.empty() ? taskwire::tools::dispatch("taskwire", {})
                       : taskwire::tools::dispatch(all.front(), all.subspan(1));
}
