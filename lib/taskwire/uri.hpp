#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/toolchain.hpp>

namespace taskwire {

/// The options in the query part of an AMQP URI; nullopt or empty when the URI does not have them.
/// *Units*: as the names say.
/// *Source*: RabbitMQ's URI query parameters.
struct uri_query {
    std::optional<std::uint16_t> heartbeat_s;
    std::optional<std::uint32_t> connection_timeout_ms;
    std::optional<std::uint16_t> channel_max;
    std::optional<std::uint32_t> frame_max;
    std::vector<std::string> auth_mechanisms; ///< in the order of preference that the URI gives
    std::optional<std::string> cacertfile;
    std::optional<std::string> certfile;
    std::optional<std::string> keyfile;
    std::optional<std::string> key_password; ///< "password": that of the private key
    std::optional<bool> verify_peer;
    std::optional<std::string> server_name_indication; ///< "disable" = send none
    std::vector<std::string> unknown_keys;             ///< as written, and ignored: worth a warning
    /// The first parameter that asks for TLS, in RabbitMQ's spelling or another client's; or "".
    std::string tls_request;

    friend bool operator==(const uri_query&, const uri_query&) = default;
};

/// The parts of an AMQP URI, without defaults. Absent parts are nullopt, empty ones "".
/// *Source*: RabbitMQ's AMQP URI specification.
struct uri {
    bool tls = false;
    std::optional<std::string> user;
    std::optional<std::string> password;
    std::optional<std::string> host; ///< an IPv6 address comes without its brackets
    std::optional<std::uint16_t> port;
    std::optional<std::string> vhost;
    uri_query query;

    friend bool operator==(const uri&, const uri&) = default;
};

/// Why a URI was refused; converts to true if it was. The message quotes nothing of the URI: what
/// looks like a host or a port may be a piece of a password.
struct uri_error {
    std::string message;

    explicit operator bool() const { return !message.empty(); }
};

/// Parses `text`; `out` is assigned only on success.
/// *Errors*: returned; nothing is thrown but bad_alloc.
uri_error parse_uri(std::string_view text, uri& out);

/// Splits a list of URIs at its commas, except those in a user name or password. The result has at
/// least one element, and refers to `list`.
std::vector<std::string_view> split_uris(std::string_view list);

/// An AMQP URI with every absent part replaced by its default.
struct endpoint_options {
    bool tls = false;
    std::string user = "guest";
    std::string password = "guest";
    std::string host = "localhost";
    std::uint16_t port = 5672;
    std::string vhost = "/";
    uri_query query;
};

/// An empty vhost becomes "/" as well: `amqp://host/` means the vhost that every broker has.
endpoint_options apply_defaults(const uri& parsed);

/// A URI for people: without its query, and with *** for the password. A text that cannot be parsed
/// becomes *** as a whole.
std::string redacted(std::string_view text);

} // namespace taskwire
