#pragma once

#include <future>

#include <doctest/doctest.h>

#include <taskwire/blocking.hpp>

namespace taskwire::test {

using namespace std::chrono_literals;
using kind = publish_outcome::kind;

/// Makes a call in another thread.
template <class Call>
auto aside(Call call) {
    return std::async(std::launch::async, std::move(call));
}

template <class Call>
error thrown_by(Call call) {
    try {
        static_cast<void>(call());
    } catch (const error& what) {
        return what;
    }
    throw std::runtime_error{"a call succeeded that should fail"};
}

inline bool says(const error& what, std::string_view part) {
    return std::string_view{what.what()}.find(part) != std::string_view::npos;
}

} // namespace taskwire::test
