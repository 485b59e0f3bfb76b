#include <taskwire/uri.hpp>

#include <taskwire/detail/transport/percent.hpp>

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

namespace taskwire {

namespace {

using detail::equal_ignoring_case;
using detail::hex_value;
using detail::is_digit;
using detail::percent_decode;

constexpr std::size_t npos = std::string_view::npos;
constexpr std::size_t short_string_size_max = 255;
constexpr std::uint32_t frame_size_min = 4096;

template <typename Number>
bool parse_number(std::string_view text, Number& out) {
    if (text.empty() || !std::all_of(text.begin(), text.end(), is_digit))
        return false;
    return std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc{};
}

/// Splits at the first `separator`; without one, everything is the head and `found` is false.
struct split_result {
    std::string_view head;
    std::string_view tail;
    bool found = false;
};

split_result split(std::string_view text, char separator) {
    const std::size_t at = text.find(separator);
    if (at == npos)
        return {text, {}, false};
    return {text.substr(0, at), text.substr(at + 1), true};
}

/// Does an '@' behind it rather end a password with an unescaped '/' or '?'? In "me:12/34@mq1" the
/// user looks like a host with a port, and in "me:a@b/c@mq1" the password like a host, which would
/// be shown. Only AMQP's own ports leave no doubt.
bool is_half_a_password(std::string_view authority) {
    const std::size_t colon = authority.find(':');
    const std::size_t at = authority.find('@');
    if (colon == npos || authority.front() == '[')
        return false;
    const std::string_view port = authority.substr(colon + 1);
    return at == npos ? port != "5671" && port != "5672" : colon < at;
}

/// The comma that ends the first URI of a list, or npos.
std::size_t find_uri_end(std::string_view list) {
    const std::size_t comma = list.find(',');
    const std::size_t scheme_end = list.find("://");
    if (scheme_end >= comma)
        return comma;
    const std::size_t authority = scheme_end + 3;
    const std::size_t at = list.find('@', authority);
    const bool has_user_info =
        at < list.find("://", authority) && comma < list.find_first_of("/?", authority);
    return has_user_info ? list.find(',', at) : comma;
}

/// True for RabbitMQ's TLS parameters, those of aio-pika, and all that begin with "ssl" or "tls",
/// unless the value turns the feature off.
bool asks_for_tls(std::string_view key, std::string_view value) {
    const auto is_among = [](std::string_view word, std::initializer_list<std::string_view> words) {
        return std::ranges::any_of(words,
                                   [word](auto each) { return equal_ignoring_case(word, each); });
    };
    const bool is_tls_key =
        is_among(key.substr(0, 3), {"ssl", "tls"}) ||
        is_among(key, {"cacertfile", "certfile", "keyfile", "verify", "server_name_indication",
                       "cafile", "capath", "cadata", "use_ssl", "use_tls"});
    return is_tls_key && !is_among(value, {"0", "false", "no", "off", "disable", "verify_none"});
}

/// The parser. Each part returns what is wrong, or "" if nothing is. The texts name the part but
/// never quote it: what looks like a port may be half of a password with an unescaped '/'.
class parser {
  public:
    std::string parse(std::string_view text);
    uri take() { return std::move(out_); }

  private:
    std::string parse_authority(std::string_view text);
    std::string parse_user_info(std::string_view text);
    std::string parse_host(std::string_view text);
    std::string parse_ip_literal(std::string_view text);
    std::string parse_port(std::string_view text);
    std::string parse_path(std::string_view text);
    std::string parse_query(std::string_view text);
    std::string parse_parameter(std::string_view raw_key, std::string_view raw_value);
    bool parse_numbers(std::string_view key, std::string_view value, std::string& error);
    bool parse_strings(std::string_view key, const std::string& value, std::string& error);

