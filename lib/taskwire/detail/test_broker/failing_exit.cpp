#include <taskwire/detail/test_broker/failing_exit.hpp>

#include <cstdio>
#include <cstdlib>
#include <iostream>

namespace taskwire::detail::test_broker {
namespace {

/// An exit handler can change the status only with _Exit, which flushes nothing.
void exit_with_failure() {
    std::cout.flush();
    std::clog.flush();
    std::fflush(nullptr);
    std::cerr
        << "FAILED: a test used a feature that taskwire::testing::broker does not implement\n";
    std::_Exit(EXIT_FAILURE);
}

} // namespace

void fail_at_exit() {
    static const bool is_registered = std::atexit(exit_with_failure) == 0;
    if (!is_registered)
        exit_with_failure();
}

} // namespace taskwire::detail::test_broker
