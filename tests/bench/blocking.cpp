#include <barrier>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <taskwire/blocking.hpp>

#include "measure.h"
#include "options.hpp"

/// taskwire-bench-blocking: the modes `publish`, `consume` and `consume-run` through blocking
/// calls.
///
/// Each channel is a thread with a publisher or a consumer of its own. The threads share a client;
/// with "-threads" behind the mode each has its own, as it must with librabbitmq.
namespace {

namespace blocking = taskwire::blocking;
using taskwire::bench::workload;

void require(bool is_fine) {
    if (!is_fine)
        throw std::runtime_error{"a message was not confirmed, or not acknowledged"};
}

void publish(const blocking::client& client, const workload& what, auto& line) {
    const auto window = what.window_of_channel();
    const auto publisher = client.open_publisher({.unconfirmed_count_max = window,
                                                  .unconfirmed_bytes_max = what.window_bytes(),
                                                  .on_loss = on_loss_of(what)});
    const blocking::batch batch{publisher};
    const auto method = method_of(what);
    const taskwire::spec::basic::properties persistent{.delivery_mode = std::uint8_t{2}};
    const std::string body(what.body, 'x');
    line.arrive_and_wait();
    for (auto left = what.count / what.channels; left > 0; --left)
        if (window == 1)
            require(publisher.publish(method, persistent, body).confirmed());
        else
            batch.publish(method, persistent, body);
    require(batch.wait().empty());
    line.arrive_and_wait();
}

void consume(const blocking::client& client, const workload& what, auto& line) {
    const auto consumer = client.open_consumer(
        "q", {.prefetch_count = static_cast<std::uint16_t>(what.window_of_channel()),
              .ack_delay = what.ack_delay});
    line.arrive_and_wait();
    auto left = what.count / what.channels;
    if (what.mode == "consume-run")
        consumer.run([&](const taskwire::delivery&) {
            if (--left == 0)
                client.request_stop();
        });
    for (; left > 0; --left) {
        const auto task = consumer.next();
        what.handle_delivery();
        require(task && consumer.ack(*task) == taskwire::settle_result::sent);
    }
    line.arrive_and_wait();
}

} // namespace

int main(int count, char** words) {
    const auto what = workload::from(count, words);
    std::optional<measure> since;
    const auto start_or_finish = [&]() noexcept {
        if (since)
            measure_report("taskwire blocking", *since, static_cast<double>(what.count), -1);
        since = measure_now();
    };
    std::barrier line{what.channels, start_or_finish};
    std::optional<blocking::client> last;
    std::vector<std::jthread> threads;
    while (threads.size() < what.channels) {
        if (!last || what.mode.ends_with("-threads"))
            last.emplace(taskwire::bench::options_of(what));
        threads.emplace_back([&, client = *last] {
            if (what.mode.starts_with("publish"))
                publish(client, what, line);
            else
                consume(client, what, line);
        });
    }
}
