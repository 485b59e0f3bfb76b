#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/thread_pool.hpp>

#include <taskwire/client.hpp>
#include <taskwire/consumer.hpp>
#include <taskwire/publisher.hpp>

#include "client.hpp"
#include "options.hpp"

/// taskwire-bench-client: our side of the measurements, through the public headers only.
///
///     publish              a callback per message, which publishes the next one
///     publish-moved        the same, the body a string of its own that is moved in
///     publish-ready        a coroutine per channel: co_await ready(), publish with a callback
///     publish-await        a coroutine per place in the window: co_await publish()
///     publish-unconfirmed  without a publisher; see client_channel.cpp
///     consume              a callback per delivery, which acknowledges it
///     consume-busy         the same after a millisecond of computing
///     consume-no-ack       the same without acknowledgements
///     consume-await        a coroutine per channel: co_await next(), co_await ack()
///     consume-pool         consumer::run, with a handler on a pool of four threads
///     roundtrip            one message at a time, to itself: a callback, which sends the next one
///     roundtrip-await      the same in a coroutine: co_await next()
///     call                 an rpc_client's request to consumer::run, and the reply
///     call-bare            the same without acknowledgement and expiration
///
/// These go through a `client`, which can have an observer:
///
///     publish-client, publish-client-ready, publish-client-await   like the three above
///     consume-client-run, consume-client-run-await   consumer::run with a function or a coroutine
///     consume-client-batches   consumer::run_batches, with half of the prefetch in a batch
namespace taskwire::bench {

void give_up(const char* what) {
    std::fprintf(stderr, "%s\n", what);
    std::exit(1);
}

namespace {

using asio::awaitable;

void count_outcome(run& all, const publish_outcome& outcome) {
    if (!outcome.confirmed())
        give_up(outcome.text().c_str());
    all.done_one();
}

void publish_next(const publisher& to, run& all) {
    if (!all.take_one())
        return;
    auto next = [&to, &all](const publish_outcome& outcome) {
        count_outcome(all, outcome);
        publish_next(to, all);
    };
    if (all.moves_bodies())
        to.publish(all.method(), persistent, std::string{all.body()}, std::move(next));
    else
        to.publish(all.method(), persistent, all.body(), std::move(next));
}

awaitable<void> publish_when_ready(const publisher& to, run& all) {
    while (all.take_one()) {
        co_await to.ready();
        to.publish(all.method(), persistent, all.body(),
                   [&all](const publish_outcome& outcome) { count_outcome(all, outcome); });
    }
}

awaitable<void> publish_and_wait(const publisher& to, run& all) {
    while (all.take_one())
        count_outcome(all, co_await to.publish(all.method(), persistent, all.body()));
}

awaitable<publisher> open_publisher(const connection& owner, const publisher_options& options) {
    return publisher::open(owner, options);
}

awaitable<publisher> open_publisher(const client& owner, const publisher_options& options) {
    return owner.open_publisher(options);
}

template <class Owner>
awaitable<void> publish(Owner owner, run& all) {
    const auto& what = all.what();
    publisher_options options;
    options.on_loss = on_loss_of(what);
    options.unconfirmed_count_max = what.window_of_channel();
    options.unconfirmed_bytes_max = options.waiting_bytes_max = what.window_bytes();
    std::vector<publisher> publishers;
    for (std::uint16_t i = 0; i < what.channels; ++i)
        publishers.push_back(co_await open_publisher(owner, options));
    const auto executor = co_await asio::this_coro::executor;
    all.begin();
    const auto places = std::max<std::size_t>(what.places() / what.channels, 1);
    for (const auto& to : publishers) {
        if (what.mode.ends_with("-ready"))
            asio::co_spawn(executor, publish_when_ready(to, all), asio::detached);
        else if (what.mode.ends_with("-await"))
            for (std::size_t i = 0; i < places; ++i)
                asio::co_spawn(executor, publish_and_wait(to, all), asio::detached);
        else
            for (std::size_t i = 0; i < places; ++i)
                publish_next(to, all);
    }
    co_await all.wait_ended();
    all.report();
}

void consume_next(const consumer& from, run& all) {
    from.next([&](std::error_code fault, const delivery& message) {
        if (all.ended())
            return; // another channel's, or the connection closes
        if (fault)
            give_up(fault.message().c_str());
        all.what().handle_delivery();
        if (all.acknowledges())
            from.ack(message, [](settle_result) {});
        all.done_one();
        if (!all.ended())
            consume_next(from, all);
    });
}

awaitable<void> take_and_ack(const consumer& from, run& all) {
    while (true) {
        const auto message = co_await from.next();
        if (all.ended())
            co_return;
        co_await from.ack(message);
        all.done_one();
    }
}

consumer_options consumer_options_of(const workload& task) {
    return {.prefetch_count = static_cast<std::uint16_t>(task.window_of_channel()),
            .no_ack = task.has_no_ack(),
            .ack_delay = task.ack_delay};
}

awaitable<void> consume_on_pool(connection link, run& all) {
    constexpr std::uint16_t thread_count = 4;
    asio::thread_pool threads{thread_count};
    const auto options = consumer_options_of(all.what());
    const auto source = co_await consumer::open(link, "q", options);
    std::atomic<std::size_t> handled_count = 0;
    const auto handler = asio::bind_executor(threads, [&](const delivery&) {
        std::this_thread::sleep_for(all.what().handler_time); // there are fewer cores than threads
        if (++handled_count != all.what().count)
            return;
        all.report();
        source.drain(asio::detached);
    });
    all.begin();
    co_await source.run(handler, {.concurrency = thread_count});
}

awaitable<void> consume(connection on, run& all) {
    const auto& what = all.what();
    const auto options = consumer_options_of(what);
    std::vector<consumer> consumers;
    for (std::uint16_t i = 0; i < what.channels; ++i)
        consumers.push_back(co_await consumer::open(on, "q", options));
    const auto executor = co_await asio::this_coro::executor;
    all.begin();
    for (const auto& from : consumers) {
        if (what.mode != "consume-await")
            consume_next(from, all);
        else
            asio::co_spawn(executor, take_and_ack(from, all), [&](std::exception_ptr thrown) {
                if (thrown && !all.ended())
                    std::rethrow_exception(thrown);
            });
    }
    co_await all.wait_ended();
    all.report();
}

awaitable<void> run_handler(client owner, run& all) {
    const auto source = co_await owner.open_consumer("q", consumer_options_of(all.what()));
    std::size_t handled_count = 0;
    const auto count = [&](std::size_t added_count) {
        handled_count += added_count;
        if (handled_count != all.what().count)
            return;
        all.report();
        source.drain(asio::detached);
    };
    const auto function = [&](const delivery&) { count(1); };
    const auto batch_function = [&](std::span<const delivery> batch) { count(batch.size()); };
    const batch_options halves{.size_max = static_cast<std::uint16_t>(all.what().window / 2)};
    const auto coroutine = [&](const delivery& message) -> awaitable<void> {
        co_return function(message);
    };
    all.begin();
    if (all.what().mode.ends_with("-await"))
        co_await source.run(coroutine);
    else if (all.what().mode.ends_with("-batches"))
        co_await source.run_batches(batch_function, halves);
    else
        co_await source.run(function);
}

awaitable<void> work_with_client(const strand& executor, run& all) {
    auto options = options_of(all.what());
    options.connect.protocol.heartbeat = std::chrono::seconds{0};
    const auto owner = co_await client::open(executor, options);
    if (all.what().mode.starts_with("consume"))
        co_await run_handler(owner, all);
    else
        co_await publish(owner, all);
    co_await owner.close();
}

awaitable<void> work(const strand& executor, run& all) {
    const auto& what = all.what();
    auto options = connect_options::from_uri(what.uri());
    options.protocol.heartbeat = std::chrono::seconds{0};
    const auto on = co_await connection::connect(executor, options);
    if (what.mode == "consume-pool")
        co_await consume_on_pool(on, all);
    else if (what.mode.starts_with("consume"))
        co_await consume(on, all);
    else if (what.mode.starts_with("roundtrip"))
        co_await roundtrip(on, all);
    else if (what.mode.starts_with("call"))
        co_await call(on, options, all);
    else if (what.mode == "publish-unconfirmed")
        co_await publish_unconfirmed(on, all);
    else if (what.mode.starts_with("publish"))
        co_await publish(on, all);
    else
        give_up("no such mode");
    co_await on.close();
}

} // namespace
} // namespace taskwire::bench

int main(int count, char** words) {
    namespace bench = taskwire::bench;
    const auto what = bench::workload::from(count, words);
    asio::io_context io{1};
    const taskwire::strand executor = asio::make_strand(asio::any_io_executor{io.get_executor()});
    bench::run all{what, executor};
    const auto work =
        what.mode.find("-client") != std::string_view::npos ? bench::work_with_client : bench::work;
    asio::co_spawn(executor, work(executor, all), [](std::exception_ptr thrown) {
        if (thrown)
            std::rethrow_exception(thrown);
    });
    io.run();
}
