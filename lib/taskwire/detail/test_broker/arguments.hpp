#pragma once

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>

#include <taskwire/detail/test_broker/refusal.hpp>
#include <taskwire/table.hpp>

namespace taskwire::detail::test_broker {

inline bool is_among(std::string_view value, std::initializer_list<std::string_view> choices) {
    return std::ranges::count(choices, value) != 0;
}

/// `entity` is a text such as "queue 'jobs'".
inline void require_valid_argument(bool is_valid, std::string_view name,
                                   const std::string& entity) {
    if (!is_valid)
        throw refusal{reply_code::precondition_failed,
                      label("invalid arg", name) + " for " + entity};
}

/// Removes an argument from the table, and refuses a value that is not a `Value`.
template <class Value>
std::optional<Value> take_argument(table& arguments, std::string_view name,
                                   const std::string& entity) {
    auto value = arguments.get<Value>(name);
    require_valid_argument(value || !arguments.find(name), name, entity);
    arguments.erase(name);
    return value;
}

/// Refuses the "x-" arguments that remain. Other names mean nothing to RabbitMQ.
inline void require_all_taken(table_view arguments, const std::string& kind) {
    for (const auto& argument : arguments)
        if (argument.name.starts_with("x-"))
            throw missing_feature{label("the " + kind + " argument", argument.name) +
                                  "; see broker.ignore_argument()"};
}

} // namespace taskwire::detail::test_broker
