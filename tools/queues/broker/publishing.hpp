#pragma once

#include <taskwire/client.hpp>

#include <chrono>
#include <utility>

/// The commands have their own rules for retries, timeouts and shutdown, in place of the library's.
namespace taskwire::tools {

/// For a publisher whose caller decides whether to publish a message again.
inline constexpr publisher_options single_attempt{.confirm_timeout = std::chrono::seconds{30},
                                                  .on_loss = on_loss::report,
                                                  .report_unread_failures = false};

/// Closes a client without waiting for its unconfirmed messages. Completes with (error).
template <class Token>
auto close_at_once(const client& target, Token&& token) {
    return detail::initiate<>(target.shared().core(), std::forward<Token>(token),
                              [](detail::client_core& core, detail::operation_id operation,
                                 auto done) { core.close_at_once(operation, std::move(done)); });
}

} // namespace taskwire::tools
