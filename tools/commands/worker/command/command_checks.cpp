#include <commands/worker/command/command_checks.hpp>

#include <commands/worker/command/inline_code.hpp>
#include <commands/worker/command/task_fields.hpp>
#include <common/cli/usage_error.hpp>

#include <algorithm>
#include <array>
#include <format>
#include <ranges>

namespace taskwire::tools::worker {

namespace {

std::vector<std::string> texts_of(std::span<const text_template> words) {
    return words | std::views::transform(&text_template::text) | std::ranges::to<std::vector>();
}

/// Returns the first placeholder that inserts a task's text into `word`, or null. A placeholder
/// that is the whole word is normally ignored, because `sh -c {}` deliberately runs the task as
/// code. Pass `counts_whole_word` for ssh and parallel, which join all their words into one line of
/// code.
const placeholder* find_task_text(const text_template& word, bool counts_whole_word = false) {
    const auto found = std::ranges::find_if(word.placeholders, &placeholder::is_task_text);
    return found != word.placeholders.end() && (counts_whole_word || found->name != word.text)
               ? &*found
               : nullptr;
}

void refuse_text_in_code(const inline_code& code, const text_template& word,
                         const placeholder_options& options) {
    const placeholder* const key = find_task_text(word, code.kind == code_kind::remote_word);
    if (key == nullptr)
        return;
    if (code.kind == code_kind::shell_line)
        refuse_placeholder(
            *key, std::format("give the line to --shell instead of {0} -c, or pass {1} as an "
                              R"(argument, as in {0} -c 'job -- "$1"' {0} {1}: otherwise a task )"
                              "could inject code",
                              code.program, key->name));
    if (options.is_body_name_given)
        return;
    const std::string remedy =
        code.kind == code_kind::remote_word
            ? R"-(read the body from stdin, as in ssh HOST 'job -- "$(cat)"')-"
            : std::format("pass {} on stdin, or as an argument of its own", key->name);
    refuse_placeholder(*key,
                       std::format("{}: with {} in the code that {} runs, a task could inject "
                                   "code. If every task is safe as code, add -I {{}}; {{.}} and "
                                   "the like then need --shell",
                                   remedy, key->name, code.program));
}

/// Refuses `sh -c 'job "$1"' {}`, where the body would become `$0` instead of `$1`.
void refuse_body_as_shell_name(const inline_code& line, std::span<const text_template> words) {
    const std::string& text = words[line.position].text;
    if (line.position + 1 == words.size() || text.contains("$0") || text.contains("${0"))
        return;
    for (const placeholder& each : words[line.position + 1].placeholders)
        if (each.is_body_text() || each.kind == placeholder_kind::file)
            throw usage_error(std::format("write {0} -c LINE {0} {1}: directly after LINE, {1} "
                                          "would be the shell's $0, which the line does not use",
                                          line.program, each.name));
}

/// Programs such as flock, su and psql take code after -c. Others, such as gzip, take a file name
/// there. A file name rarely has white space, so only an argument with white space counts as code.
void refuse_text_after_c(const text_template& word) {
    const placeholder* const key = find_task_text(word);
    const std::string rest = replace_placeholders(word, [](const placeholder&) { return ""; });
    if (key != nullptr && rest.find_first_of(" \t\n") != std::string::npos)
        refuse_placeholder(
            *key, std::format("pass {0} on stdin, or as an argument of its own: with {0} in the "
                              "argument after -c, a task could inject code. If that argument is "
                              "not code, move -c or write its long name",
                              key->name));
}

/// GNU parallel joins the words of its command into a line for a shell.
void refuse_text_in_parallel(std::span<const text_template> words) {
    const std::vector<std::string> texts = texts_of(words);
    const auto program = std::ranges::find_if(texts, names_parallel);
    const auto input = std::find_if(
        program, texts.end(), [](const std::string& each) { return each.starts_with(":::"); });
    const std::span command(program, input);
    if ((program != texts.begin() && !names_wrapper(texts.front())) ||
        std::ranges::contains(command, "-q") || std::ranges::contains(command, "--quote"))
        return;
    for (const text_template& word :
         words.subspan(static_cast<std::size_t>(program - texts.begin()), command.size()))
        if (const placeholder* const key = find_task_text(word, true))
            refuse_placeholder(*key, std::format("write parallel -q, or put {0} after its :::. "
                                                 "With {0} in the command of parallel, a task "
                                                 "could inject code",
                                                 key->name));
}

} // namespace

bool names_wrapper(std::string_view word) {
    static constexpr std::array<std::string_view, 12> wrappers{
        "doas",  "env",     "flock",  "ionice", "kubectl",     "nice",
        "nohup", "runuser", "setsid", "sudo",   "systemd-run", "timeout"};
    return std::ranges::contains(wrappers, word.substr(word.rfind('/') + 1));
}

bool names_parallel(std::string_view word) {
    return word.substr(word.rfind('/') + 1) == "parallel";
}

void refuse_placeholder(const placeholder& key, std::string_view reason) {
    throw usage_error(std::format(
        "{}. If {} is meant as text, {}", reason, key.name,
        key.kind == placeholder_kind::body ? "add -I @@, and write @@ for the body" : "add -I ''"));
}

void refuse_unreplaced(const text_template& part, const placeholder_options& options) {
    for (const placeholder& each : part.placeholders) {
        if (each.kind == placeholder_kind::field && !options.reads_fields)
            refuse_placeholder(
                each, std::format("add --fields before the command: {} is a field", each.name));
        if (each.kind == placeholder_kind::unsupported)
            refuse_placeholder(each, std::format("write {{id}} or {{slot}}: GNU parallel's {} is "
                                                 "not replaced",
                                                 each.name));
    }
    const std::vector<std::string_view> variables = find_required_variables(part.text);
    if (!variables.empty() && !options.reads_fields && !options.is_body_name_given)
        throw usage_error(std::format("add --fields before the command: ${} is a field. If it is "
                                      "meant as text, add -I {{}}",
                                      variables.front()));
}

void refuse_injection(std::span<const text_template> words, const text_template& input,
                      const placeholder_options& options) {
    for (const inline_code& code : find_inline_code(texts_of(words))) {
        refuse_text_in_code(code, code.position < words.size() ? words[code.position] : input,
                            options);
        if (code.kind == code_kind::shell_line)
            refuse_body_as_shell_name(code, words);
    }
    for (const auto& [option, word] : words | std::views::pairwise)
        if (option.text == "-c")
            refuse_text_after_c(word);
    refuse_text_in_parallel(words);
}

/// A word after `--` cannot be taken for an option. But the first `--` of a wrapper such as sudo
/// ends only the wrapper's own options, so that `--` protects only the word directly after it. The
/// words after `sh -c LINE` are skipped, because LINE decides how they are used.
std::vector<text_template> find_operands(std::span<const text_template> words) {
    const std::vector<std::string> texts = texts_of(words);
    const std::vector<std::size_t> lines = find_shell_lines(texts);
    const std::size_t end = lines.empty() ? words.size() : lines.back() + 1;
    std::vector<text_template> operands;
    for (std::size_t position = 1; position < end; ++position) {
        const text_template& word = words[position];
        const bool has_foreign_dashes = names_wrapper(texts.front()) && texts[position - 1] != "--";
        const auto dashes_count = std::ranges::count(std::span(texts).first(position), "--");
        if (!word.placeholders.empty() && word.placeholders.front().position == 0 &&
            dashes_count <= (has_foreign_dashes ? 1 : 0))
            operands.push_back(word);
    }
    return operands;
}

} // namespace taskwire::tools::worker
