// Writes all that comes from the tables of options, below the working folder as it lies in tools/.
#include "manual.hpp"

#include <common/cli/help.hpp>
#include <common/cli/program.hpp>
#include <main/overview.hpp>
#include <main/subcommands.hpp>

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <stdexcept>

namespace taskwire::tools::manual {

namespace {

void save(const std::filesystem::path& path, const std::string& text) {
    std::filesystem::create_directories(path.parent_path());
    if (!(std::ofstream(path) << text << std::flush))
        throw std::runtime_error("cannot write " + path.string());
}

std::string defaults_of(const command_table& table) {
    std::string result =
        fmt::format("\n## {}\n\n| option | default | variable |\n|---|---|---|\n", table.command());
    for (const option* each : table.options())
        if (!each->value.usual.empty())
            result += fmt::format("| `{}` | `{}` | `{}` |\n", each->long_name(), each->value.usual,
                                  environment_name(*each));
    return result;
}

void save_completions(const program& tool) {
    save("packaging/share/bash-completion/completions/" + tool.name, bash_completion(tool));
    save("packaging/share/zsh/site-functions/_" + tool.name, zsh_completion(tool));
    save("packaging/share/fish/vendor_completions.d/" + tool.name + ".fish", fish_completion(tool));
}

program program_of_link(const subcommand& linked) {
    program result{linked.link, linked.table(), {}};
    for (const subcommand& each : subcommands())
        if (linked.name == "worker" && each.follows_worker)
            result.subcommands.push_back(each.table());
    return result;
}

int save_all(const invocation& /*call*/) {
    program whole{"taskwire", overview::manual_table(), {}};
    for (const subcommand& each : subcommands()) {
        whole.subcommands.push_back(each.table());
        if (each.link != nullptr)
            save_completions(program_of_link(each));
    }
    save_completions(whole);
    save("packaging/share/man/man1/taskwire.1", man_page(whole.own, whole.subcommands));
    std::string defaults = fmt::format("# Defaults\n\n{}\n\n", origin);
    defaults += "Some defaults depend on other options, as `--help` explains. For example, the "
                "worker's `--prefetch` is 100 only without a command.\n";
    for (const command_table& table : whole.subcommands) {
        save("packaging/share/man/man1/" + page_name(table) + ".1",
             man_page(table, whole.subcommands));
        save("packaging/help/" + table.name + ".txt", render_help(table));
        defaults += defaults_of(table);
    }
    save("docs/defaults.md", defaults);
    return 0;
}

} // namespace

} // namespace taskwire::tools::manual

int main() {
    return taskwire::tools::run_program({"taskwire-manual", "taskwire-manual"}, {},
                                        taskwire::tools::manual::save_all);
}
