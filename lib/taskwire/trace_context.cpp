#include <taskwire/trace_context.hpp>

#include <span>

namespace taskwire {
namespace {

constexpr std::string_view trace_digits = "0123456789abcdef";
constexpr std::string_view parent_header = "traceparent";
constexpr std::string_view state_header = "tracestate";

/// Takes the digits up to the next '-' or the end, which must fill `into`.
bool take_trace_field(std::string_view& text, std::span<std::uint8_t> into) {
    const auto digits = text.substr(0, text.find('-'));
    if (digits.size() != 2 * into.size() ||
        digits.find_first_not_of(trace_digits) != std::string_view::npos)
        return false;
    for (std::size_t i = 0; i < into.size(); ++i)
        into[i] = static_cast<std::uint8_t>(trace_digits.find(digits[2 * i]) * 16 +
                                            trace_digits.find(digits[2 * i + 1]));
    text.remove_prefix(digits.size() == text.size() ? text.size() : digits.size() + 1);
    return true;
}

void append_trace_field(std::string& text, std::span<const std::uint8_t> bytes) {
    text += '-';
    for (const unsigned each : bytes)
        text.append({trace_digits[each / 16], trace_digits[each % 16]});
}

} // namespace

/// A later version may have further fields.
std::optional<trace_context> trace_context::parse(std::string_view traceparent) {
    constexpr std::size_t size_in_version_0 = 55;
    trace_context result;
    std::uint8_t version = 0;
    auto rest = traceparent;
    if (!take_trace_field(rest, {&version, 1}) || !take_trace_field(rest, result.trace_id) ||
        !take_trace_field(rest, result.parent_id) || !take_trace_field(rest, {&result.flags, 1}))
        return std::nullopt;
    if (version == 0xff || (version == 0 && traceparent.size() != size_in_version_0) ||
        !result.is_valid())
        return std::nullopt;
    return result;
}

std::optional<trace_context> trace_context::extract(table_view headers) {
    const auto text_of = [headers](std::string_view name) {
        const auto found = headers.find(name);
        return found ? found->as_string().value_or("") : "";
    };
    auto result = parse(text_of(parent_header));
    if (result)
        result->state = text_of(state_header);
    return result;
}

table trace_context::inject(table_view headers) const {
    table result{headers};
    result.erase(parent_header).erase(state_header);
    if (!is_valid())
        return result;
    result.append(parent_header, traceparent());
    if (!state.empty())
        result.append(state_header, state);
    return result;
}

std::string trace_context::traceparent() const {
    std::string text = "00";
    append_trace_field(text, trace_id);
    append_trace_field(text, parent_id);
    append_trace_field(text, {&flags, 1});
    return text;
}

bool trace_context::is_valid() const {
    return trace_id != decltype(trace_id){} && parent_id != decltype(parent_id){};
}

} // namespace taskwire
