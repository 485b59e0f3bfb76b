#pragma once

#include <common/cli/option.hpp>
#include <common/encoding/text.hpp>
#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <chrono>
#include <expected>
#include <format>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

/// The kinds of values in a table of options. Each names its variable; what that holds when the
/// table is made is the default.
namespace taskwire::tools::takes {

/// A flag. An `int` counts how often it is given.
template <class Flag>
option_value nothing(Flag& out) {
    return {.target = &out};
}

/// Whatever `parse(text)` returns in a std::expected. After an error, `out` is unchanged.
template <class Value, class Parse>
option_value parsed(std::string name, Value& out, Parse parse, std::string usual = {},
                    std::vector<std::string> words = {}) {
    value_parser read = [&out, parse = std::move(parse)](const std::string& text) {
        return parse(text).transform([&out](auto value) { out = std::move(value); });
    };
    return {std::move(name), std::move(read), std::move(usual), std::move(words)};
}

/// `name` says what it may hold: see fault_of_value().
inline option_value text(std::string name, std::string& out) {
    const auto parse = [](const std::string& typed) -> std::expected<std::string, std::string> {
        return typed;
    };
    return parsed(std::move(name), out, parse, out);
}

/// For an option whose help explains the empty value. Any other refuses it: it comes from a
/// variable that is not set, and must not mean "all", "none" or the default.
inline option_value text_or_empty(std::string name, std::string& out) {
    option_value result = text(std::move(name), out);
    result.may_be_empty = true;
    return result;
}

/// The option may be repeated.
inline option_value texts(std::string name, std::vector<std::string>& out) {
    return {std::move(name), &out};
}

/// `Number` may be optional.
template <class Number>
option_value number(Number& out, number_range range = {}) {
    const auto parse = [range](const std::string& typed) {
        return parse_number(typed, range).transform([](std::uint64_t value) {
            return Number(value);
        });
    };
    if constexpr (std::is_integral_v<Number>)
        return parsed("N", out, parse, std::to_string(out));
    else
        return parsed("N", out, parse);
}

/// `Time` is milliseconds, and may be optional.
template <class Time>
option_value time(Time& out, decltype(&parse_duration) parse = parse_duration) {
    const std::optional<std::chrono::milliseconds> usual = out;
    return parsed("TIME", out, parse, usual ? spell_duration(*usual) : "");
}

template <class Value>
using choices = std::vector<std::pair<std::string, Value>>;

/// One of some words. `refusal` follows the word that is none of them.
template <class Value>
option_value one_of(std::string name, Value& out, const choices<Value>& all,
                    std::string refusal = {}) {
    std::string usual;
    std::vector<std::string> words;
    for (const auto& [word, value] : all) {
        words.push_back(word);
        if (value == out)
            usual = word;
    }
    if (refusal.empty())
        refusal = std::format("is not one of {}", joined(words, ", "));
    const auto parse = [all,
                        refusal](const std::string& typed) -> std::expected<Value, std::string> {
        for (const auto& [word, value] : all)
            if (typed == word)
                return value;
        return std::unexpected(std::format("'{}' {}", typed, refusal));
    };
    return parsed(std::move(name), out, parse, usual, words);
}

/// One of two words.
template <class Value>
option_value either(std::string name, Value& out, const choices<Value>& both) {
    return one_of(std::move(name), out, both,
                  std::format("is neither {} nor {}", both.front().first, both.back().first));
}

} // namespace taskwire::tools::takes
