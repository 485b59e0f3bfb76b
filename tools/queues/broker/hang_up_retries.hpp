#pragma once

#include <taskwire/error.hpp>
#include <taskwire/proto/growing_pause.hpp>

#include <asio/error.hpp>

#include <chrono>
#include <optional>
#include <system_error>

namespace taskwire::tools {

/// Decides whether to connect again after a peer has accepted the connection and closed it before
/// the login. A load balancer does that until it notices that one of its nodes is down, and the
/// next attempt usually reaches another node. The retries end within about a second.
class hang_up_retries {
  public:
    using clock = std::chrono::steady_clock;

    /// The pause before the next attempt; empty if there should be none.
    std::optional<std::chrono::milliseconds> on_failure(std::error_code fault,
                                                        clock::time_point now) {
        if (!is_hang_up(fault))
            return std::nullopt;
        deadline_ = deadline_.value_or(now + time_max);
        const std::chrono::milliseconds pause = pause_.next();
        return now + pause <= *deadline_ ? std::optional{pause} : std::nullopt;
    }

  private:
    static constexpr std::chrono::seconds time_max{1};

    /// The socket errors occur in a TLS handshake. A node that is being drained sends
    /// connection_forced.
    static bool is_hang_up(std::error_code fault) {
        return fault == errc::connection_lost || fault == asio::error::eof ||
               fault == asio::error::connection_reset || fault == asio::error::broken_pipe ||
               fault == spec::reply_code::connection_forced;
    }

    std::optional<clock::time_point> deadline_;
    proto::growing_pause pause_{std::chrono::milliseconds{10}, std::chrono::milliseconds{250}};
};

} // namespace taskwire::tools
