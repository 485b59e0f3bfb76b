#include <commands/worker/options/command_options.hpp>

#include <commands/worker/command/inline_code.hpp>
#include <commands/worker/command/shell_syntax.hpp>
#include <common/cli/shell_word.hpp>
#include <common/encoding/text.hpp>
#include <common/process/shell.hpp>

#include <algorithm>
#include <format>
#include <sstream>

namespace taskwire::tools::worker {

namespace {

[[noreturn]] void refuse_missing_command(const worker_options& options) {
    const std::string& config = options.shared.config;
    throw usage_error(std::format(
        "a command is required: {}. To print the bodies instead, add --to-stdout; a pipe loses "
        "them if its reader dies",
        config.empty()
            ? "give COMMAND after the queue, or --shell LINE"
            : std::format("add `shell = LINE` to {}, before the first section or under [worker]",
                          config)));
}

/// With --stay-open, the line runs without errexit and pipefail, because a long-lived child reports
/// a task's failure in its answer, and must keep running afterwards.
void use_shell(worker_options& options) {
    options.command = choose_shell(shell_candidates(!options.stays_open));
    if (options.command.empty())
        throw usage_error("--shell needs bash 4.4 or later, or a /bin/sh that has pipefail; "
                          "install bash, or give a COMMAND such as: sh -ec LINE",
                          exit_code::configuration);
    options.command.push_back(shell_script(options.parsed_command.parts.front()));
}

/// Finds out whether the command's shell lines use arithmetic, or read stdin line by line. This
/// covers the LINE of --shell, and the LINE of `sh -c LINE`.
void examine_shell_lines(worker_options& options) {
    const std::vector<std::size_t> positions = find_shell_lines(options.command);
    for (const std::size_t each : positions)
        if (!options.stays_open) // a long-lived child gets task text only on stdin
            options.arithmetic =
                std::max(options.arithmetic, find_arithmetic(options.command[each]));
    const command_template& command = options.parsed_command;
    if (!positions.empty())
        options.reads_lines = reads_stdin_lines(
            parse_shell_syntax(command.parts[command.is_shell_line ? 0 : positions.front()].text));
}

/// The words of `text` from the first mention of `program` on.
std::vector<std::string> words_from(const std::string& program, const std::string& text) {
    std::istringstream stream(text);
    std::vector<std::string> words;
    for (std::string word; stream >> word;)
        if (!words.empty() || word == program || word.ends_with('/' + program))
            words.push_back(word);
    return words;
}

/// True if the command tells curl to read stdin. This needs its own check, because curl treats an
/// unreadable stdin as empty instead of failing.
bool curl_reads_stdin(const std::string& text) {
    const std::vector<std::string> words = words_from("curl", text);
    const auto names_stdin = [](const std::string& option, const std::string& value) {
        const bool is_upload =
            option == "--upload-file" || (option.starts_with('-') && option.ends_with('T'));
        return (is_upload && (value == "-" || value == ".")) || value == "-T-" ||
               value.contains("@-") || value.contains("=<-");
    };
    return std::ranges::adjacent_find(words, names_stdin) != words.end();
}

/// ffmpeg reads keystrokes from stdin, unless stdin is redirected or is one of its inputs.
bool ffmpeg_reads_keys(const std::string& text) {
    const std::vector<std::string> words = words_from("ffmpeg", text);
    const auto names_stdin = [](const std::string& option, const std::string& input) {
        return option == "-i" &&
               (input == "-" || input.contains("/dev/stdin") || input.contains("pipe:"));
    };
    return !text.contains('<') && std::ranges::count(words, "-i") > 0 &&
           std::ranges::count(words, "-nostdin") == 0 &&
           std::ranges::adjacent_find(words, names_stdin) == words.end();
}

void choose_stdin(const raw_options& raw, worker_options& options) {
    if (raw.wants_stdin && raw.wants_no_stdin)
        throw usage_error("--stdin and --no-stdin cannot be combined");
    if (raw.wants_no_stdin)
        options.input = stdin_source::empty;
    if (raw.wants_stdin || options.runner() != runner_kind::process)
        return;
    const std::string text = joined(options.command, " ");
    if (raw.wants_no_stdin) {
        if (options.batch_size && !options.parsed_command.has_file())
            throw usage_error(
                "--batch with --no-stdin needs {file}, or the command would not get the bodies");
    } else if (options.parsed_command.passes_body()) {
        const bool reads_own_stdin =
            options.reads_lines && text.find_first_of("<|") == std::string::npos;
        if (reads_own_stdin || text.contains("/dev/stdin") || curl_reads_stdin(text))
            throw usage_error("the command's stdin would be empty, because the body is in an "
                              "argument; add --stdin before the command");
        options.input = stdin_source::unreadable;
    } else if (ffmpeg_reads_keys(text) &&
               // A shell line without --fields is exempt, because it presumably reads the body
               // itself before ffmpeg starts, as in `-i "$(cat)"`.
               (options.reads_fields || find_shell_lines(options.command).empty())) {
        throw usage_error("ffmpeg would read the body on stdin as keystrokes, and could stop early "
                          "with status 0; write ffmpeg -nostdin, or give the worker --no-stdin");
    }
}

} // namespace

void refuse_late_options(const std::vector<std::string>& arguments, const command_table& table,
                         const command_line& line, const worker_options& options) {
    std::vector<std::string> late;
    std::vector<std::string> command;
    auto word = arguments.end() - std::ssize(options.command);
    for (const auto dashes = std::ranges::find(arguments, "--"); word < dashes; ++word) {
        if (word->substr(word->rfind('/') + 1) == "taskwire")
            break; // the remaining options belong to that nested command
        const std::string name = word->substr(0, word->find('='));
        const option* const row = table.find(name);
        const bool is_late =
            row != nullptr && row->traits.is_distinctive && !line.typed.contains(name);
        (is_late ? late : command).push_back(*word);
        if (is_late && name == *word && !row->is_flag() && word + 1 < dashes)
            late.push_back(*++word);
    }
    if (late.empty())
        return;
    command.insert(command.end(), word, arguments.end());
    throw usage_error(std::format("{} comes after COMMAND, so '{}' would get it. If that is "
                                  "intended, put -- before COMMAND. Otherwise write: {} {}",
                                  late.front(), options.command.front(), shell_words(late),
                                  shell_words(command)));
}

void complete_command(const raw_options& raw, const command_line& line, worker_options& options) {
    const bool has_shell_line = line.given.contains("--shell");
    const placeholder_options placeholders{raw.body_name, line.given.contains("--replace"),
                                           options.reads_fields};
    if (options.command.empty() && !has_shell_line) {
        if (!raw.prints_bodies)
            refuse_missing_command(options);
        if (options.is_dry_run)
            throw usage_error("--dry-run needs a COMMAND or --shell; to see the bodies, use "
                              "taskwire peek");
        warn_if_typed(line, {"--stdin", "--no-stdin"}, "with --to-stdout", options.shared.warnings);
    } else if (raw.prints_bodies && line.typed.contains("--to-stdout")) {
        throw usage_error("--to-stdout prints the bodies instead of running a command; remove it, "
                          "or remove COMMAND or --shell");
    } else if (options.command.empty()) {
        options.parsed_command = parse_shell_line(raw.shell_line, placeholders);
        use_shell(options);
    } else if (has_shell_line) {
        throw usage_error(std::format("unexpected argument '{}'; --shell already gives the command",
                                      options.command.front()));
    } else if (options.command.front().empty()) {
        throw usage_error("COMMAND is empty");
    } else {
        options.parsed_command = parse_command(options.command, placeholders);
    }
    if (options.reads_fields)
        options.fields = find_field_use(options.parsed_command, placeholders, raw.wants_stdin);
    examine_shell_lines(options);
    choose_stdin(raw, options);
}

} // namespace taskwire::tools::worker
