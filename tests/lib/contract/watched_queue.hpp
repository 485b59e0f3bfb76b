#pragma once

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "ledger.hpp"

namespace taskwire::test {

inline const table quorum_queue{{"x-queue-type", "quorum"}};

/// Texts that other threads add.
class journal {
  public:
    /// Returns how often it now has this text.
    std::ptrdiff_t add(std::string_view text) {
        const std::scoped_lock lock{mutex_};
        entries_.emplace_back(text);
        has_grown_.notify_all();
        return std::ranges::count(entries_, text);
    }
    /// Returns all entries once there are `count`.
    texts await(std::size_t count) {
        std::unique_lock lock{mutex_};
        REQUIRE(has_grown_.wait_for(lock, patience, [&] { return entries_.size() >= count; }));
        return entries_;
    }

  private:
    std::mutex mutex_;
    std::condition_variable has_grown_;
    texts entries_;
};

/// A queue, its failed queue, and the errors that a program on it has logged.
struct watched_queue : site {
    explicit watched_queue(const table& queue_arguments = quorum_queue)
        : arguments(queue_arguments), queue(new_queue(arguments)), failed(queue + ".failed") {
        declared.push_back(failed);
    }

    client_options program_options() {
        auto options = broker.options();
        options.connect.on_log = [this](log_level level, std::string_view text, std::string_view) {
            if (level == log_level::error)
                errors.add(text);
        };
        return options;
    }
    spec::queue::declare declaration() const { return {.queue = queue, .arguments = arguments}; }

    /// Fills a queue with messages that have been requeued `count` times.
    void fill_with_requeued(const std::string& name, const texts& bodies, int count) const {
        fill(name, bodies, {.message_id = "id"});
        const auto prefetch = static_cast<std::uint16_t>(bodies.size());
        const auto source = client.open_consumer(
            name, {.prefetch_count = prefetch, .save_at_delivery_limit = false});
        for (int round = 1; round <= count; ++round) {
            std::vector<delivery> held;
            while (held.size() < bodies.size())
                held.push_back(take(source));
            if (round == count)
                source.cancel();
            for (const auto& each : held)
                source.reject(each, /*requeue=*/true);
        }
        source.close();
    }

    /// Fills the queue with messages that another one has dead-lettered at its limit.
    void fill_with_dead_letters(const texts& bodies) {
        const auto source = new_queue({{"x-queue-type", "quorum"},
                                       {"x-dead-letter-exchange", ""},
                                       {"x-dead-letter-routing-key", queue}});
        fill_with_requeued(source, bodies, 21);
        await_count(queue, bodies.size());
    }

    /// Makes the failed queue nack every copy.
    void refuse_copies() const {
        const table full{{"x-max-length", 0}, {"x-overflow", "reject-publish"}};
        client.request(spec::queue::declare{.queue = failed, .arguments = full});
    }

    /// 0 if the queue does not exist.
    std::uint32_t count_of(const std::string& name) const {
        const spec::queue::declare check{.queue = name, .passive = true};
        try {
            return client.request(check)->message_count;
        } catch (const error& fault) {
            REQUIRE(fault.code() == reply_code::not_found);
            return 0;
        }
    }
    /// A queue sends no event when its count changes.
    void await_count(const std::string& name, std::size_t count) const {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (count_of(name) != count)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }
    /// Waits for `count` messages in a queue, and removes them.
    texts take_all(const std::string& name, std::size_t count) const {
        await_count(name, count);
        return drain(name);
    }
    bool has_failed_queue() const {
        try {
            client.request(spec::queue::declare{.queue = failed, .passive = true});
            return true;
        } catch (const error&) {
            return false;
        }
    }

    table arguments;
    std::string queue;
    std::string failed;
    journal errors;
};

} // namespace taskwire::test
