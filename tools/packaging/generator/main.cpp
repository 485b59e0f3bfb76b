// Generates the completions, manual pages, help texts and docs/defaults.md from the option tables.
// The files are written below the working directory, in the same layout as in tools/.
#include "manual.hpp"

#include <common/cli/help.hpp>
#include <common/cli/program.hpp>
#include <main/overview.hpp>
#include <main/subcommands.hpp>

#include <filesystem>
#include <format>
#include <fstream>
#include <map>
#include <stdexcept>

namespace taskwire::tools::manual {

namespace {

void save(const std::filesystem::path& path, const std::string& text) {
    std::filesystem::create_directories(path.parent_path());
    if (!(std::ofstream(path) << text << std::flush))
        throw std::runtime_error("cannot write " + path.string());
}

std::vector<std::string> default_rows(const command_table& table) {
    std::vector<std::string> rows;
    for (const option* each : table.options())
        if (!each->value.usual.empty())
            rows.push_back(std::format("| `{}` | `{}` | `{}` |\n", each->long_name(),
                                       each->value.usual, environment_name(*each)));
    return rows;
}

/// A default that more than half of the subcommands share is listed once.
std::string defaults_page(const std::vector<command_table>& tables) {
    std::map<std::string, std::size_t> uses; // by row
    for (const command_table& table : tables)
        for (const std::string& row : default_rows(table))
            ++uses[row];
    const auto is_shared = [&](const std::string& row) { return uses[row] > tables.size() / 2; };
    const auto heading = [](const std::string& title) {
        return std::format("\n## {}\n\n| option | default | variable |\n|---|---|---|\n", title);
    };
    std::string page = std::format("# Defaults\n\n{}\n\n", origin);
    page += "Some defaults depend on other options, as `--help` explains. For example, the "
            "worker's `--prefetch` is 100 only with `--to-stdout`.\n";
    page += heading("Options of most subcommands");
    for (const auto& [row, count] : uses)
        page += is_shared(row) ? row : "";
    for (const command_table& table : tables) {
        std::string rows;
        for (const std::string& row : default_rows(table))
            rows += is_shared(row) ? "" : row;
        page += rows.empty() ? "" : heading(table.command()) + rows;
    }
    return page;
}

int save_all(const invocation& /*call*/) {
    program whole{overview::manual_table(), {}};
    for (const subcommand& each : subcommands())
        whole.subcommands.push_back(each.table());
    save("packaging/share/bash-completion/completions/taskwire", bash_completion(whole));
    save("packaging/share/zsh/site-functions/_taskwire", zsh_completion(whole));
    save("packaging/share/fish/vendor_completions.d/taskwire.fish", fish_completion(whole));
    save("packaging/share/man/man1/taskwire.1", man_page(whole.own, whole.subcommands));
    for (const command_table& table : whole.subcommands) {
        save("packaging/share/man/man1/" + page_name(table) + ".1",
             man_page(table, whole.subcommands));
        save("packaging/help/" + table.name + ".txt", render_help(table));
    }
    save("docs/defaults.md", defaults_page(whole.subcommands));
    return 0;
}

} // namespace

} // namespace taskwire::tools::manual

int main() {
    return taskwire::tools::run_program("taskwire-manual", {}, taskwire::tools::manual::save_all);
}
