#include <commands/worker/runners/substitution.hpp>

#include <common/process/shell.hpp>
#include <common/units/size.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <format>
#include <span>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// The kernel's limit for one argument is 128 KiB with its final NUL.
constexpr std::size_t argument_size_max = 128 * std::size_t{1024} - 1;

constexpr std::string_view file_placeholder = "{file}";
constexpr std::string_view id_placeholder = "{id}";
constexpr std::string_view attempt_placeholder = "{attempt}";

struct replacement {
    std::string_view placeholder;
    std::string_view text;
};

std::expected<void, std::string> substitute_argument(std::string_view argument,
                                                     const std::vector<replacement>& replacements,
                                                     std::string& out) {
    out.clear();
    for (std::size_t position = 0; position < argument.size();) {
        const auto found = std::ranges::find_if(replacements, [&](const replacement& each) {
            return is_placeholder_at(argument, position, each.placeholder);
        });
        if (found == replacements.end()) {
            out += argument[position++];
            continue;
        }
        if (found->text.contains('\0'))
            return std::unexpected(
                "the body contains NUL, which no argument can; use stdin or {file}");
        if (out.size() + found->text.size() > argument_size_max) {
            return std::unexpected(
                std::format("the body has {} and makes an argument longer than the system's "
                            "128 KiB; use stdin or {{file}}",
                            format_size(replacements.front().text.size())));
        }
        out += found->text;
        position += found->placeholder.size();
    }
    return {};
}

/// std::from_chars would link libm, which slows the program's start.
bool is_negative_number(const std::string& text) {
    char* end = nullptr;
    static_cast<void>(std::strtod(text.c_str(), &end));
    return *end == '\0' && text.find_first_not_of("0123456789.eE+-") == std::string::npos;
}

/// True if the command could take its argument at `position` as an option. A wrapper's `--` ends
/// only the wrapper's options, so its first one counts only directly before that argument.
bool is_among_options(const std::vector<std::string>& argv, std::size_t position) {
    const bool has_foreign_dashes = names_wrapper(argv.front()) && argv[position - 1] != "--";
    const std::vector<std::size_t> lines = find_shell_lines(argv);
    return std::ranges::count(std::span(argv).first(position), "--") <=
               (has_foreign_dashes ? 1 : 0) &&
           (lines.empty() || position <= lines.back());
}

bool is_in_arguments(const std::vector<std::string>& argv, std::string_view placeholder) {
    return !argv.empty() && std::any_of(argv.begin() + 1, argv.end(), [&](const std::string& each) {
        return has_placeholder(each, placeholder);
    });
}

} // namespace

bool names_wrapper(std::string_view word) {
    static constexpr std::array<std::string_view, 12> wrappers{
        "doas",  "env",     "flock",  "ionice", "kubectl",     "nice",
        "nohup", "runuser", "setsid", "sudo",   "systemd-run", "timeout"};
    return std::ranges::count(wrappers, word.substr(word.rfind('/') + 1)) > 0;
}

bool is_placeholder_at(std::string_view text, std::size_t position, std::string_view placeholder) {
    const bool may_be_variable =
        placeholder.starts_with('{') && placeholder != "{}" && !placeholder.starts_with("{.");
    return !placeholder.empty() && text.substr(position).starts_with(placeholder) &&
           !(may_be_variable && text.substr(0, position).ends_with('$'));
}

bool has_placeholder(std::string_view text, std::string_view placeholder) {
    for (std::size_t position = 0; position < text.size(); ++position)
        if (is_placeholder_at(text, position, placeholder))
            return true;
    return false;
}

bool passes_body(const std::vector<std::string>& argv, std::string_view body_placeholder) {
    return is_in_arguments(argv, body_placeholder) || wants_file(argv, body_placeholder);
}

bool wants_file(const std::vector<std::string>& argv, std::string_view body_placeholder) {
    return !body_placeholder.empty() && is_in_arguments(argv, file_placeholder);
}

std::optional<std::string_view> find_task_placeholder(const std::vector<std::string>& argv,
                                                      std::string_view body_placeholder) {
    for (const std::string_view each :
         {body_placeholder, file_placeholder, id_placeholder, attempt_placeholder})
        if (!body_placeholder.empty() && is_in_arguments(argv, each))
            return each;
    return std::nullopt;
}

std::expected<std::vector<std::string>, std::string>
substitute(const std::vector<std::string>& argv, std::string_view body_placeholder,
           const placeholder_values& values) {
    if (body_placeholder.empty())
        return argv;
    const std::string attempt = std::to_string(values.attempt);
    const std::string slot = std::to_string(values.slot);
    std::vector<replacement> replacements = {{body_placeholder, values.body},
                                             {file_placeholder, values.file},
                                             {id_placeholder, values.id},
                                             {attempt_placeholder, attempt},
                                             {"{slot}", slot}};
    for (const auto& [placeholder, text] : values.fields)
        replacements.push_back({placeholder, text});
    std::vector<std::string> result = argv;
    for (std::size_t at = 1; at < argv.size(); ++at) {
        if (const auto status = substitute_argument(argv[at], replacements, result[at]); !status)
            return std::unexpected(status.error());
        if (result[at].starts_with('-') && !argv[at].starts_with('-') &&
            !is_negative_number(result[at]) && is_among_options(argv, at)) {
            return std::unexpected(
                std::format("{0} starts with a dash, so the command could take it as an option; "
                            "write -- {0}, or ./{0} for a file",
                            argv[at]));
        }
    }
    return result;
}

} // namespace taskwire::tools::worker
