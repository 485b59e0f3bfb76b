#include <queues/broker/advice.hpp>

#include <common/cli/suggested_command.hpp>
#include <common/units/duration.hpp>
#include <common/units/size.hpp>
#include <queues/broker/errors.hpp>

#include <taskwire/asio.hpp>

#include <asio/error.hpp>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <format>
#include <optional>

namespace taskwire::tools {

namespace {

std::uint64_t suggest_limit(std::uint64_t present) {
    return std::max<std::uint64_t>(2 * present, 100);
}

advice on_queue_limit(const refusal_details& found, const advice_context& context) {
    const std::uint64_t limit = found.limit.value_or(0);
    const bool is_for_vhost = !found.owner.empty();
    const std::string where =
        is_for_vhost ? std::format("vhost '{}'", found.owner) : std::string{"the cluster"};
    const std::string raise =
        is_for_vhost ? std::format(R"(rabbitmqctl set_vhost_limits {} '{{"max-queues":{}}}')"
                                   "  # add the vhost's other limits",
                                   vhost_option(found.owner), suggest_limit(limit))
                     : std::string{"cluster_queue_limit in rabbitmq.conf"};
    return {std::format("cannot create queue '{}': {} may have no more than {}", found.name, where,
                        limit),
            std::format("delete unused queues (for retry queues: {}), or "
                        "raise the limit: {}",
                        suggested_command("topology", "--prune " + shell_operands({context.queue})),
                        raise),
            exit_code::configuration};
}

advice on_channel_limit(const refusal_details& found) {
    if (!found.limit)
        return {found.words, "raise channel_max in rabbitmq.conf", exit_code::unavailable};
    if (found.owner.empty())
        return {std::format("node '{}' allows no more than {} channels", found.name, *found.limit),
                "close some, or raise channel_max_per_node in rabbitmq.conf",
                exit_code::unavailable};
    return {std::format("user '{}' may open no more than {} channels", found.owner, *found.limit),
            "to raise the limit: rabbitmqctl set_user_limits " +
                shell_operands({found.owner, std::format(R"({{"max-channels":{}}})",
                                                         suggest_limit(*found.limit))}),
            exit_code::unavailable};
}

advice on_ack_timeout(std::optional<std::uint64_t> limit_ms, const advice_context& context) {
    const std::string allowed =
        limit_ms ? std::format(" than the {} that the broker allows",
                               format_duration(std::chrono::milliseconds(*limit_ms)))
                 : " than the broker allows";
    std::string remedy = "raise consumer_timeout on the broker";
    if (context.tool.ends_with("worker"))
        remedy = std::format("set --ack-deadline to {}, {}, or give --timeout",
                             limit_ms ? spell_duration(std::chrono::milliseconds(*limit_ms))
                                      : "the broker's limit",
                             remedy);
    return {std::format("a task ran longer{}; it has been requeued", allowed), remedy,
            exit_code::temporary};
}

std::optional<advice> on_refused_request(const refusal_details& found,
                                         const advice_context& context) {
    const std::string& name = found.name.empty() ? context.queue : found.name;
    // Prefer the user that the broker names, because --url-file may have changed the login. The
    // broker truncates long texts, so the name counts only if its closing quote is present.
    const std::string& user =
        found.words.ends_with('\'') && !found.owner.empty() ? found.owner : context.user;
    switch (found.kind) {
    case refusal_kind::no_queue:
        return advice{
            std::format("queue '{}' does not exist", name),
            std::format("start a worker first, or create it: {}",
                        suggested_command("producer",
                                          "--create " + shell_operands({name}) + " </dev/null")),
            exit_code::configuration};
    case refusal_kind::no_exchange:
        return advice{std::format("exchange '{}' does not exist", name),
                      "declare it first; taskwire creates queues, but not exchanges",
                      exit_code::configuration};
    case refusal_kind::different_queue:
        return advice{
            std::format("queue '{}' exists with different arguments: {}", name, found.words),
            "use it without --create, or delete it so that it is created again",
            exit_code::configuration};
    case refusal_kind::exclusive_consumer:
        return advice{std::format("queue '{}' has an exclusive consumer", name),
                      "stop that consumer, or use another queue", exit_code::configuration};
    case refusal_kind::reserved_name:
        return advice{found.words, "names that start with 'amq.' are reserved; choose another name",
                      exit_code::configuration};
    case refusal_kind::internal_exchange:
        return advice{found.words, "publish to an exchange that is bound to it",
                      exit_code::configuration};
    case refusal_kind::no_permission:
        return advice{
            std::format("user '{}' has no {} permission for {}", user, found.permission, name),
            std::format("its {} pattern must match that name; to see it: rabbitmqctl "
                        "list_user_permissions {}",
                        found.permission, shell_operands({user})),
            exit_code::no_permission};
    case refusal_kind::queue_limit:
        return on_queue_limit(found, context);
    case refusal_kind::ack_timeout:
        return on_ack_timeout(found.limit, context);
    case refusal_kind::size_limit:
        if (const auto size = refused_size(found.words); size && found.limit)
            return advice{
                std::format("a task is {}; the broker accepts {}", format_size(*size),
                            format_size(*found.limit)),
                "raise max_message_size on the broker, or skip such tasks with --max-size",
                exit_code::failed_tasks};
        [[fallthrough]];
    default:
        return std::nullopt;
    }
}

advice on_not_allowed(const refusal_details& found, const advice_context& context) {
    switch (found.kind) {
    case refusal_kind::no_vhost:
        return {
            std::format("no vhost '{}'", context.vhost),
            std::format("the default vhost is written %2f; create one: rabbitmqctl add_vhost {}",
                        shell_operands({context.vhost})),
            exit_code::no_permission};
    case refusal_kind::channel_limit:
        return on_channel_limit(found);
    case refusal_kind::connection_limit:
        return {found.words, "close connections, or raise the limit", exit_code::unavailable};
    case refusal_kind::no_vhost_permission:
        return {std::format("user '{}' may not use vhost '{}'", context.user, context.vhost),
                std::format("to grant it all permissions: rabbitmqctl set_permissions {} {}",
                            vhost_option(context.vhost),
                            shell_operands({context.user, ".*", ".*", ".*"})),
                exit_code::no_permission};
    default:
        return {found.words, {}, exit_code::no_permission};
    }
}

bool is_latin_1(std::string_view utf8) {
    return std::ranges::all_of(utf8, [](unsigned char each) { return each < 0xc4; });
}

advice on_reply_code(const close_reason& why, const advice_context& context) {
    const refusal_details found = parse_refusal(why);
    if (auto known = on_refused_request(found, context))
        return *std::move(known);
    const std::string& queue = found.name.empty() ? context.queue : found.name;
    switch (static_cast<reply_code>(why.code.value())) {
    case reply_code::not_found:
        if (found.kind == refusal_kind::node_down)
            return {std::format("the node of queue '{}' is down", queue),
                    "start that node; a quorum queue needs a majority of its nodes",
                    exit_code::unavailable};
        return {std::format("cannot know whether queue '{}' exists: {}", queue, found.words),
                "check the broker's log", exit_code::unavailable};
    case reply_code::precondition_failed:
        return {"the broker refused: " + found.words, {}, exit_code::configuration};
    case reply_code::access_refused:
        return {
            std::format("user '{}': {}", context.user, found.words), {}, exit_code::no_permission};
    case reply_code::not_allowed:
        return on_not_allowed(found, context);
    case reply_code::resource_locked:
        return {std::format("queue '{}' is exclusive to another connection", context.queue),
                "use another queue, or close that connection", exit_code::configuration};
    case reply_code::no_route:
        return {found.words, {}, exit_code::failed_tasks};
    case reply_code::connection_forced:
        return {
            std::format("the broker at {} closed the connection: {}", context.hosts, found.words),
            "the broker is shutting down, or an operator closed the connection",
            exit_code::unavailable};
    case reply_code::internal_error:
        // Source: RabbitMQ 3.13.7, rabbit_binary_generator.erl, amqp_exception_explanation/2.
        if (!is_latin_1(queue + context.vhost))
            return {std::format("{}: {} (RabbitMQ 3.13 fails on names outside Latin-1)",
                                context.hosts, why.text),
                    "on that version, use another name or upgrade the broker",
                    exit_code::unavailable};
        [[fallthrough]];
    default:
        return {
            std::format("{}: {}", context.hosts, why.text.empty() ? why.code.message() : why.text),
            {},
            exit_code::unavailable};
    }
}

/// Advice for a TLS error, with its details.
advice on_tls_code(errc code, std::string_view text, const advice_context& context) {
    // The text of tls_required does not name the server.
    const bool is_named = !text.empty() && code != errc::tls_required;
    const std::string problem =
        std::format("{}: {}", std::error_code{code}.message(), is_named ? text : context.hosts);
    switch (code) {
    case errc::certificate_expired:
        return {problem, "renew the broker's certificate, or check this machine's clock",
                exit_code::unavailable};
    case errc::certificate_not_yet_valid:
        return {problem,
                "check the clock of this machine and of the one that issued the certificate",
                exit_code::unavailable};
    case errc::certificate_untrusted:
        return {problem, "if you trust its issuer, pass the CA certificate with --cacert",
                exit_code::unavailable};
    case errc::certificate_wrong_name:
        return {problem,
                "use one of the certificate's names in --url; if none is right, this is the wrong "
                "server",
                exit_code::unavailable};
    case errc::certificate_revoked:
    case errc::certificate_refused:
        return {problem, "replace the broker's certificate", exit_code::unavailable};
    case errc::client_certificate_refused:
        return {problem, "give --cert and --key, issued by a CA that the broker trusts",
                exit_code::no_permission};
    case errc::tls_not_spoken:
        return {problem,
                "use amqp:// for a port without TLS (usually 5672), or the TLS port (usually 5671)",
                exit_code::unavailable};
    case errc::tls_required:
        return {problem, "use amqps:// in --url or $AMQP_URL", exit_code::unavailable};
    case errc::tls_options_refused:
        return {problem, "check --cacert, --cert, --key and $TASKWIRE_KEY_PASSPHRASE",
                exit_code::configuration};
    default:
        return {problem, "check the broker's log", exit_code::unavailable};
    }
}

advice on_our_code(errc code, std::string_view text, const advice_context& context) {
    switch (code) {
    case errc::login_refused:
        if (text.contains("initial_frame_max"))
            return {
                std::format(
                    "{} closed the connection during the login; the credentials may be too long",
                    context.hosts),
                "a long token needs a higher initial_frame_max in the broker's rabbitmq.conf",
                exit_code::no_permission};
        if (context.user.empty())
            return {std::format("login refused at {}", context.hosts),
                    "the URL has no user; if its password is a token, that may have expired",
                    exit_code::no_permission};
        return {std::format("login refused for user '{}' at {}", context.user, context.hosts),
                "check the user and the password in the URL; 'guest' works only from localhost",
                exit_code::no_permission};
    case errc::no_common_mechanism:
        return {std::format("no login mechanism in common with {}: {}", context.hosts, text),
                {},
                exit_code::no_permission};
    case errc::handshake_timed_out:
        return {std::format("{} accepted the connection but does not answer", context.hosts),
                "use amqps:// for a TLS port and amqp:// for a plain one; the broker may also be "
                "overloaded",
                exit_code::unavailable};
    case errc::tls_options_refused:
    case errc::certificate_expired:
    case errc::certificate_not_yet_valid:
    case errc::certificate_untrusted:
    case errc::certificate_wrong_name:
    case errc::certificate_revoked:
    case errc::certificate_refused:
    case errc::client_certificate_refused:
    case errc::tls_not_spoken:
    case errc::tls_required:
    case errc::tls_failed:
        return on_tls_code(code, text, context);
    case errc::version_mismatch:
    case errc::bad_frame_end:
    case errc::unknown_frame_type:
    case errc::frame_too_large:
        return {std::format("the server at {} does not speak AMQP 0-9-1", context.hosts),
                "the usual port is 5672; 15672 is the management UI", exit_code::unavailable};
    case errc::request_timed_out:
        return {std::format("the broker at {} did not answer in time", context.hosts),
                "it may be overloaded, or the node of the queue may be down",
                exit_code::unavailable};
    case errc::channels_exhausted:
        return {"the connection has reached its limit on channels",
                "raise channel_max in the URL or in rabbitmq.conf", exit_code::unavailable};
    case errc::heartbeat_missed:
        return {std::format("the broker at {} has been silent for two heartbeats", context.hosts),
                "check the network between this machine and the broker", exit_code::unavailable};
    case errc::confirms_missed:
        return {std::format("the node at {} confirms nothing, and may be cut off from its cluster",
                            context.hosts),
                "see rabbitmqctl cluster_status, or raise --confirm-timeout if it is only slow",
                exit_code::unavailable};
    case errc::connection_lost:
        return {std::format("the connection to {} was lost", context.hosts),
                "check the broker's log", exit_code::unavailable};
    default:
        return {std::format("{}: {}", context.hosts,
                            text.empty() ? std::error_code{code}.message() : std::string(text)),
                {},
                exit_code::unavailable};
    }
}

advice on_system_code(std::error_code code, const advice_context& context) {
    if (code == asio::error::connection_refused)
        return {std::format("no broker at {}", context.hosts),
                "is RabbitMQ running? set --url or $AMQP_URL", exit_code::unavailable};
    if (code == asio::error::host_not_found || code == asio::error::no_data ||
        code == asio::error::host_not_found_try_again)
        return {std::format("cannot resolve the host name in {}", context.hosts),
                "check --url or $AMQP_URL, and DNS", exit_code::unavailable};
    if (code == asio::error::no_descriptors)
        return {std::format("cannot open a socket for {}; there may be too many open files",
                            context.hosts),
                "check the limit with ulimit -n", exit_code::temporary};
    if (code == asio::error::timed_out)
        return {std::format("timed out connecting to {}", context.hosts),
                "check --url and firewalls, or raise --connect-timeout", exit_code::unavailable};
    if (code == asio::error::host_unreachable || code == asio::error::network_unreachable)
        return {std::format("cannot reach {}: {}", context.hosts, code.message()),
                "check the network, --url or $AMQP_URL", exit_code::unavailable};
    if (code == asio::error::eof || code == asio::error::connection_reset ||
        code == asio::error::broken_pipe)
        return {std::format("the connection to {} was lost", context.hosts),
                "check the broker's log", exit_code::unavailable};
    return {std::format("{}: {}", context.hosts, code.message()), {}, exit_code::unavailable};
}

/// True for the errors after which the next host is tried. Such an error describes only the last
/// host.
bool is_failure_to_connect(std::error_code code) {
    return code == asio::error::connection_refused || code == asio::error::host_not_found ||
           code == asio::error::no_data || code == asio::error::host_not_found_try_again ||
           code == asio::error::timed_out || code == asio::error::host_unreachable ||
           code == asio::error::network_unreachable || code == errc::handshake_timed_out;
}

} // namespace

advice_context make_advice_context(std::string tool, const connect_options& to, std::string queue) {
    std::string hosts;
    for (const endpoint& each : to.endpoints)
        hosts += (hosts.empty() ? "" : ", ") + to_string(each);
    const char* const url = std::getenv("AMQP_URL");
    const bool lacks_workers_url = std::getenv("TASK_SLOT") != nullptr &&
                                   (url == nullptr || *url == '\0') && hosts == "localhost:5672";
    return {std::move(tool),          std::move(hosts), to.protocol.credentials.user,
            to.protocol.virtual_host, std::move(queue), lacks_workers_url};
}

advice advise(std::error_code code, std::string_view text, const advice_context& context) {
    if (code.category() == reply_category())
        return on_reply_code({code, std::string(text), !text.empty(), {}}, context);
    advice result = code.category() == taskwire_category()
                        ? on_our_code(static_cast<errc>(code.value()), text, context)
                        : on_system_code(code, context);
    if (context.lacks_workers_url && (is_failure_to_connect(code) || code == errc::login_refused ||
                                      code == std::errc::address_not_available))
        result.remedy = "a task's command does not inherit the broker's URL; give its worker "
                        "--pass-url, or set --url";
    return result;
}

advice advise(const error& fault, const advice_context& context) {
    const close_reason* reason = fault.reason();
    // The reason why a channel was closed helps more than "the channel is closed".
    if (reason != nullptr && reason->code)
        return advise(*reason, context);
    return advise(fault.code(), {}, context);
}

advice advise(const close_reason& why, const advice_context& context) {
    advice_context narrowed = context;
    if (!why.endpoint.empty())
        narrowed.hosts = why.endpoint;
    advice result = why.code.category() == reply_category() ? on_reply_code(why, narrowed)
                                                            : advise(why.code, why.text, narrowed);
    if (narrowed.hosts != context.hosts && is_failure_to_connect(why.code))
        result.problem += std::format(" (tried {})", context.hosts);
    return result;
}

advice missing_queue(const std::string& queue) {
    return {std::format("queue '{}' does not exist", queue),
            "check the name, and the vhost in the URL", exit_code::configuration};
}

std::string describe_new_queue(const std::string& queue, const std::string& failed_queue) {
    return std::format("created queue '{0}', and '{1}' for tasks that fail; other clients must "
                       "declare '{0}' passively, or not at all",
                       queue, failed_queue);
}

std::string describe_blocked(bool blocked, std::string_view reason) {
    if (!blocked)
        return "the broker accepts messages again";
    return reason.empty() ? "broker paused publishers; waiting"
                          : std::format("broker paused publishers: {}; waiting", reason);
}

} // namespace taskwire::tools
