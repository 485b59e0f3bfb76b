#include <condition_variable>
#include <mutex>
#include <stdexcept>

#include "services.hpp"

/// What becomes of a message whose handler throws.
namespace taskwire::test {
namespace {

/// A ledger whose messages are handled on another thread. No delivery limit ends their retries.
class retry_ledger : public message_ledger {
  public:
    retry_ledger(const std::string& queue_type, int message_count)
        : message_ledger({.queue_type = queue_type}, message_count,
                         queue_type == "quorum" ? table{{"x-delivery-limit", 1'000'000}}
                                                : table{}) {}

    client_options silent_options() const {
        auto options = program_options();
        options.connect.on_log = [](auto...) {};
        return options;
    }
    void finish(const delivery& message) {
        const std::scoped_lock lock{mutex_};
        note_handled(message);
        ++finished_count_;
        has_finished_.notify_one();
    }
    void await_finished(int count) {
        std::unique_lock lock{mutex_};
        REQUIRE(has_finished_.wait_for(lock, patience, [&] { return finished_count_ == count; }));
    }

    /// Makes the next delivery of the first message a redelivery.
    void return_first_message(std::uint32_t message_count) const {
        client.nack(client.request(spec::basic::get{queue()}).message, /*requeue=*/true);
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (client.request(spec::queue::declare{queue(), true})->message_count != message_count)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }

  private:
    std::mutex mutex_;
    std::condition_variable has_finished_;
    int finished_count_ = 0;
};

[[noreturn]] void lose_database() {
    throw std::runtime_error{"the database is down"};
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("an outage loses no message, and each retry waits for requeue_pause",
                       Service, asio_service, blocking_service, loop_service) {
        constexpr auto pause = 50ms;
        for (const std::uint16_t prefetch : {std::uint16_t{1}, std::uint16_t{10}}) {
            retry_ledger ledger{"quorum", 3};
            std::map<std::string, std::chrono::steady_clock::time_point> earliest_retries;
            int failures_left = 8;
            Service program{ledger.silent_options(), {.requeue_pause = pause}};
            program.start(ledger.queue(), {.prefetch_count = prefetch}, [&](const delivery& job) {
                const auto now = std::chrono::steady_clock::now();
                auto& earliest = earliest_retries[std::string{job.body()}];
                CHECK(std::exchange(earliest, now + pause) <= now);
                if (failures_left-- > 0)
                    lose_database();
                ledger.finish(job);
            });
            ledger.await_finished(3);
            program.stop();
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("a message that keeps failing does not block the others", Service,
                       asio_service, blocking_service, loop_service) {
        for (const std::string queue_type : {"classic", "quorum"})
            for (const auto policy : {on_throw::requeue, on_throw::reject}) {
                retry_ledger ledger{queue_type, 3};
                Service program{ledger.silent_options(),
                                {.on_throw = policy, .requeue_pause = 200ms}};
                program.start(ledger.queue(), {}, [&](const delivery& job) {
                    if (job.body() != "0" || policy == on_throw::reject)
                        ledger.finish(job);
                    if (job.body() == "0")
                        lose_database();
                });
                ledger.await_finished(policy == on_throw::reject ? 3 : 2);
                program.stop();
                ledger.judge();
            }
    }

    TEST_CASE_TEMPLATE("ack_up_to and nack_up_to skip a message that waits for its retry", Service,
                       asio_service, blocking_service, loop_service) {
        for (const bool acknowledges : {true, false}) {
            retry_ledger ledger{"quorum", 3};
            ledger.return_first_message(3);
            Service program{ledger.silent_options(), {.requeue_pause = 1h}};
            program.start(ledger.queue(), {.prefetch_count = 3}, [&](const delivery& job) {
                if (job.body() == "0")
                    lose_database();
                acknowledges ? program.ack_up_to(job) : program.nack_up_to(job, false);
                ledger.finish(job);
            });
            ledger.await_finished(2);
            program.stop();
            ledger.judge();
        }
    }
}

} // namespace
} // namespace taskwire::test
