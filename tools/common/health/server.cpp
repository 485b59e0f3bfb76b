#include <common/health/server.hpp>

#include <common/units/time_point.hpp>

#include <asio/write.hpp>

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <ctime>
#include <filesystem>
#include <format>
#include <utility>

namespace taskwire::tools::health {
namespace {

constexpr std::chrono::milliseconds accept_pause{100};

std::string_view phrase_of(int status) {
    switch (status) {
    case 200:
        return "OK";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 431:
        return "Request Header Fields Too Large";
    case 503:
        return "Service Unavailable";
    default:
        return "Bad Request";
    }
}

/// The version in the type is that of Prometheus's text format.
std::string encode(const response& what, bool with_body) {
    return std::format(
        "HTTP/1.1 {} {}\r\nDate: {}\r\n"
        "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
        "Content-Length: {}\r\nAllow: GET, HEAD, OPTIONS\r\nConnection: close\r\n\r\n{}",
        what.status, phrase_of(what.status),
        format_utc_time(std::time(nullptr), "%a, %d %b %Y %T GMT"), what.text.size(),
        with_body ? what.text : "");
}

/// The listener of a suspended worker may take no further connection, so this must not wait.
bool is_deserted(const any_stream::endpoint& where, const asio::any_io_executor& executor) {
    any_stream::socket trial(executor, where.protocol());
    trial.non_blocking(true);
    const auto size = static_cast<socklen_t>(where.size());
    return ::connect(trial.native_handle(), where.data(), size) != 0 && errno == ECONNREFUSED;
}

} // namespace

struct server::visit {
    explicit visit(any_stream::socket accepted)
        : socket(std::move(accepted)), deadline(socket.get_executor(), visit_time_max) {}

    any_stream::socket socket;
    asio::steady_timer deadline;
    std::array<char, head_size_max> head = {};
    std::size_t size = 0;
    std::string answer;
};

std::string explain_listen_error(const address& where, const std::system_error& why) {
    return std::format("--health: cannot listen on {}: {}; give another address", where.text(),
                       why.code().message());
}

server::server(const asio::any_io_executor& executor, const address& where, responder respond)
    : acceptor_(executor), pause_(executor), respond_(std::move(respond)), path_(where.path) {
    const any_stream::endpoint endpoint = endpoint_of(where, executor);
    if (std::filesystem::is_socket(path_) && is_deserted(endpoint, executor))
        std::filesystem::remove(path_);
    acceptor_ = {executor, endpoint};
    accept();
}

void server::accept() {
    acceptor_.async_accept([this](std::error_code fault, any_stream::socket accepted) {
        if (!acceptor_.is_open())
            return;
        if (fault) {
            pause_.expires_after(accept_pause);
            return pause_.async_wait([this](std::error_code) { accept(); });
        }
        if (visits_.size() == visit_count_max)
            end(std::shared_ptr(visits_.front()));
        const auto next = visits_.emplace_back(std::make_shared<visit>(std::move(accepted)));
        next->deadline.async_wait([this, next](std::error_code) { end(next); });
        read(next);
        accept();
    });
}

void server::read(const std::shared_ptr<visit>& from) {
    const auto room = asio::buffer(from->head) + from->size;
    from->socket.async_read_some(room, [this, from](std::error_code fault, std::size_t size) {
        if (fault)
            return end(from);
        from->size += size;
        const auto asked = parse_request({from->head.data(), from->size});
        if (!asked)
            return read(from);
        from->answer = encode(asked->refusal != 0 ? response{asked->refusal} : respond_(*asked),
                              asked->method != "HEAD");
        asio::async_write(from->socket, asio::buffer(from->answer),
                          [this, from](std::error_code, std::size_t) { end(from); });
    });
}

void server::end(const std::shared_ptr<visit>& which) {
    which->socket = any_stream::socket(acceptor_.get_executor());
    which->deadline.cancel();
    std::erase(visits_, which);
}

void server::stop() {
    if (!path_.empty())
        ::unlink(std::exchange(path_, {}).c_str());
    acceptor_.close();
    pause_.cancel();
    for (const auto& each : std::exchange(visits_, {}))
        end(each);
}

} // namespace taskwire::tools::health
