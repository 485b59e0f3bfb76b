#include <check/run.hpp>

#include <cli/command_line.hpp>
#include <cli/takes.hpp>
#include <cli/usage_error.hpp>
#include <health/address.hpp>

#include <taskwire/printable.hpp>

#include <asio/io_context.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sstream>

namespace taskwire::tools::checking {
namespace {

constexpr std::string_view http = "http://";
constexpr std::string_view local = "unix:";
constexpr std::size_t answer_size_max = std::size_t{16} << 20U;

constexpr const char* purpose = "ask a worker with --health how it is";
constexpr const char* introduction = R"(
  taskwire-worker check http://127.0.0.1:8080/ready
  taskwire-worker check unix:/run/mails.sock:/live

Usage: taskwire-worker check URL [OPTIONS]

It prints the answer. A URL without a path asks for /ready.
)";
constexpr const char* ending_text = R"(
Exit status: 0 the answer is 200; 1 it is another, or there is none; 64 wrong usage.
)";

struct question {
    health::address where;
    std::string path = "/ready";
    std::chrono::milliseconds time_max{3'000};
};

command_table table_of(question& out) {
    return {.name = "taskwire-worker check",
            .summary = purpose,
            .introduction = fmt::format("taskwire-worker check: {}\n{}", purpose, introduction),
            .groups = {{"Options",
                        {{"--within", takes::time(out.time_max, parse_positive_duration),
                          "how long to wait for the answer ({default})"},
                         {"-h,--help", {.target = built_in::help}, "this text"}}}},
            .ending = ending_text};
}

void parse_url(std::string_view url, question& out) {
    const bool is_local = url.starts_with(local);
    url.remove_prefix(is_local ? 0 : http.size());
    const std::size_t end = is_local ? url.find(":/", local.size()) : url.find('/');
    if (const auto fault = health::parse_address(url.substr(0, end), out.where); !fault.empty())
        throw usage_error("URL: " + fault);
    if (end != std::string_view::npos && !url.ends_with('/'))
        out.path = url.substr(url.find('/', end));
}

/// Returns the whole response. *Errors*: throws std::system_error.
std::string ask(const question& what) {
    const std::string request =
        fmt::format("GET {} HTTP/1.0\r\nHost: {}\r\n\r\n", what.path, what.where.host);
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

bool is_meant(const std::vector<std::string>& arguments) {
    return arguments.size() > 1 && arguments[0] == "check" &&
           (arguments[1].starts_with(http) || arguments[1].starts_with(local) ||
            arguments[1] == "--help" || arguments[1] == "-h");
}

int run(const std::vector<std::string>& arguments) {
    question what;
    std::vector<std::string> warnings; // of a file, which it does not read
    const command_line line = parse_command_line(table_of(what), arguments, warnings);
    if (line.answer) {
        std::fputs(line.answer->c_str(), stdout);
        return EXIT_SUCCESS;
    }
    if (line.operands.size() != 1)
        throw usage_error("check takes one URL");
    parse_url(line.operands.front(), what);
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
        fmt::print("no worker answers at {}: {}\n", printable(what.where.text()),
                   fault.code().message());
        return EXIT_FAILURE;
    }
}

command_table manual_table() {
    static question what;
    return table_of(what);
}

} // namespace taskwire::tools::checking
