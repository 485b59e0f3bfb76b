#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <taskwire/log.hpp>
#include <taskwire/proto/options.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire {

class dial_attempt;

/// A host to try. Names are resolved anew at every attempt.
struct endpoint {
    std::string host = "localhost";
    std::uint16_t port = 5672;
    bool tls = false;
};

/// "host:port", an IPv6 address in brackets.
std::string to_string(const endpoint& where);

/// The options of `connection::connect`.
struct connect_options {
    /// From one URI, or several separated by commas: their hosts are tried in turn, all else is the
    /// first one's. The others may repeat its user, password, virtual host and parameters, or leave
    /// them out.
    /// *Errors*: throws std::system_error with errc::bad_uri, also if they name another of these;
    /// passwords are not in its text.
    static connect_options from_uri(std::string_view uris);

    /// By default one, on localhost.
    std::vector<endpoint> endpoints = std::vector<endpoint>(1);
    proto::connection_options protocol{};
    tls_options tls{}; ///< of the endpoints with `tls`

    /// Called on the connection's strand before each login, for example to get a token that
    /// expires. What it writes replaces `protocol.credentials`; an error ends the attempt. It must
    /// not throw then. It blocks the thread that runs the strand. It is also called to renew the
    /// secret of an open connection: before `expires_at`, and when the broker refuses an expired
    /// token. An error or exception in a renewal is only logged.
    std::function<std::error_code(proto::credentials&)> credentials_provider{};

    /// For resolving a name, for connecting to one of its addresses and for TLS, each; the login
    /// has its own deadline. A silent address holds up the next one for a quarter of a second only.
    std::chrono::milliseconds connect_timeout{10'000};

    /// Called on the connection's strand when the broker stops or resumes reading. Not called when
    /// a blocked connection ends.
    std::function<void(bool blocked, std::string_view reason)> on_blocked{};

    /// Unknown query parameters of the URIs. Each causes a warning, unless you clear this list.
    std::vector<std::string> unknown_parameters{};

    /// Called on the connection's strand with each line of the log; there is none for a message
    /// that goes well. Must not throw.
    log_callback on_log{};

    /// Your own way to an endpoint, in place of resolving and connecting: see `dial.hpp`. Called on
    /// the connection's strand for each attempt; it must not block.
    std::function<void(const dial_attempt&)> dial{};

    /// The name in a reply to queue.declare outlives that reply: it is valid while a handle on the
    /// connection or client lives, until so many other queues have been declared there.
    std::size_t queue_names_kept = 1'024;

    /// Called on the connection's strand after each login, with the endpoint that has accepted it.
    /// Must not throw.
    std::function<void(const endpoint&)> on_connected{};

    /// A consumer's consecutive acknowledgements that leave in the same write become one frame with
    /// `multiple`, which costs the broker less. See also `consumer_options::ack_delay`.
    bool merge_acks = true;

    /// The memory of bodies of 16 KiB and more is kept for later ones, up to this many bytes. What
    /// stays unused for two seconds is freed. With 0, and under AddressSanitizer, none is kept.
    std::size_t spare_bytes_max = std::size_t{128} << 20U;

    /// A client or a publisher that ends first waits for the messages that were published before.
    /// It waits while confirms keep arriving, and gives up after this time without one, connected
    /// or not. This applies to `close`, the last handle, destructors and `std::exit`. After a
    /// blocking client's `request_stop`, all waits for confirms share this time, unless it is zero.
    std::chrono::milliseconds flush_timeout{27'000};

    /// False turns `consumer_options::save_at_delivery_limit` off for all consumers, and for a
    /// client's basic.get.
    bool save_at_delivery_limit = true;
    /// False turns `consumer_options::postpone_early_tasks` off for all consumers.
    bool postpone_early_tasks = true;
};

} // namespace taskwire
