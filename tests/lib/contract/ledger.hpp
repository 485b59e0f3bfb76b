#pragma once

#include <map>
#include <set>
#include <string>

#include <lib/testing/site.hpp>
#include <taskwire/detail/broker/broker_version.hpp>

#include "apis.hpp"

namespace taskwire::test {

/// The circumstances of a scenario.
struct setting {
    std::string queue_type = "quorum";
    consumer_options options{};
    bool has_second_consumer = false;
    bool merges_acks = true;
};

/// With the odd prefetch, the last delayed acknowledgement is still waiting when a program ends.
template <class Scenario>
void in_every_setting(const Scenario& scenario) {
    for (const std::string queue_type : {"classic", "quorum"})
        for (auto chosen : {setting{}, setting{.options = {.prefetch_count = 200}},
                            setting{.options = {.prefetch_count = 200}, .merges_acks = false},
                            setting{.options = {.prefetch_count = 199, .ack_delay = 1h}}})
            for (const bool has_second_consumer : {false, true}) {
                CAPTURE(queue_type);
                CAPTURE(chosen.options.prefetch_count);
                CAPTURE(chosen.merges_acks);
                CAPTURE(has_second_consumer);
                chosen.queue_type = queue_type;
                chosen.has_second_consumer = has_second_consumer;
                scenario(chosen);
            }
}

/// Can the broker take a message back without counting a failure?
inline bool has_free_requeue(const client_options& options) {
    const auto properties = asio_api{options}.server_properties();
    return detail::version_of(properties) >= detail::broker_version{4, 3, 0};
}

/// A queue with the confirmed messages "0", "1" and so on, and the judge of a scenario: each of
/// them is handled or still in the queue, and none is both.
class message_ledger : public site {
  public:
    message_ledger(const setting& chosen, int message_count, table arguments = {})
        : arguments_(arguments.append("x-queue-type", chosen.queue_type)),
          queue_(new_queue(arguments_)),
          options_(chosen.options),
          merges_acks_(chosen.merges_acks) {
        if (chosen.has_second_consumer) { // it holds one message, and so takes no other
            fill(queue_, {"held"});
            second_consumer_ = client.open_consumer(queue_);
            take(second_consumer_);
        }
        add_messages(message_count);
    }

    void add_messages(int count) {
        const blocking::batch messages{publisher};
        for (; count > 0; --count)
            messages.publish({.routing_key = queue_}, {},
                             *unhandled_.insert(std::to_string(added_count_++)).first);
        REQUIRE(messages.wait().empty());
    }

    client_options program_options() const {
        auto options = broker.options();
        options.connect.merge_acks = merges_acks_;
        return options;
    }
    const std::string& queue() const { return queue_; }
    spec::queue::declare declaration() const {
        return {.queue = queue_, .durable = true, .arguments = arguments_};
    }
    template <class Api>
    void declare_and_consume(Api& program) const {
        program.declare(declaration());
        program.consume(queue_, options_);
    }

    void note_handled(const delivery& message) {
        CHECK(unhandled_.erase(std::string{message.body()}) == 1);
    }

    /// A quorum queue counts a consumer until it has committed or requeued its deliveries.
    void await_consumer_end() const {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        const spec::queue::declare check{.queue = queue_, .passive = true};
        while (client.request(check)->consumer_count > (second_consumer_ ? 1U : 0U))
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }

    /// Judges the queue after the program's end. Returns the delivery counts that are not zero.
    std::map<std::string, std::uint64_t> judge() {
        await_consumer_end();
        fill(queue_, {*unhandled_.insert("last").first});
        const auto reader = client.open_consumer(queue_, {.prefetch_count = 0});
        std::map<std::string, std::uint64_t> failures;
        int repeated_count = 0;
        while (!unhandled_.empty()) {
            const auto message = reader.next_within(patience);
            REQUIRE_MESSAGE(message.has_value(), "lost messages: ", unhandled_.size());
            const std::string body{message->body()};
            repeated_count += unhandled_.erase(body) == 0 ? 1 : 0;
            if (message->delivery_count() != 0)
                failures[body] = message->delivery_count();
        }
        CHECK(repeated_count == 0);
        return failures;
    }

  private:
    table arguments_;
    std::string queue_;
    consumer_options options_;
    bool merges_acks_;
    blocking::consumer second_consumer_;
    std::set<std::string> unhandled_;
    int added_count_ = 0;
};

template <class Api>
delivery next_of(Api& program) {
    return program.next_within(patience).value();
}

template <class Api>
void handle(Api& program, message_ledger& ledger, const delivery& message) {
    program.ack(message);
    ledger.note_handled(message);
}

} // namespace taskwire::test
