#include <common/cli/shared_options.hpp>

#include <common/cli/option_value.hpp>
#include <common/cli/takes.hpp>
#include <common/cli/text_file.hpp>
#include <common/encoding/text.hpp>
#include <common/units/duration.hpp>

#include <taskwire/uri.hpp>

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <format>
#include <string_view>
#include <system_error>

namespace taskwire::tools {

namespace {

constexpr std::chrono::seconds heartbeat_default{30};
constexpr const char* url_default = "amqp://guest:guest@localhost:5672/";

std::expected<std::chrono::seconds, std::string> parse_heartbeat(const std::string& text) {
    const auto value = parse_duration(text);
    if (!value)
        return std::unexpected(value.error());
    const auto whole = std::chrono::duration_cast<std::chrono::seconds>(*value);
    if (whole != *value || whole.count() > 0xffff)
        return std::unexpected("must be whole seconds, at most 65535s");
    return whole;
}

std::string url_list(const std::vector<std::string>& urls) {
    std::string result;
    for (const std::string& each : urls)
        result += (result.empty() ? "" : ",") + std::string(trimmed(each));
    return result;
}

struct sourced_url {
    std::string text;
    std::string source; // for messages
};

sourced_url find_url(const shared_options& options, const std::string& url_option = "--url") {
    if (!options.urls.empty())
        return {url_list(options.urls), url_option};
    if (!options.url_file.empty())
        return {read_url_file(options.url_file, url_option + "-file"), url_option + "-file"};
    const char* from_environment = std::getenv("AMQP_URL");
    const bool is_set = from_environment != nullptr && *from_environment != '\0';
    return {std::string(is_set ? trimmed(from_environment) : url_default), "$AMQP_URL"};
}

void check_urls(std::string_view urls, const std::string& source) {
    for (const std::string_view each : split_uris(urls)) {
        uri parsed;
        if (const uri_error fault = parse_uri(each, parsed))
            throw usage_error(std::format("{}: {}", source, fault.message));
    }
}

/// Called before connecting: an unreadable file is no reason to try again.
void check_readable(const char* option, const std::string& path) {
    if (!path.empty() && ::access(path.c_str(), R_OK) != 0)
        throw usage_error(std::format("{}: cannot read {}: {}", option, path,
                                      std::error_code(errno, std::generic_category()).message()),
                          exit_code::no_input);
}

/// A TLS option must not silently do nothing because the URL says amqp://.
void check_tls_is_used(const shared_options& options, const connect_options& to) {
    if (std::any_of(to.endpoints.begin(), to.endpoints.end(),
                    [](const endpoint& each) { return each.tls; }))
        return;
    const char* given = !options.cacert.empty() ? "--cacert"
                        : !options.cert.empty() ? "--cert"
                        : !options.key.empty()  ? "--key"
                        : options.insecure      ? "--insecure"
                                                : nullptr;
    if (given != nullptr)
        throw usage_error(std::format("{} needs an amqps:// URL", given));
}

void apply_tls(const shared_options& options, connect_options& to) {
    check_tls_is_used(options, to);
    if (!options.cacert.empty())
        to.tls.ca_file = options.cacert;
    if (!options.cert.empty())
        to.tls.certificate_file = options.cert;
    if (!options.key.empty())
        to.tls.key_file = options.key;
    if (const char* passphrase = std::getenv("TASKWIRE_KEY_PASSPHRASE"))
        to.tls.key_passphrase = passphrase;
    if (options.insecure)
        to.tls.insecure_no_verification = true;
    check_readable("--cacert", to.tls.ca_file);
    check_readable("--cert", to.tls.certificate_file);
    check_readable("--key", to.tls.key_file);
    to.tls.ca_pem = read_if_pipe("--cacert", to.tls.ca_file);
    to.tls.certificate_pem = read_if_pipe("--cert", to.tls.certificate_file);
    to.tls.key_pem = read_if_pipe("--key", to.tls.key_file);
}

option_group connection_options(shared_options& out) {
    return {
        "Connection",
        {{"-u,--url", takes::texts("URL", out.urls),
          "Broker URL (default: $AMQP_URL, else localhost)",
          "The form is amqp://USER:PASSWORD@HOST:PORT/VHOST, or amqps:// for TLS. The user and "
          "password default to guest. For a cluster, repeat the option or separate URLs with "
          "commas; they are tried in turn."},
         {"--url-file", takes::text("FILE", out.url_file),
          "Read the broker URL from the first line of FILE",
          "If the user or the password in FILE changes, a running command takes the new one."},
         {"--cacert", takes::text("FILE", out.cacert), "CA certificates to trust (PEM)",
          "They replace the certificate authorities of the system."},
         {"--cert", takes::text("FILE", out.cert), "Client certificate for mutual TLS (PEM)"},
         {"--key", takes::text("FILE", out.key),
          "Private key for --cert, if it is in a separate file",
          "The passphrase comes from $TASKWIRE_KEY_PASSPHRASE or the URL's `password` parameter."},
         {"--insecure", takes::nothing(out.insecure), "Do not verify the broker's TLS certificate"},
         {"--heartbeat",
          takes::parsed("TIME", out.heartbeat, parse_heartbeat, spell_duration(heartbeat_default)),
          "AMQP heartbeat interval", "0 accepts the broker's proposal.", traits::rare},
         {"--connect-timeout",
          takes::parsed("TIME", out.connect_timeout, parse_duration,
                        spell_duration(connect_options{}.connect_timeout)),
          "Time limit for connecting to one host", "", traits::rare}}};
}

option_group output_options(shared_options& out, const char* quiet_names) {
    const takes::choices<progress_choice> ways{{"auto", progress_choice::automatic},
                                               {"bar", progress_choice::bar},
                                               {"plain", progress_choice::plain},
                                               {"none", progress_choice::none}};
    return {
        "Output",
        {{quiet_names, takes::nothing(out.quiet), "Print only errors"},
         {"-v,--verbose", takes::nothing(out.verbose), "Print more detail; -vv prints even more"},
         {"--color",
          takes::parsed("WHEN", out.color, parse_color_choice, "auto", {"auto", "always", "never"}),
          "When to use colours", "WHEN is auto, always or never.", traits::rare},
         {"--progress", takes::one_of("HOW", out.progress, ways), "How to show progress",
          "HOW is auto (a bar on a terminal), bar, plain (an occasional line) or none."}}};
}

option_group other_options(shared_options& out) {
    return {
        "Other",
        {{"--config", takes::text("FILE", out.config), "Read options from FILE",
          "Each line has the form `option = value`. An option can also be set in the environment "
          "as $TASKWIRE_<OPTION>. The command line overrides the environment, which overrides the "
          "file."},
         {"-h,--help", {.target = built_in::help}, "Print a summary (-h) or this text (--help)"},
         {"--version", {.target = built_in::version}, "Print the version"}}};
}

std::string spell_reconnect(const reconnect_choice& how) {
    return how.at_most ? std::format("{}s", *how.at_most / std::chrono::seconds{1}) : "forever";
}

binding parse_binding(std::string text) {
    refuse_url(text);
    std::size_t colon = text.find(':');
    while (colon != std::string::npos && colon > 0 && text[colon - 1] == '\\')
        colon = text.erase(colon - 1, 1).find(':', colon);
    if (colon == std::string::npos)
        throw usage_error(std::format("--bind: '{}' is not of the form EXCHANGE:KEY; for an empty "
                                      "key, end it with the colon",
                                      text));
    binding result{text.substr(0, colon), text.substr(colon + 1)};
    if (const std::string fault = fault_of_name(result.exchange); !fault.empty())
        throw usage_error("--bind: EXCHANGE " + fault);
    if (const std::string fault = fault_of_name(result.key); !fault.empty() && !result.key.empty())
        throw usage_error("--bind: KEY " + fault);
    return result;
}

} // namespace

void add_shared_options(command_table& to, shared_options& options, const shared_choice& which) {
    to.groups.push_back(connection_options(options));
    to.has_own_url = &options.has_own_url;
    option_group queue{"Queue", {}};
    if (which.reconnect) {
        to.groups.back().options.push_back(
            {"--reconnect",
             takes::parsed("TIME", options.reconnect, parse_reconnect,
                           spell_reconnect(*which.reconnect), {"forever", "no"}),
             "How long to keep trying to connect", "TIME can also be forever or no."});
        queue.options = {
            {"--create", takes::nothing(options.create),
             which.creates_queue
                 ? "Create the queue if it is missing (the default without --exit-when-empty)"
                 : "Create the queue if it is missing"},
            {"--must-exist", takes::nothing(options.must_exist),
             which.creates_queue ? "Exit if the queue is missing"
                                 : "Exit if the queue is missing (the default)"}};
    }
    if (which.reconnect || which.has_bind)
        queue.options.push_back(
            {"--bind", takes::texts("EXCHANGE:KEY", options.bind),
             "Bind the queue to EXCHANGE with routing key KEY",
             "Repeat the option to add more bindings. Existing bindings are kept."});
    if (which.has_queue_type) {
        const takes::choices<queue_type> types{{"quorum", queue_type::quorum},
                                               {"classic", queue_type::classic}};
        queue.options.push_back({"--queue-type", takes::one_of("TYPE", options.type, types),
                                 "Type of the queues that are created",
                                 "TYPE is quorum or classic."});
        to.groups.push_back(std::move(queue));
    }
    to.groups.push_back(
        output_options(options, to.find("-q") == nullptr ? "-q,--quiet" : "--quiet"));
    to.groups.push_back(other_options(options));
    to.only_one.push_back({"url-file", "url"});
    to.only_one.push_back({"create", "must-exist"});
    to.only_one.push_back({"quiet", "verbose"});
}

void check(const shared_options& options) {
    if (!options.urls.empty() && !options.url_file.empty())
        throw usage_error("give either --url or --url-file");
    if (options.create && options.must_exist)
        throw usage_error("--create and --must-exist cannot be combined");
    if (options.quiet > 0 && options.verbose > 0)
        throw usage_error("--quiet and --verbose cannot be combined");
    bindings_of(options);
}

std::vector<binding> bindings_of(const shared_options& options) {
    std::vector<binding> result;
    result.reserve(options.bind.size());
    for (const std::string& each : options.bind)
        result.push_back(parse_binding(each));
    return result;
}

std::expected<reconnect_choice, std::string> parse_reconnect(const std::string& text) {
    if (text == "forever")
        return reconnect_choice{};
    if (text == "no")
        return reconnect_choice{std::chrono::milliseconds{0}};
    if (const auto time = parse_duration(text))
        return reconnect_choice{*time};
    return std::unexpected(std::format("'{}' is not forever, no, or a time such as 60s", text));
}

std::string read_url_file(const std::string& path, const std::string& option) {
    if (path.contains("://"))
        throw usage_error(option + " needs a file that holds the URL");
    const std::string content = read_text_file(option.c_str(), path);
    std::string line(trimmed(std::string_view{content}.substr(0, content.find('\n'))));
    if (line.empty())
        throw usage_error(std::format("{}: the first line of {} is empty", option, path));
    return line;
}

std::string choose_url(const shared_options& options) {
    return find_url(options).text;
}

connect_options resolve(const shared_options& options, const std::string& connection_name,
                        const std::string& url_option) {
    const auto [urls, source] = find_url(options, url_option);
    check_urls(urls, source);
    connect_options result;
    try {
        result = connect_options::from_uri(urls);
    } catch (const std::system_error& fault) { // each URL is well-formed
        const std::string_view text = fault.what();
        throw usage_error(std::format("{}: {}", source,
                                      text.substr(0, text.rfind(": " + fault.code().message()))));
    }
    // The result does not tell the library's default from a URL's value, so look at the URL again.
    uri first;
    parse_uri(split_uris(urls).front(), first);
    if (options.heartbeat)
        result.protocol.heartbeat = *options.heartbeat;
    else if (!first.query.heartbeat_s)
        result.protocol.heartbeat = heartbeat_default;
    if (options.connect_timeout)
        result.connect_timeout = *options.connect_timeout;
    result.protocol.connection_name = connection_name;
    // Without a log the library would print advice for C++ programs; the tools have their own.
    result.on_log = [](log_level, std::string_view, std::string_view) {};
    result.save_at_delivery_limit = false; // the worker makes its own copies
    result.postpone_early_tasks = false;
    apply_tls(options, result);
    return result;
}

std::vector<std::string> warnings_of(const connect_options& to) {
    std::vector<std::string> result;
    result.reserve(to.unknown_parameters.size() + 1);
    for (const std::string& key : to.unknown_parameters)
        result.push_back(std::format("ignoring the unknown URL parameter '{}'", key));
    if (to.tls.insecure_no_verification)
        result.emplace_back("the broker's certificate is not verified: an attacker on the network "
                            "could read and change the traffic");
    return result;
}

} // namespace taskwire::tools
