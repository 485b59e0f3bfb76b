#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <taskwire/consumer.hpp>
#include <taskwire/rpc_client.hpp>

#include "client.hpp"

/// The workloads that publish without confirms, through a bare channel.
namespace taskwire::bench {
namespace {

using asio::awaitable;

void publish_one(const channel& to, const run& all) {
    to.publish(all.method(), persistent, all.body(), [](std::error_code fault) {
        if (fault)
            give_up(fault.message().c_str());
    });
}

/// A channel has no window: a request after each batch holds back the next one, and its last answer
/// shows that all has arrived.
awaitable<void> publish_in_batches(channel to, run& all, std::size_t batch) {
    bool more = true;
    while (more) {
        std::size_t published = 0;
        while (published < batch && all.take_one()) {
            publish_one(to, all);
            ++published;
        }
        more = published == batch;
        co_await to.request(spec::queue::declare{.queue = "q", .passive = true, .durable = false});
        for (; published != 0; --published)
            all.done_one();
    }
}

struct bouncing {
    const channel& to;
    const consumer& from;
    run& all;
    double sent; ///< by measure_clock
    std::vector<double> times;
};

void send_out(bouncing& one) {
    one.sent = measure_clock();
    publish_one(one.to, one.all);
}

void take_back(bouncing& one) {
    one.times.push_back(measure_clock() - one.sent);
    one.all.done_one();
}

void bounce(bouncing& one) {
    if (!one.all.take_one())
        return;
    send_out(one);
    one.from.next([&one](std::error_code fault, const delivery&) {
        if (fault)
            give_up(fault.message().c_str());
        take_back(one);
        bounce(one);
    });
}

} // namespace

/// At least two batches are in flight, so that one is made while another is answered.
awaitable<void> publish_unconfirmed(connection on, run& all) {
    const auto executor = co_await asio::this_coro::executor;
    const auto& what = all.what();
    std::vector<channel> channels;
    for (std::uint16_t i = 0; i < what.channels; ++i)
        channels.push_back(co_await on.open_channel());
    const auto batches = std::max<std::size_t>(what.channels, 2);
    const auto batch = std::max<std::size_t>(what.places() / batches, 1);
    all.begin();
    for (std::size_t i = 0; i < batches; ++i)
        asio::co_spawn(executor, publish_in_batches(channels[i % channels.size()], all, batch),
                       asio::detached);
    co_await all.wait_ended();
    all.report();
}

/// One message at a time, to itself.
awaitable<void> roundtrip(connection on, run& all) {
    const auto to = co_await on.open_channel();
    consumer_options options;
    options.no_ack = true;
    const auto from = co_await consumer::open(on, "q", options);
    bouncing one{to, from, all, 0, {}};
    one.times.reserve(all.what().count);
    all.begin();
    if (all.what().mode == "roundtrip") {
        bounce(one);
        co_await all.wait_ended();
    } else {
        while (all.take_one()) {
            send_out(one);
            co_await from.next();
            take_back(one);
        }
    }
    all.report_roundtrips(one.times);
}

/// One call at a time to a server on another connection, which echoes. It needs a
/// real broker.
asio::awaitable<void> call(connection on, const connect_options& server, run& all) {
    const bool is_bare = all.what().mode == "call-bare";
    const auto other = co_await connection::connect(on.get_executor(), server);
    const auto requests =
        co_await consumer::open(other, "q", {.prefetch_count = 16, .no_ack = is_bare});
    requests.run([](const delivery& request) { return std::string{request.body()}; }, {},
                 [](std::error_code) {});
    const auto calls = co_await rpc_client::open(on, {.requests_expire = !is_bare});
    std::vector<double> times(all.what().count);
    all.begin();
    for (auto& time : times) {
        const auto sent = measure_clock();
        co_await calls.call(all.method(), {}, all.body());
        time = measure_clock() - sent;
    }
    all.report_roundtrips(times);
    co_await other.close();
}

} // namespace taskwire::bench
