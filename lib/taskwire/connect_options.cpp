#include <taskwire/connect_options.hpp>

#include <algorithm>
#include <optional>
#include <ranges>
#include <set>

#include <taskwire/error.hpp>
#include <taskwire/uri.hpp>

namespace taskwire {

std::string to_string(const endpoint& where) {
    const bool bare_ipv6 = where.host.find(':') != std::string::npos;
    return (bare_ipv6 ? "[" + where.host + "]" : where.host) + ":" + std::to_string(where.port);
}

namespace {

uri parse_one(std::string_view text) {
    uri parsed;
    if (const auto fault = parse_uri(text, parsed))
        throw std::system_error{errc::bad_uri, fault.message};
    constexpr std::uint32_t timeout_min_ms = 100; // some clients count seconds there
    if (const auto timeout_ms = parsed.query.connection_timeout_ms;
        timeout_ms && *timeout_ms < timeout_min_ms)
        throw std::system_error{
            errc::bad_uri, "connection_timeout is in milliseconds, and must be at least " +
                               std::to_string(timeout_min_ms) + "; for seconds, add three zeros"};
    return parsed;
}

/// A URI may leave out what the first one says, but must not say otherwise: it would be ignored.
void check_agreement(const uri& other, const connect_options& with) {
    const auto differs = [](const std::optional<std::string>& given, const std::string& used) {
        return given && *given != used;
    };
    const auto& protocol = with.protocol;
    if (differs(other.user, protocol.credentials.user) ||
        differs(other.password, protocol.credentials.password) ||
        (other.vhost && apply_defaults(other).vhost != protocol.virtual_host))
        throw std::system_error{
            errc::bad_uri, "these URLs differ in user, password or vhost; all must have the same"};
}

/// The `name=value` pairs of a URI's query.
std::set<std::string_view> parameters_of(std::string_view text) {
    std::set<std::string_view> parameters;
    if (const std::size_t query = text.find('?'); query != std::string_view::npos)
        for (const auto each : std::views::split(text.substr(query + 1), '&'))
            if (!each.empty())
                parameters.emplace(each);
    return parameters;
}

/// The error leaves out the value, which may be a password.
void check_parameters(std::string_view other, std::string_view first) {
    const auto used = parameters_of(first);
    for (const std::string_view each : parameters_of(other))
        if (!used.contains(each))
            throw std::system_error{
                errc::bad_uri,
                "these URLs differ in the parameter '" +
                    std::string{each.substr(0, each.find('='))} +
                    "'; give it in the first URL, whose parameters apply to every host"};
}

void apply(const endpoint_options& from, connect_options& to) {
    auto& protocol = to.protocol;
    protocol.credentials = {from.user, from.password};
    protocol.virtual_host = from.vhost;
    const auto& query = from.query;
    if (query.heartbeat_s)
        protocol.heartbeat = std::chrono::seconds{*query.heartbeat_s};
    if (query.channel_max)
        protocol.channel_max = *query.channel_max;
    if (query.frame_max)
        protocol.frame_max = *query.frame_max;
    if (query.connection_timeout_ms)
        to.connect_timeout = std::chrono::milliseconds{*query.connection_timeout_ms};
    if (!query.auth_mechanisms.empty())
        protocol.mechanisms = query.auth_mechanisms;
    to.tls.ca_file = query.cacertfile.value_or("");
    to.tls.certificate_file = query.certfile.value_or("");
    to.tls.key_file = query.keyfile.value_or("");
    to.tls.key_passphrase = query.key_password.value_or("");
    to.tls.insecure_no_verification = !query.verify_peer.value_or(true);
    if (query.server_name_indication == "disable")
        to.tls.send_server_name = false;
    else
        to.tls.server_name = query.server_name_indication.value_or("");
    to.unknown_parameters = query.unknown_keys;
}

} // namespace

connect_options connect_options::from_uri(std::string_view uris) {
    connect_options result;
    result.endpoints.clear();
    std::string tls_request;
    const auto list = split_uris(uris);
    for (const std::string_view each : list) {
        const auto parsed = parse_one(each);
        const auto one = apply_defaults(parsed);
        if (result.endpoints.empty())
            apply(one, result);
        else
            check_agreement(parsed, result);
        result.endpoints.push_back({one.host, one.port, one.tls});
        if (tls_request.empty())
            tls_request = parsed.query.tls_request;
    }
    const bool has_tls = std::ranges::any_of(result.endpoints, &endpoint::tls);
    if (has_tls && !std::ranges::all_of(result.endpoints, &endpoint::tls))
        throw std::system_error{errc::bad_uri,
                                "these URLs mix amqps:// and amqp://, which would send the "
                                "password unencrypted; use amqps:// in all of them"};
    if (!tls_request.empty() && !has_tls)
        throw std::system_error{
            errc::bad_uri,
            "the parameter '" + tls_request +
                "' asks for TLS, but amqp:// "
                "would send the password unencrypted; use amqps://, or remove the parameter"};
    for (const std::string_view each : list)
        check_parameters(each, list.front());
    return result;
}

} // namespace taskwire
