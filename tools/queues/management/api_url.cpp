#include <queues/management/api_url.hpp>

#include <common/cli/takes.hpp>
#include <common/cli/text_file.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>

#include <taskwire/uri.hpp>

#include <asio/ip/address.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::management {

namespace {

[[noreturn]] void refuse(const std::string& problem) {
    throw usage_error("--api-url: " + problem);
}

/// Parses --api-url with the AMQP URI parser, because only the scheme and the path differ. The path
/// is returned in `path`.
uri parse_url(std::string_view text, std::string& path) {
    if (!text.starts_with("http://") && !text.starts_with("https://"))
        refuse("it must start with http:// or https://, as in http://localhost:15672");
    const std::size_t path_at =
        std::min(text.find_first_of("/?#", text.find("//") + 2), text.size());
    if (text.find('@', path_at) != std::string_view::npos)
        refuse("a '/', '?' or '#' in the user name or password must be written %2f, %3f or %23");
    // A URL that was copied from the management UI has a fragment.
    text = text.substr(0, text.find('#'));
    const std::size_t query_at = std::min(text.find('?'), text.size());
    const std::string as_amqp =
        std::format("amqp{}{}", text.substr(4, path_at - 4), text.substr(query_at));
    uri result;
    if (const uri_error fault = parse_uri(as_amqp, result))
        refuse(fault.message);
    if (!result.host)
        refuse("the host is missing");
    uri_query allowed;
    if (result.tls) {
        allowed.cacertfile = result.query.cacertfile;
        allowed.tls_request = result.query.tls_request;
    }
    if (result.query != allowed)
        refuse("its only parameter is cacertfile, which needs https://");
    path = text.substr(path_at, query_at - path_at);
    if (std::ranges::any_of(*result.host + path, [](unsigned char c) { return c <= ' '; }))
        refuse("the host and path must not contain spaces or control characters");
    for (const std::string_view suffix : {"/", "/api"})
        if (path.ends_with(suffix))
            path.resize(path.size() - suffix.size());
    return result;
}

bool is_loopback(const std::string& host) {
    std::error_code is_name;
    return host == "localhost" || asio::ip::make_address(host, is_name).is_loopback();
}

void check_broker_login(const uri& url, const endpoint& server, const connect_options& broker) {
    const bool has_password = broker.protocol.mechanisms != std::vector<std::string>{"EXTERNAL"};
    if (!has_password || (url.user && url.user != broker.protocol.credentials.user))
        refuse("it needs a user and a password, as in https://USER:PASSWORD@HOST");
    if (std::ranges::any_of(broker.endpoints, &endpoint::tls) && !server.tls &&
        !is_loopback(server.host))
        refuse("http:// would send the password of the amqps:// URL unencrypted; use https://, or "
               "give this URL its own user and password");
}

} // namespace

std::string api_address::url() const {
    const endpoint& server = connection.endpoints.front();
    return std::format("{}://{}{}", server.tls ? "https" : "http", to_string(server), path);
}

void add_api_option(command_table& table, std::string& url) {
    for (option_group& group : table.groups) {
        const auto before = std::ranges::find(group.options, "--url-file", &option::names);
        if (before != group.options.end())
            group.options.insert(
                before + 1,
                {"--api-url", takes::text("URL", url), "URL of RabbitMQ's management API",
                 "For example, http://localhost:15672. The API is only read, for the lists of "
                 "queues and policies. The user and password default to those of --url, and the "
                 "user needs the tag `management`."});
    }
}

std::optional<api_address> resolve_api(const std::string& url, const connect_options& broker) {
    if (url.empty())
        return std::nullopt;
    api_address result{broker, {}};
    const uri parsed = parse_url(trimmed(url), result.path);
    const endpoint server{parsed.host.value_or(""), parsed.port.value_or(parsed.tls ? 443 : 80),
                          parsed.tls};
    result.connection.endpoints = {server};
    result.has_own_login = parsed.password.has_value();
    if (parsed.user && parsed.password)
        result.connection.protocol.credentials = {*parsed.user, *parsed.password};
    else
        check_broker_login(parsed, server, broker);
    tls_options& tls = result.connection.tls;
    if (parsed.query.cacertfile) {
        tls.ca_file = *parsed.query.cacertfile;
        tls.ca_pem = read_if_pipe("--api-url", tls.ca_file);
    }
    if (std::ranges::count(broker.endpoints, server.host, &endpoint::host) == 0) {
        tls.server_name.clear();
        tls.send_server_name = true;
    }
    return result;
}

} // namespace taskwire::tools::management
