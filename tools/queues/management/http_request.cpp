#include <queues/management/http_request.hpp>

#include <common/encoding/base64.hpp>
#include <common/units/duration.hpp>

#include <format>
#include <utility>

namespace taskwire::tools::management {

namespace {

http_parser_settings response_callbacks() {
    http_parser_settings result{};
    result.on_body = [](http_parser* parser, const char* data, std::size_t size) {
        static_cast<http_response*>(parser->data)->body.append(data, size);
        return 0;
    };
    result.on_message_complete = [](http_parser* parser) {
        if (parser->status_code >= HTTP_STATUS_OK) { // not an interim response
            static_cast<http_response*>(parser->data)->status = parser->status_code;
            http_parser_pause(parser, 1);
        }
        return 0;
    };
    return result;
}

} // namespace

std::string percent_encoded(std::string_view text) {
    std::string result;
    for (const char c : text)
        if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'))
            result += c;
        else
            result += std::format("%{:02X}", static_cast<unsigned char>(c));
    return result;
}

http_request::http_request(const strand& executor, connect_options server,
                           const std::string& target)
    : strand_(executor), server_(std::move(server)), stream_(executor), finished_(executor) {
    const endpoint& address = server_.endpoints.front();
    std::string host = to_string(address);
    if (address.port == (address.tls ? 443 : 80)) // some proxies do not match "host:80"
        host.erase(host.rfind(':'));
    const proto::credentials& login = server_.protocol.credentials;
    request_ = std::format("GET {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: taskwire\r\n"
                           "Accept: application/json\r\nConnection: close\r\nAuthorization: Basic ",
                           target, host);
    append_base64(request_, login.user + ":" + login.password);
    request_ += "\r\n\r\n";
    unsent_ = asio::buffer(request_);
    http_parser_init(&parser_, HTTP_RESPONSE);
    parser_.data = &response_;
}

asio::awaitable<http_response> http_request::run() {
    auto on_connected = [self = shared_from_this()](const detail::diagnosis& fault,
                                                    detail::stream opened,
                                                    const detail::connector::addresses&) {
        if (fault)
            return self->finish(fault);
        self->stream_ = std::move(opened);
        self->write();
    };
    const auto connector = std::make_shared<detail::connector>(strand_, server_.endpoints.front(),
                                                               server_, std::move(on_connected));
    connector_ = connector;
    connector->start();
    const std::chrono::milliseconds time_max = 3 * server_.connect_timeout;
    co_await finished_.wait_for(time_max);
    finish({{}, "no complete response within " + spell_duration(time_max)});
    co_return std::move(response_);
}

void http_request::write() {
    if (unsent_.size() == 0)
        return read();
    stream_.async_write_some({&unsent_, 1},
                             [self = shared_from_this()](std::error_code fault, std::size_t size) {
                                 if (fault || self->is_finished_)
                                     return self->finish({fault, "cannot send the request"});
                                 self->unsent_ += size;
                                 self->write();
                             });
}

void http_request::read() {
    const asio::mutable_buffer space = asio::buffer(buffer_);
    stream_.async_read_some({&space, 1},
                            [self = shared_from_this()](std::error_code fault, std::size_t size) {
                                if (!self->is_finished_)
                                    self->on_read(fault, size);
                            });
}

void http_request::on_read(std::error_code fault, std::size_t size) {
    if (fault && fault != asio::error::eof)
        return finish({fault, "cannot read the response"});
    received_size_ += size;
    if (received_size_ > response_size_max)
        return finish({{}, std::format("the response exceeds {} MiB", response_size_max >> 20U)});
    const http_parser_settings callbacks = response_callbacks();
    http_parser_execute(&parser_, &callbacks, buffer_.data(), size); // a size of 0 signals EOF
    if (response_.status != 0)
        return finish({});
    if (fault)
        return finish({{}, "the server closed the connection without a complete response"});
    if (parser_.http_errno != HPE_OK) {
        const bool is_amqp = std::string_view(buffer_.data(), size).starts_with("AMQP");
        return finish({{}, is_amqp ? "this is the AMQP port" : "the response is not HTTP"});
    }
    read();
}

/// Ends the request, and wakes run(). Calls after the first do nothing.
void http_request::finish(detail::diagnosis failure) {
    if (std::exchange(is_finished_, true))
        return;
    response_.failure = std::move(failure);
    if (const auto connector = connector_.lock())
        connector->cancel();
    stream_.close();
    finished_.now();
}

} // namespace taskwire::tools::management