    uri out_;
};

std::string parser::parse(std::string_view text) {
    if (std::any_of(text.begin(), text.end(), [](char c) {
            return static_cast<unsigned char>(c) <= ' ' || static_cast<unsigned char>(c) == 0x7f;
        })) {
        return "spaces and control characters must be written as %20 and the like";
    }
    const std::size_t scheme_end = text.find("://");
    const std::string_view scheme = text.substr(0, scheme_end == npos ? 0 : scheme_end);
    out_.tls = equal_ignoring_case(scheme, "amqps");
    if (!out_.tls && !equal_ignoring_case(scheme, "amqp"))
        return "it must start with amqp:// or amqps://";
    const std::string_view rest = text.substr(scheme_end + 3);
    if (rest.find('#') != npos)
        return "a '#' must be written %23";
    const std::size_t authority_end = std::min(rest.find_first_of("/?"), rest.size());
    const std::string_view authority = rest.substr(0, authority_end);
    if (rest.find('@', authority_end) != npos && is_half_a_password(authority)) {
        return "a '/' or '?' in the user name or password must be written %2f or %3f, and an '@' "
               "after the host %40";
    }
    std::string error = parse_authority(authority);
    const split_result query = split(rest.substr(authority_end), '?');
    if (error.empty())
        error = parse_path(query.head);
    return error.empty() ? parse_query(query.tail) : error;
}

std::string parser::parse_authority(std::string_view text) {
    const std::size_t at = text.find('@');
    if (at == npos)
        return parse_host(text);
    if (text.find('@', at + 1) != npos)
        return "an '@' in the user name or password must be written %40";
    const std::string error = parse_user_info(text.substr(0, at));
    return error.empty() ? parse_host(text.substr(at + 1)) : error;
}

std::string parser::parse_user_info(std::string_view text) {
    const split_result parts = split(text, ':');
    if (!percent_decode(parts.head, out_.user.emplace()))
        return "bad % escape in the user name";
    if (parts.found && !percent_decode(parts.tail, out_.password.emplace()))
        return "bad % escape in the password";
    return {};
}

std::string parser::parse_host(std::string_view text) {
    if (text.starts_with('['))
        return parse_ip_literal(text);
    if (text.find_first_of("[]") != npos)
        return "brackets in the host must enclose a whole IPv6 address";
    const split_result parts = split(text, ':');
    if (parts.tail.find(':') != npos)
        return "more than one ':' in the host; an IPv6 address needs brackets: [::1]";
    if (!parts.head.empty() && !percent_decode(parts.head, out_.host.emplace()))
        return "bad % escape in the host";
    return parse_port(parts.tail);
}

std::string parser::parse_ip_literal(std::string_view text) {
    const std::size_t end = text.find(']');
    if (end == npos)
        return "the IPv6 address lacks its closing bracket";
    const std::string_view inner = text.substr(1, end - 1);
    // A zone (fe80::1%25eth0) follows the address; its '%' is itself written %25.
    const std::string_view address = inner.substr(0, std::min(inner.find('%'), inner.size()));
    const bool plausible = std::count(address.begin(), address.end(), ':') >= 2 &&
                           std::all_of(address.begin(), address.end(), [](char c) {
                               return hex_value(c) >= 0 || c == ':' || c == '.';
                           });
    if (!plausible || !percent_decode(inner, out_.host.emplace()))
        return "the text in brackets is not an IPv6 address";
    const std::string_view rest = text.substr(end + 1);
    if (!rest.empty() && !rest.starts_with(':'))
        return "only a port may follow the bracketed address";
    return rest.empty() ? std::string{} : parse_port(rest.substr(1));
}

std::string parser::parse_port(std::string_view text) {
    if (text.empty())
        return {};
    if (!parse_number(text, out_.port.emplace()) || *out_.port == 0)
        return "the port must be a number from 1 to 65535";
    return {};
}

std::string parser::parse_path(std::string_view text) {
    if (text.empty())
        return {};
    const std::string_view segment = text.substr(1);
    if (segment == "/") { // as Celery writes the vhost "/"
        out_.vhost = segment;
        return {};
    }
    if (segment.find('/') != npos)
        return "the vhost is one segment; a '/' in it must be written %2f";
    if (!percent_decode(segment, out_.vhost.emplace()))
        return "bad % escape in the vhost";
    if (out_.vhost->size() > short_string_size_max)
        return "the vhost is longer than 255 bytes";
    return {};
}

std::string parser::parse_query(std::string_view text) {
    while (!text.empty()) {
        const split_result piece = split(text, '&');
        text = piece.tail;
        const split_result parameter = split(piece.head, '=');
        if (parameter.head.empty())
            continue;
        if (std::string error = parse_parameter(parameter.head, parameter.tail); !error.empty())
            return error;
    }
    return {};
}

std::string parser::parse_parameter(std::string_view raw_key, std::string_view raw_value) {
    std::string key;
    std::string value;
    if (!percent_decode(raw_key, key) || !percent_decode(raw_value, value))
        return "bad % escape in the query";
    if (out_.query.tls_request.empty() && asks_for_tls(key, value))
        out_.query.tls_request = raw_key;
    std::string error;
    if (parse_numbers(key, value, error) || parse_strings(key, value, error))
        return error;
    out_.query.unknown_keys.emplace_back(raw_key);
    return {};
}

/// True when the function knows `key`; the same for those below.
bool parser::parse_numbers(std::string_view key, std::string_view value, std::string& error) {
    const auto store = [&]<typename Number>(std::optional<Number>& into) {
        if (into.has_value()) {
            error = std::string(key) + " is given twice";
        } else if (!parse_number(value, into.emplace())) {
            error = std::string(key) + " must be a whole number from 0 to " +
                    std::to_string(std::numeric_limits<Number>::max());
        }
    };
    if (key == "heartbeat") {
        store(out_.query.heartbeat_s);
    } else if (key == "connection_timeout") {
        store(out_.query.connection_timeout_ms);
    } else if (key == "channel_max") {
        store(out_.query.channel_max);
    } else if (key == "frame_max") {
        store(out_.query.frame_max);
        const std::uint32_t size = out_.query.frame_max.value_or(0);
        if (error.empty() && size != 0 && size < frame_size_min)
            error = "frame_max must be 0 (no limit) or at least 4096";
    } else {
        return false;
    }
    return true;
}

bool parser::parse_strings(std::string_view key, const std::string& value, std::string& error) {
    if (key == "auth_mechanism") {
        if (value.empty())
            error = "auth_mechanism is empty";
        out_.query.auth_mechanisms.push_back(value);
        return true;
    }
    if (key == "verify") {
        if (out_.query.verify_peer.has_value())
            error = "verify is given twice";
        else if (value != "verify_peer" && value != "verify_none")
            error = "verify must be verify_peer or verify_none";
        out_.query.verify_peer = value == "verify_peer";
        return true;
    }
    const std::pair<std::string_view, std::optional<std::string>*> places[] = {
        {"cacertfile", &out_.query.cacertfile},
        {"certfile", &out_.query.certfile},
        {"keyfile", &out_.query.keyfile},
        {"password", &out_.query.key_password},
        {"server_name_indication", &out_.query.server_name_indication},
    };
    for (const auto& [name, place] : places) {
        if (key != name)
            continue;
        if (place->has_value())
            error = std::string(name) + " is given twice";
        else if (value.empty() && name != "password")
            error = std::string(name) + " is empty";
        *place = value;
        return true;
    }
    return false;
}

} // namespace

uri_error parse_uri(std::string_view text, uri& out) {
    parser parsing;
    const std::string problem = parsing.parse(text);
    if (problem.empty()) {
        out = parsing.take();
        return {};
    }
    return {"bad URL: " + problem};
}

std::vector<std::string_view> split_uris(std::string_view list) {
    std::vector<std::string_view> uris;
    while (true) {
        const std::size_t end = find_uri_end(list);
        uris.push_back(list.substr(0, end));
        if (end == npos)
            return uris;
        list.remove_prefix(end + 1);
    }
}

endpoint_options apply_defaults(const uri& parsed) {
    endpoint_options options;
    options.tls = parsed.tls;
    options.user = parsed.user.value_or(options.user);
    options.password = parsed.password.value_or(options.password);
    options.host = parsed.host.value_or(options.host);
    options.port = parsed.port.value_or(parsed.tls ? 5671 : 5672);
    options.vhost = parsed.vhost.value_or("").empty() ? "/" : *parsed.vhost;
    options.query = parsed.query;
    for (std::string& mechanism : options.query.auth_mechanisms)
        std::transform(mechanism.begin(), mechanism.end(), mechanism.begin(), detail::upper);
    return options;
}

std::string redacted(std::string_view text) {
    uri parsed;
    if (parse_uri(text, parsed))
        return "***";
    std::string shown(text.substr(0, text.find('?')));
    const std::size_t begin = shown.find("://") + 3;
    const std::size_t at = shown.find('@', begin);
    const std::size_t colon = shown.find(':', begin);
    if (colon < at && at < shown.find('/', begin))
        shown.replace(colon + 1, at - colon - 1, "***");
    return shown;
}

} // namespace taskwire
