#include <common/cli/option.hpp>

#include <cctype>
#include <format>

namespace taskwire::tools {

std::string option::short_help() const {
    if (value.usual.empty())
        return std::string(summary);
    return std::format("{} (default: {}{}{})", summary, value.usual,
                       traits.if_given.empty() ? "" : "; if given, ", traits.if_given);
}

std::string option::long_help() const {
    return details.empty() ? short_help() : short_help() + ". " + std::string(details);
}

std::vector<const option*> command_table::options() const {
    std::vector<const option*> result;
    for (const option_group& group : groups)
        for (const option& each : group.options)
            result.push_back(&each);
    return result;
}

std::vector<option_group> command_table::help_groups() const {
    std::vector<option_group> result;
    option_group rare{"Rarely needed", {}};
    for (const option_group& group : groups) {
        result.push_back({group.title, {}});
        for (const option& each : group.options)
            (each.traits.is_rare ? rare : result.back()).options.push_back(each);
    }
    result.push_back(std::move(rare));
    std::erase_if(result, [](const option_group& each) { return each.options.empty(); });
    return result;
}

const option* command_table::find(std::string_view typed) const {
    for (const option_group& group : groups)
        for (const option& each : group.options)
            if (typed.starts_with("--") ? each.names.ends_with(typed) : each.short_name() == typed)
                return &each;
    return nullptr;
}

std::string environment_name(const option& of) {
    std::string result = "TASKWIRE";
    for (const char c : of.long_name().substr(1))
        result += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    return result;
}

} // namespace taskwire::tools
