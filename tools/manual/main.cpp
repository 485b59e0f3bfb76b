// Writes all that comes from the tables of options, below the working folder as it lies in tools/.
#include "manual.hpp"

#include <bench/options.hpp>
#include <check/run.hpp>
#include <cli/help.hpp>
#include <cli/program.hpp>
#include <failed/options.hpp>
#include <producer/options.hpp>
#include <topology/options.hpp>
#include <worker/options.hpp>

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
        fmt::format("\n## {}\n\n| option | default | variable |\n|---|---|---|\n", table.name);
    for (const option* each : table.options())
        if (!each->value.usual.empty())
            result += fmt::format("| `{}` | `{}` | `{}` |\n", each->long_name(), each->value.usual,
                                  environment_name(*each));
    return result;
}

int save_all(const std::vector<std::string>& /*arguments*/) {
    const std::vector<program> all{{producer::manual_table()},
                                   {worker::manual_table(), failed::manual_table(),
                                    topology::manual_table(), checking::manual_table()},
                                   {bench::manual_table()}};
    std::vector<std::string> pages;
    for (const program& tool : all)
        for (const command_table& table : tool)
            pages.push_back(page_name(table));
    std::string defaults = fmt::format("# Defaults\n\n{}\n", origin);
    for (const program& tool : all) {
        const std::string& name = tool.front().name;
        save("share/bash-completion/completions/" + name, bash_completion(tool));
        save("share/zsh/site-functions/_" + name, zsh_completion(tool));
        save("share/fish/vendor_completions.d/" + name + ".fish", fish_completion(tool));
        for (const command_table& table : tool) {
            const std::string page = page_name(table);
            save("share/man/man1/" + page + ".1", man_page(table, pages));
            save(page.substr(page.rfind('-') + 1) + "/help.txt", render_help(table));
            defaults += defaults_of(table);
        }
    }
    save("docs/defaults.md", defaults);
    return 0;
}

} // namespace

} // namespace taskwire::tools::manual

int main(int argc, char** argv) {
    return taskwire::tools::run_program("taskwire-manual", argc, argv,
                                        taskwire::tools::manual::save_all);
}
