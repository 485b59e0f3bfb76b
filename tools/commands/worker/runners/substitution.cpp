#include <commands/worker/runners/substitution.hpp>

#include <common/units/size.hpp>

#include <fmt/format.h>

#include <algorithm>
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

std::string substitute_argument(std::string_view argument,
                                const std::vector<replacement>& replacements, std::string& out) {
    out.clear();
    while (!argument.empty()) {
        const auto found = std::ranges::find_if(replacements, [argument](const replacement& each) {
            return argument.starts_with(each.placeholder);
        });
        if (found == replacements.end()) {
            out += argument.front();
            argument.remove_prefix(1);
            continue;
        }
        if (found->text.find('\0') != std::string_view::npos)
            return "the body contains NUL, which no argument can; use stdin or {file}";
        if (out.size() + found->text.size() > argument_size_max) {
            return fmt::format("the body has {} and makes an argument longer than the system's "
                               "128 KiB; use stdin or {{file}}",
                               format_size(replacements.front().text.size()));
        }
        out += found->text;
        argument.remove_prefix(found->placeholder.size());
    }
    return {};
}

} // namespace

bool wants_file(const std::vector<std::string>& argv, std::string_view body_placeholder) {
    return !body_placeholder.empty() &&
           std::any_of(argv.begin(), argv.end(), [](const std::string& argument) {
               return argument.find(file_placeholder) != std::string::npos;
           });
}

std::optional<std::string_view> find_task_placeholder(const std::vector<std::string>& argv,
                                                      std::string_view body_placeholder) {
    if (body_placeholder.empty() || argv.empty())
        return std::nullopt;
    for (const std::string_view each :
         {body_placeholder, file_placeholder, id_placeholder, attempt_placeholder})
        for (const std::string& argument : std::span(argv).subspan(1))
            if (argument.find(each) != std::string::npos)
                return each;
    return std::nullopt;
}

std::string substitute(const std::vector<std::string>& argv, std::string_view body_placeholder,
                       const placeholder_values& values, std::vector<std::string>& out) {
    if (body_placeholder.empty()) {
        out = argv;
        return {};
    }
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
        std::string error = substitute_argument(argv[at], replacements, result[at]);
        if (!error.empty())
            return error;
    }
    out = std::move(result);
    return {};
}

} // namespace taskwire::tools::worker
