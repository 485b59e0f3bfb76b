#include <commands/check/run.hpp>

#include <commands/check/help_text.hpp>
#include <common/cli/command_line.hpp>
#include <common/cli/takes.hpp>
#include <common/cli/usage_error.hpp>
#include <common/console/password_mask.hpp>
#include <common/health/address.hpp>

#include <taskwire/printable.hpp>

#include <asio/io_context.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <expected>
#include <filesystem>
#include <format>
#include <print>
#include <sstream>

namespace taskwire::tools::checking {
namespace {

constexpr std::string_view http = "http://";
constexpr std::string_view local = "unix:";
constexpr std::size_t answer_size_max = std::size_t{16} << 20U;

struct question {
    health::address where;
    std::string path = "/ready";
    std::chrono::milliseconds time_max{3'000};
};

command_table table_of(question& out) {
    return {.name = "check",
            .help = help_text(),
            .groups = {{"Options",
                        {{"--within", takes::time(out.time_max, parse_positive_duration),
                          "How long to wait for a response"},
                         {"-h,--help",
                          {.target = built_in::help},
                          "Print a summary (-h) or this text (--help)"},
                         {"--version", {.target = built_in::version}, "Print the version"}}}}};
}

/// Where the address ends and the HTTP path follows: `HOST:PORT/PATH` or `SOCKET:/PATH`.
std::size_t find_address_end(std::string_view text) {
    std::error_code ignored;
    if (std::filesystem::is_socket(text, ignored))
        return std::string_view::npos;
    if (text.starts_with(local))
        return text.find(":/", local.size());
    const std::string_view head = text.substr(0, text.find('/'));
    const bool is_host_and_port = head.contains(':') && health::parse_address(head).has_value();
    return is_host_and_port ? text.find('/') : text.find(":/");
}

/// *Errors*: returns what is wrong.
std::expected<void, std::string> parse_target(std::string_view text, question& out) {
    const bool is_http = text.starts_with(http);
    text.remove_prefix(is_http ? http.size() : 0);
    const std::size_t end = is_http ? text.find('/') : find_address_end(text);
    if (end != std::string_view::npos) {
        const std::string_view path = text.substr(text.find('/', end));
        if (path != "/")
            out.path = path;
    }
    return health::parse_address(text.substr(0, end))
        .transform([&out](const health::address& address) { out.where = address; });
}

/// Returns the whole response. *Errors*: throws std::system_error.
std::string ask(const question& what) {
    const std::string request =
        std::format("GET {} HTTP/1.0\r\nHost: {}\r\n\r\n", what.path, what.where.host);
    std::string answer;
    asio::io_context io;
    health::any_stream::socket socket(io);
    std::error_code end = std::make_error_code(std::errc::timed_out);
    socket.async_connect(endpoint_of(what.where, io.get_executor()), [&](std::error_code refused) {
        if (refused)
            throw std::system_error(refused);
        asio::write(socket, asio::buffer(request));
        asio::async_read(socket, asio::dynamic_buffer(answer, answer_size_max),
                         [&](std::error_code fault, std::size_t) { end = fault; });
    });
    io.run_for(what.time_max);
    if (end && end != asio::error::eof)
        throw std::system_error(end);
    return answer;
}

} // namespace

int run(const invocation& call) {
    question what;
    std::vector<std::string> warnings; // of a file, which it does not read
    const command_line line = parse_command_line(table_of(what), call.arguments, warnings);
    if (line.answer) {
        std::fputs(line.answer->c_str(), stdout);
        return EXIT_SUCCESS;
    }
    if (line.operands.size() != 1)
        throw usage_error("check takes one ADDRESS");
    if (const auto result = parse_target(line.operands.front(), what); !result)
        throw usage_error("ADDRESS: " + result.error());
    try {
        const std::string answer = ask(what);
        const std::size_t head_size = answer.find("\r\n\r\n");
        if (!answer.starts_with("HTTP/1.") || head_size == std::string::npos)
            throw std::system_error(std::make_error_code(std::errc::protocol_error));
        std::istringstream body(answer.substr(head_size + 4));
        for (std::string each; std::getline(body, each);)
            std::puts(printable(each).c_str());
        return answer.find(" 200 ") == answer.find(' ') && answer.find(' ') < head_size
                   ? EXIT_SUCCESS
                   : EXIT_FAILURE;
    } catch (const std::system_error& fault) {
        std::print("no worker answers at {}: {}\n", printable(mask_passwords(what.where.text())),
                   fault.code().message());
        return EXIT_FAILURE;
    }
}

command_table manual_table() {
    static question what;
    return table_of(what);
}

} // namespace taskwire::tools::checking
