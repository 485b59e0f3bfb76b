#include <taskwire/detail/test_broker/binding.hpp>

#include <map>
#include <span>
#include <utility>
#include <vector>

#include <taskwire/detail/test_broker/arguments.hpp>

namespace taskwire::detail::test_broker {
namespace {

std::vector<std::string_view> split_topic(std::string_view key) {
    std::vector<std::string_view> words;
    for (std::size_t start = 0; !key.empty() && start <= key.size();
         start += words.back().size() + 1)
        words.push_back(key.substr(start, key.find('.', start) - start));
    return words;
}

/// "*" stands for one word, and "#" for any number of words.
bool matches_topic(std::span<const std::string_view> pattern,
                   std::span<const std::string_view> words) {
    if (pattern.empty())
        return words.empty();
    if (pattern.front() == "#")
        return matches_topic(pattern.subspan(1), words) ||
               (!words.empty() && matches_topic(pattern, words.subspan(1)));
    return !words.empty() && (pattern.front() == "*" || pattern.front() == words.front()) &&
           matches_topic(pattern.subspan(1), words.subspan(1));
}

/// A void value accepts any header. The width of a number does not matter.
bool matches_value(const field_value& expected, const field_value& header) {
    if (expected.kind() == field_kind::none)
        return true;
    if (expected.as_integer())
        return expected.as_integer() == header.as_integer();
    if (expected.as_double())
        return expected.as_double() == header.as_double();
    if (expected.as_string())
        return expected.as_string() == header.as_string();
    return expected.kind() == header.kind() && expected.payload() == header.payload();
}

/// Empty if x-match is not a string.
std::string_view match_mode(table_view arguments) {
    const auto mode = arguments.find("x-match");
    return mode ? mode->as_string().value_or("") : "all";
}

bool matches_headers(table_view arguments, table_view headers) {
    const auto mode = match_mode(arguments);
    bool has_match = false;
    bool has_mismatch = false;
    for (const auto& [name, expected] : arguments) {
        if (name == "x-match" || (name.starts_with("x-") && !mode.ends_with("-with-x")))
            continue;
        const auto header = headers.find(name);
        if (header && matches_value(expected, *header))
            has_match = true;
        else
            has_mismatch = true;
    }
    return mode.starts_with("any") ? has_match : !has_mismatch;
}

} // namespace

binding::binding(destination target, std::string_view key, table_view arguments)
    : target_(std::move(target)), key_(key) {
    std::multimap<std::string_view, field_value> sorted;
    for (const auto& [name, value] : arguments)
        sorted.emplace(name, value);
    for (const auto& [name, value] : sorted)
        arguments_.append(name, value);
}

void binding::validate(std::string_view exchange_type) const {
    if (exchange_type == "headers")
        require_valid_argument(
            is_among(match_mode(arguments_), {"all", "any", "all-with-x", "any-with-x"}), "x-match",
            label("the binding to", target_.name));
}

bool binding::matches(std::string_view exchange_type, const message& item) const {
    if (exchange_type == "headers")
        return matches_headers(arguments_, item.properties.headers);
    if (exchange_type == "topic")
        return matches_topic(split_topic(key_), split_topic(item.routing_key));
    return exchange_type == "fanout" || key_ == item.routing_key;
}

} // namespace taskwire::detail::test_broker
