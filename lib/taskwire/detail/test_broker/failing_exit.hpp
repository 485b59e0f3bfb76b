#pragma once

namespace taskwire::detail::test_broker {

/// Lets the process continue, but makes it exit with EXIT_FAILURE whatever `main` returns.
void fail_at_exit();

} // namespace taskwire::detail::test_broker
