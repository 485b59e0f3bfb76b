#include <common/task_format/trace_context.hpp>

#include <common/task_format/format.hpp>

#include <taskwire/trace_context.hpp>

#include <algorithm>

namespace taskwire::tools {

void add_trace_context(std::vector<std::pair<std::string, std::string>>& headers,
                       std::string_view parent, std::string_view state) {
    const auto is_context = [](const auto& each) {
        return each.first == trace_parent_header || each.first == trace_state_header;
    };
    if (!trace_context::parse(parent) || std::ranges::any_of(headers, is_context))
        return;
    headers.emplace_back(trace_parent_header, parent);
    if (!state.empty())
        headers.emplace_back(trace_state_header, state);
}

} // namespace taskwire::tools
