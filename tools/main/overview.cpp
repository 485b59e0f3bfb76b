#include <main/overview.hpp>

#include <common/cli/command_line.hpp>
#include <common/cli/help.hpp>
#include <common/cli/nearest_name.hpp>
#include <common/encoding/text.hpp>
#include <main/subcommands.hpp>

#include <algorithm>
#include <cstdio>
#include <format>

namespace taskwire::tools::overview {

namespace {

std::string render_overview() {
    const command_help help = manual_table().help;
    std::vector<help_row> rows;
    for (const subcommand& each : subcommands())
        rows.push_back({each.name, each.table().help.summary});
    return std::format("taskwire: {}\n\nUsage: taskwire {}\n{}\nRun 'taskwire SUBCOMMAND -h' for a "
                       "summary, or --help for all options.\n"
                       "'taskwire --version' prints the version.\n",
                       help.summary, help.usage.front(), render_rows("Subcommands", rows));
}

/// The error quotes `word` only if it looks like a subcommand, because other text may be a URL with
/// a password.
[[noreturn]] void refuse_subcommand(const std::string& word) {
    if (word.starts_with('-'))
        throw usage_error("the subcommand comes first, and its options after it");
    std::vector<std::string> names;
    for (const subcommand& each : subcommands())
        names.emplace_back(each.name);
    if (const std::string meant = nearest_name(word, names); !meant.empty())
        throw usage_error(std::format("unknown subcommand '{}'; did you mean {}?", word, meant),
                          is_surely_meant(word, meant) ? correction{word, {meant}} : correction{});
    const bool is_name = std::ranges::all_of(word, [](char c) { return c >= 'a' && c <= 'z'; });
    throw usage_error(std::format("unknown subcommand{}; use one of {}",
                                  is_name ? " '" + word + "'" : "", joined(names, ", ")));
}

std::string answer(const std::vector<std::string>& arguments) {
    const std::string first = arguments.empty() ? "help" : arguments.front();
    if (first == "--version" || first == "-V" || first == "version")
        return version_text();
    if (first != "help" && first != "-h" && first != "--help")
        refuse_subcommand(first);
    if (arguments.size() < 2 || arguments[1] == "help")
        return render_overview();
    const subcommand* const topic = find_subcommand(arguments[1]);
    if (topic == nullptr)
        refuse_subcommand(arguments[1]);
    return first == "-h" ? render_short_help(topic->table()) : render_help(topic->table());
}

} // namespace

int run(const invocation& call) {
    std::fputs(answer(call.arguments).c_str(), stdout);
    return to_int(exit_code::ok);
}

command_table manual_table() {
    return {
        .help = {.summary = "work queues on RabbitMQ",
                 .usage = {"SUBCOMMAND [OPTIONS] [ARG...]", "help [SUBCOMMAND]"},
                 .examples = {{"taskwire producer --create greetings world", "publish a task"},
                              {"taskwire worker --once greetings echo hello {}", "run it"}},
                 .description = {"The producer publishes tasks to a queue, and workers run a "
                                 "command for each of them. Delivery is at-least-once: a task can "
                                 "run more than once, so make commands idempotent."}},
        .groups = {{"Options",
                    {{"-h,--help", {.target = built_in::help}, "List the subcommands"},
                     {"--version", {.target = built_in::version}, "Print the version"}}}}};
}

} // namespace taskwire::tools::overview
