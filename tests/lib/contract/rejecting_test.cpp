#include <algorithm>
#include <map>
#include <set>

#include <lib/testing/site.hpp>

#include "apis.hpp"

/// What a message that the broker does not accept does to the others.
namespace taskwire::test {
namespace {

struct publish_fields {
    std::string exchange{};
    std::optional<std::string> expiration{};
    std::optional<std::string> user_id{};
};

/// The test broker checks neither logins nor internal exchanges.
std::vector<publish_fields> bad_messages() {
    std::vector<publish_fields> all{
        {.exchange = "absent"}, {.expiration = "-1"}, {.expiration = "5m"}};
    if (std::getenv("TASKWIRE_SCENARIO_BROKER_SH") != nullptr) {
        all.push_back({.user_id = "somebody else"});
        all.push_back({.exchange = "amq.rabbitmq.trace"});
    }
    return all;
}

void publish(const blocking::batch& messages, std::string_view queue, const publish_fields& fields,
             std::uint64_t number) {
    messages.publish({.exchange = fields.exchange, .routing_key = queue},
                     {.expiration = fields.expiration, .user_id = fields.user_id},
                     std::to_string(number));
}

} // namespace

TEST_SUITE("contract") {
    TEST_CASE_FIXTURE(site, "a bad message fails alone <blocking>") {
        constexpr std::uint64_t message_count = 120;
        constexpr std::uint64_t distance = 20;
        const auto queue = new_queue();
        const auto bad = bad_messages();
        const blocking::batch messages{publisher};
        std::vector<std::uint64_t> bad_numbers;
        texts good_bodies;
        for (std::uint64_t number = 0; number < message_count; ++number) {
            const bool is_bad = number % distance == distance / 2;
            publish(messages, queue,
                    is_bad ? bad[number / distance % bad.size()] : publish_fields{}, number);
            if (is_bad)
                bad_numbers.push_back(number);
            else
                good_bodies.push_back(std::to_string(number));
        }
        std::vector<std::uint64_t> failed_numbers;
        for (const auto& [number, outcome] : messages.wait(patience)) {
            failed_numbers.push_back(number);
            CHECK(outcome.status() == kind::refused);
            CHECK_FALSE(outcome.retryable());
            CHECK_FALSE(outcome.may_be_duplicated());
        }
        CHECK(failed_numbers == bad_numbers);

        texts first_copies;
        std::map<std::string, int> counts;
        for (const auto& body : drain(queue))
            if (++counts[body] == 1)
                first_copies.push_back(body);
        CHECK(first_copies == good_bodies);
        CHECK(std::ranges::all_of(counts, [](const auto& each) { return each.second <= 2; }));
    }

    TEST_CASE_FIXTURE(site, "waiting messages that the broker names fail together <asio>") {
        constexpr int message_count = 2'000;
        for (const auto& fields : bad_messages()) {
            if (fields.expiration)
                continue;
            std::atomic<int> closed_channel_count = 0;
            auto options = broker.options();
            options.connect.on_log = [&](log_level, std::string_view, std::string_view source) {
                closed_channel_count += source.contains("channel ") ? 1 : 0;
            };
            client_thread thread;
            const auto program = test::take(client::open(thread.executor(), options, use_future));
            const auto sender =
                test::take(program.open_publisher({.unconfirmed_count_max = 10}, use_future));
            std::vector<std::future<publish_outcome>> outcomes;
            test::take(asio::post(sender.get_executor(), use_future([&] {
                                      for (int count = 0; count < message_count; ++count)
                                          outcomes.push_back(sender.publish(
                                              {.exchange = fields.exchange},
                                              {.user_id = fields.user_id}, "", use_future));
                                  })));
            CHECK(std::ranges::none_of(
                outcomes, [](auto& each) { return test::take(std::move(each)).retryable(); }));
            test::take(program.close(use_future));
            CHECK(closed_channel_count == 1);
        }
    }

    TEST_CASE_FIXTURE(site, "an expiration that is no number is not sent <blocking>") {
        const auto queue = new_queue();
        for (const auto mode : {on_loss::report, on_loss::publish_again}) {
            const auto sender = client.open_publisher({.on_loss = mode});
            for (const char* text : {"", "-", "5m", "1.5", " 5"})
                CHECK(sender.publish({.routing_key = queue}, {.expiration = text}, "").code() ==
                      errc::invalid_expiration);
            CHECK(sender.publish({.routing_key = queue}, {.expiration = "007"}, "").confirmed());
        }
    }

    TEST_CASE("an outcome says whether another attempt can succeed") {
        testing::broker broker{patience};
        broker.declare_queue("jobs");
        const blocking::client program{broker.options()};
        const auto sender = program.open_publisher();
        const auto is_retryable = [&](std::string_view queue, kind status,
                                      blocking::timeout within = {}) {
            const auto outcome = sender.publish({.routing_key = queue}, {}, "", within);
            CHECK(outcome.status() == status);
            return outcome.retryable();
        };
        CHECK_FALSE(is_retryable("jobs", kind::confirmed));
        CHECK_FALSE(is_retryable("absent", kind::returned));
        CHECK_FALSE(is_retryable(std::string(256, 'q'), kind::refused));
        broker.nack_next();
        CHECK(is_retryable("jobs", kind::nacked));
        broker.block();
        CHECK(is_retryable("jobs", kind::unknown, 10ms));
        broker.unblock();
        program.close();
        CHECK(is_retryable("jobs", kind::refused));
    }
}

} // namespace taskwire::test
