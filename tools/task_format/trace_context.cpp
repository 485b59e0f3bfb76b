#include <task_format/trace_context.hpp>

#include <task_format/headers.hpp>

#include <algorithm>

namespace taskwire::tools {

namespace {

/// Later versions of the standard may append fields. Source: W3C Trace Context, section 3.2.
bool is_trace_parent(std::string_view text) {
    constexpr std::string_view form = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
    const auto fits = [](char wanted, char found) {
        const bool is_hex = (found >= '0' && found <= '9') || (found >= 'a' && found <= 'f');
        return wanted == 'x' ? is_hex : found == wanted;
    };
    return std::ranges::equal(form, text.substr(0, form.size()), fits) &&
           (text.size() == form.size() || text[form.size()] == '-');
}

} // namespace

void add_trace_context(std::vector<std::pair<std::string, std::string>>& headers,
                       std::string_view parent, std::string_view state) {
    const auto is_context = [](const auto& each) {
        return each.first == trace_parent_header || each.first == trace_state_header;
    };
    if (!is_trace_parent(parent) || std::ranges::any_of(headers, is_context))
        return;
    headers.emplace_back(trace_parent_header, parent);
    if (!state.empty())
        headers.emplace_back(trace_state_header, state);
}

} // namespace taskwire::tools
