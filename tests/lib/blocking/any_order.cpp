#include <atomic>
#include <cstdlib>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include <lib/any_order/broker.hpp>
#include <simulation/world.hpp>
#include <taskwire/blocking.hpp>

/// Blocking calls in any order from several threads, with callbacks that throw, stall or call the
/// client, while the broker ends channels and connections. Every call returns, and nothing is
/// handed out or called after the end. A seed decides each thread's choices, not the scheduling.
namespace taskwire::simulation {
namespace {

using namespace std::chrono_literals;

struct callback_error {};

/// A consumer, and whether a `close` of it has returned.
struct watched_consumer {
    blocking::consumer handle;
    std::shared_ptr<std::atomic<bool>> is_closed = std::make_shared<std::atomic<bool>>();
};

/// The handles that the threads share. Any may be empty.
struct handles {
    blocking::client client;
    blocking::publisher publisher;
    blocking::batch batch;
    blocking::rpc_client rpc;
    watched_consumer consumer;
};

class program {
  public:
    program(std::uint64_t seed, std::uint16_t port) : callback_roll_(seed), port_(port) {}

    void run(dice roll) {
        tolerate([&] { set(&handles::client, blocking::client{options(), {300ms, 1ms}}); });
        std::vector<std::future<void>> threads;
        for (auto left = roll.between(1, 4); left > 0; --left)
            threads.push_back(
                std::async(std::launch::async, [this, thread_roll = dice{roll.next()}]() mutable {
                    for (auto steps = thread_roll.between(10, 80); steps > 0; --steps)
                        tolerate([&] { act(thread_roll); });
                }));
        for (auto& each : threads)
            each.get();
        // Only a callback may still hold a handle, and it never holds the last one.
        handles last;
        {
            const std::lock_guard locked{callback_mutex_};
            last = std::exchange(shared_, {});
        }
        last = {};
        has_ended_ = true;
    }
    void check_callbacks() const {
        check(!has_overlapped_, "callbacks run one at a time, and none after the last handle");
    }
    std::uint32_t calls() const { return calls_; }

  private:
    template <class Call>
    void tolerate(Call call) {
        ++calls_;
        try {
            call();
        } catch (const error&) {          // NOLINT(bugprone-empty-catch): any call may fail
        } catch (const callback_error&) { // NOLINT(bugprone-empty-catch)
        }
    }
    handles get() {
        const std::lock_guard locked{mutex_};
        return shared_;
    }
    template <class Handle>
    void set(Handle handles::* member, Handle value) {
        const std::lock_guard locked{mutex_};
        std::swap(shared_.*member, value);
    }

    client_options options() {
        client_options result;
        result.connect.endpoints = {{"127.0.0.1", port_, false}};
        result.connect.protocol.close_timeout = 50ms;
        result.connect.flush_timeout = 50ms;
        result.recovery.pause_first = 1ms;
        result.recovery.pause_max = 5ms;
        result.on_event = [this](const any_client_event&) { misbehave(); };
        result.connect.on_log = [this](auto&&...) { misbehave(); };
        result.connect.on_blocked = [this](auto&&...) { misbehave(); };
        result.connect.credentials_provider = [this](proto::credentials&) {
            misbehave();
            return std::error_code{};
        };
        return result;
    }

    void misbehave() {
        if (is_in_callback_.exchange(true) || has_ended_)
            has_overlapped_ = true;
        const auto choice = callback_roll_.below(100);
        if (choice < 5) {
            std::this_thread::sleep_for(25ms);
        } else if (choice < 15) {
            const std::lock_guard locked{callback_mutex_};
            tolerate([&] { choice == 5 ? get().client.request_stop() : get().client.close(); });
        }
        is_in_callback_ = false;
        if (choice >= 95)
            throw callback_error{};
    }

    void act(dice& roll) {
        const auto current = get();
        const std::chrono::milliseconds within{roll.below(30)};
        const auto choice = roll.below(100);
        if (choice < 40 && current.consumer.handle)
            return use_consumer(current, roll, within);
        if (choice < 45) {
            set(&handles::consumer, {current.client.open_consumer("jobs", {.prefetch_count = 4})});
        } else if (choice < 52) {
            set(&handles::publisher, current.client.open_publisher({.unconfirmed_count_max = 4}));
            set(&handles::batch, blocking::batch{get().publisher});
        } else if (choice < 62) {
            static_cast<void>(current.publisher.publish({}, {}, "m", within));
        } else if (choice < 74) {
            current.batch.publish({}, {}, "m", within);
        } else if (choice < 79) {
            static_cast<void>(current.batch.wait(within));
        } else if (choice < 82) {
            set(&handles::rpc, current.client.open_rpc_client({}, within));
        } else if (choice < 86) {
            current.rpc.call({.routing_key = "jobs"}, {}, "m", within);
        } else if (choice < 90) {
            current.client.request(spec::queue::declare{.queue = "jobs", .durable = false}, within);
        } else if (choice < 94) {
            current.client.ack(
                current.client.request(spec::basic::get{.queue = "jobs"}, within).message);
        } else if (choice < 96) {
            current.client.update_secret("secret", "expiry", within);
        } else if (choice < 99) {
            roll.chance(50) ? current.publisher.close(within) : current.rpc.close(within);
        } else if (roll.chance(50)) {
            current.client.request_stop();
        } else {
            current.client.close(within);
            is_closed_ = true;
        }
    }

    void use_consumer(const handles& current, dice& roll, std::chrono::milliseconds within) {
        const auto& consumer = current.consumer.handle;
        const auto choice = roll.below(20);
        if (choice == 0) {
            consumer.close(within);
            *current.consumer.is_closed = true;
        } else if (choice == 1) {
            consumer.cancel(within);
        } else if (choice == 2) {
            consumer.pause(within);
        } else if (choice < 5) {
            consumer.resume(within);
        } else if (choice == 5) {
            consumer.set_prefetch(static_cast<std::uint16_t>(roll.below(8)), within);
        } else {
            const bool is_over =
                is_closed_ || *current.consumer.is_closed || current.client.stop_requested();
            const auto task = consumer.next_within(within);
            check(!task || !is_over, "no delivery is handed out after a close or a stop");
            if (task)
                roll.chance(70) ? consumer.ack(*task) : consumer.nack(*task, true);
        }
    }

    dice callback_roll_;
    std::uint16_t port_;
    std::atomic<std::uint32_t> calls_ = 0;
    std::atomic<bool> is_closed_ = false;
    std::atomic<bool> has_ended_ = false;
    std::atomic<bool> is_in_callback_ = false;
    std::atomic<bool> has_overlapped_ = false;
    std::mutex callback_mutex_; ///< held while a callback has a handle
    std::mutex mutex_;
    handles shared_;
};

} // namespace

outcome run(std::uint64_t seed, bool /*tracing*/) {
    dice roll{seed};
    constexpr unsigned fault_percents[] = {0, 1, 5, 15};
    test::fickle_broker broker{roll.next(), fault_percents[roll.below(4)]};
    program user{roll.next(), broker.port()};
    auto running = std::async(std::launch::async, [&] { user.run(roll); });
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (running.wait_for(100us) != std::future_status::ready) {
        broker.act();
        if (std::chrono::steady_clock::now() > deadline) { // its threads cannot be ended
            std::fprintf(stderr, "seed %s: a call does not return\n", std::to_string(seed).c_str());
            std::abort();
        }
    }
    running.get();
    user.check_callbacks();
    return {0, user.calls(), {}};
}

std::span<const regression> regressions() {
    return {};
}

} // namespace taskwire::simulation
