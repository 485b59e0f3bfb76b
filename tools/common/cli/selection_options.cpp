#include <common/cli/selection_options.hpp>

#include <common/cli/takes.hpp>
#include <common/cli/text_file.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>
#include <sstream>

namespace taskwire::tools {

namespace {

constexpr std::size_t id_file_size_max = std::size_t{64} << 20U;
constexpr std::size_t reported_id_count_max = 10;

void read_id_file(const std::string& path, task_selection::name_set& ids) {
    std::istringstream lines(
        read_text_file("--id-file", path == "-" ? "/dev/stdin" : path, id_file_size_max));
    for (std::string line; std::getline(lines, line);)
        if (!trimmed(line).empty())
            ids.emplace(trimmed(line));
}

} // namespace

void add_selection_options(command_table& table, selection_options& out) {
    option_group group{
        "Selection",
        {{"--id", takes::texts("ID", out.ids), "Select the task with this id; repeat for more"},
         {"--id-file", takes::text("FILE", out.id_file), "Select the ids in FILE, one per line",
          "taskwire producer --print id writes this format. Use - for stdin."},
         {"-H,--header", takes::texts("NAME=VALUE", out.headers), "Select tasks with this header",
          "Repeat the option to require several headers."},
         {"--reply-to", takes::texts("QUEUE", out.reply_queues),
          "Select tasks with this reply address; repeat for more"},
         {"--match", takes::text("PATTERN", out.body_pattern),
          "Select tasks whose body contains PATTERN",
          "* matches any text, ^ the start of the body and $ its end, unless a backslash precedes "
          "them. Everything else is literal."}}};
    for (const option& each : group.options)
        table.typed_only.insert(each.long_name());
    table.groups.insert(table.groups.begin(), std::move(group));
}

task_selection make_selection(const selection_options& options) {
    task_selection selection{.body_pattern = options.body_pattern};
    selection.reply_queues.insert(options.reply_queues.begin(), options.reply_queues.end());
    if (!options.ids.empty() || !options.id_file.empty()) {
        auto& ids = selection.ids.emplace(options.ids.begin(), options.ids.end());
        if (!options.id_file.empty())
            read_id_file(options.id_file, ids);
    }
    for (const std::string& each : options.headers) {
        const std::size_t equals = each.find('=');
        if (equals == 0 || equals == std::string::npos)
            throw usage_error(std::format("--header: '{}' is not of the form NAME=VALUE", each));
        const std::string name = each.substr(0, equals);
        if (!selection.headers.emplace(name, each.substr(equals + 1)).second)
            throw usage_error(std::format(
                "--header: '{}' is given twice; run the command once for each value", name));
    }
    if (selection.headers.size() > task_selection::header_count_max)
        throw usage_error(std::format("--header can be given at most {} times",
                                      task_selection::header_count_max));
    if (selection.body_pattern.size() > task_selection::pattern_size_max)
        throw usage_error(std::format("--match must not be longer than {} bytes",
                                      task_selection::pattern_size_max));
    return selection;
}

void report_missing_ids(reporter& log, std::string_view tasks, const std::vector<std::string>& ids,
                        bool has_filters) {
    for (std::size_t index = 0; index < std::min(ids.size(), reported_id_count_max); ++index)
        log.error(std::format("no {} has the id '{}'{}", tasks, ids[index],
                              has_filters ? " and matches the filters" : ""));
    if (ids.size() > reported_id_count_max)
        log.error(std::format("{} ids in all were not found", grouped(ids.size())));
}

void report_no_match(reporter& log, std::string_view tasks, const task_selection& selection) {
    const bool may_be_regex =
        selection.body_pattern.find_first_of("[(|+?\\") != std::string::npos ||
        selection.body_pattern.contains(".*");
    log.warning(std::format("no {} matches the selection{}", tasks,
                            may_be_regex ? "; --match knows only *, ^ and $" : ""));
}

bool task_search::check(const delivery& task) {
    if (!selection_.matches(task))
        return false;
    note_found(selection_.ids ? task_id_of(task) : "");
    return true;
}

void task_search::note_found(std::string_view id) {
    ++found_count_;
    if (const std::string* const name = selection_.find_id(id))
        found_ids_.insert(*name);
}

std::vector<std::string> task_search::missing_ids() const {
    std::vector<std::string> missing;
    if (selection_.ids)
        for (const std::string& id : *selection_.ids)
            if (!found_ids_.contains(id))
                missing.push_back(id);
    return missing;
}

bool task_search::report(reporter& log, std::string_view tasks) const {
    const std::vector<std::string> missing = missing_ids();
    report_missing_ids(log, tasks, missing, selection_.has_filters());
    if (missing.empty() && found_count_ == 0 && !selection_.is_everything())
        report_no_match(log, tasks, selection_);
    return missing.empty();
}

} // namespace taskwire::tools
