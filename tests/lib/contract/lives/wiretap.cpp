#include "wiretap.hpp"

#include <array>

#include <asio/co_spawn.hpp>
#include <asio/connect.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <asio/write.hpp>

#include <taskwire/frame.hpp>
#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::test::lives {
namespace {

using asio::ip::tcp;

constexpr std::size_t method_id_size = 4;

method_id method_of(std::string_view payload) {
    return {wire::load<std::uint16_t>(payload.data()),
            wire::load<std::uint16_t>(payload.data() + 2)};
}

int delivery_count_in(std::string_view header_payload) {
    spec::basic::properties properties;
    wire::reader input{header_payload.substr(content_header_fixed_size)};
    wire::decode_properties(input, properties);
    return properties.headers.value_or(table_view{}).get<int>("x-delivery-count").value_or(0);
}

} // namespace

wiretap::wiretap(const endpoint& broker, journal& log)
    : log_(log),
      broker_addresses_(tcp::resolver{context_}.resolve(broker.host, std::to_string(broker.port))),
      acceptor_(context_, {asio::ip::address_v4::loopback(), 0}),
      entrance_{"127.0.0.1", acceptor_.local_endpoint().port()} {
    asio::co_spawn(context_, accept(), [this](const std::exception_ptr&) {
        log_.add_error("the wiretap cannot accept or forward a connection");
    });
    thread_ = std::thread{[this] { context_.run(); }};
}

wiretap::~wiretap() {
    context_.stop();
    thread_.join();
}

void wiretap::cut() {
    asio::post(context_, asio::use_future([this] {
                   for (auto& path : links_) {
                       path.program.close();
                       path.broker.close();
                   }
               }))
        .get();
}

/// It keeps listening, because another life could get the same port.
void wiretap::cut_for_good() {
    asio::post(context_, [this] { is_refusing_ = true; });
    cut();
}

asio::awaitable<void> wiretap::accept() {
    for (;;) {
        auto program = co_await acceptor_.async_accept(asio::use_awaitable);
        if (is_refusing_)
            continue;
        auto& path = links_.emplace_back(link{std::move(program), tcp::socket{context_}});
        asio::connect(path.broker, broker_addresses_);
        for (auto* const socket : {&path.program, &path.broker})
            socket->set_option(tcp::no_delay{true});
        for (const bool is_from_broker : {false, true})
            asio::co_spawn(context_, forward(path, is_from_broker), asio::detached);
    }
}

/// An end of the input is passed on, so that the other direction still delivers its last bytes.
asio::awaitable<void> wiretap::forward(link& path, bool is_from_broker) {
    auto& source = is_from_broker ? path.broker : path.program;
    auto& target = is_from_broker ? path.program : path.broker;
    std::array<char, 16'384> bytes{};
    try {
        for (;;) {
            const auto size =
                co_await source.async_read_some(asio::buffer(bytes), asio::use_awaitable);
            if (is_from_broker)
                record(path, {bytes.data(), size});
            co_await asio::async_write(target, asio::buffer(bytes, size), asio::use_awaitable);
        }
    } catch (const std::system_error&) {
        std::error_code ignored;
        target.shutdown(tcp::socket::shutdown_send, ignored);
    }
}

/// RabbitMQ writes the frames of a message together, and a life's bodies take one frame.
void wiretap::record(link& path, std::string_view bytes) {
    constexpr frame_limits limits{1U << 20U, 1U << 20U};
    std::string_view rest = path.unparsed.append(bytes);
    for (auto scan = scan_frame(rest, limits); scan.complete; scan = scan_frame(rest, limits)) {
        rest.remove_prefix(scan.size);
        const auto [type, channel, payload] = scan.found;
        if (type == frame_type::method) {
            const auto method = method_of(payload);
            const auto arguments = payload.substr(method_id_size);
            path.message.is_from_get = method == spec::basic::get_ok::id;
            path.has_message = path.message.is_from_get || method == spec::basic::deliver::id;
            if (method == spec::basic::deliver::id)
                path.message.delivery_tag =
                    proto::decoded<spec::basic::deliver>(arguments).delivery_tag;
        } else if (type == frame_type::header) {
            path.message.delivery_count = delivery_count_in(payload);
        } else if (type == frame_type::body && path.has_message) {
            path.message.message = std::stoi(std::string{payload});
            path.message.time = std::chrono::steady_clock::now();
            log_.access([&](history& past) { past.transmissions.push_back(path.message); });
        }
    }
    path.unparsed.erase(0, path.unparsed.size() - rest.size());
}

} // namespace taskwire::test::lives
