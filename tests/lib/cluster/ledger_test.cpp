#include <array>

#include <lib/contract/ledger.hpp>

/// The contract suite's ledger on three nodes. Every client connects to node 1 first, so the
/// classic queues, the exclusive queues and the leaders are there.
namespace taskwire::test {
namespace {

using std::chrono::steady_clock;

constexpr consumer_options resubscribing{.on_cancel = on_cancel::consume_again,
                                         .consume_again_pause_max = 1s};

void control_node(const std::string& verb, int number) {
    const auto command = R"("$TASKWIRE_SCENARIO_BROKER_SH" )" + verb +
                         R"( "$TASKWIRE_CLUSTER_DIR"/n)" + std::to_string(number);
    REQUIRE(std::system(command.c_str()) == 0);
}

/// A program with classic queues and an exclusive one, which consumes from the queue of a ledger.
/// Between its rounds it holds a delivery, which proves that the last acknowledgement has arrived.
template <class Api>
class consuming_service {
  public:
    explicit consuming_service(int classic_count)
        : ledger_({"quorum", resubscribing}, 40, table{{"x-consumer-disconnected-timeout", 1s}}),
          program_(ledger_.broker.options()) {
        for (int count = 0; count < classic_count; ++count)
            program_.declare({.queue = ledger_.new_queue(), .durable = true});
        program_.declare({.exclusive = true});
        ledger_.declare_and_consume(program_);
        held_ = next_of(program_);
    }

    void work() {
        program_.nack(held_, true);
        for (int count = 0; count < 5; ++count)
            handle(program_, ledger_, next_of(program_));
        held_ = next_of(program_);
    }

    void judge() {
        program_.close();
        ledger_.judge();
    }

  private:
    message_ledger ledger_;
    Api program_;
    delivery held_;
};

/// A program that publishes to a quorum, a classic and an exclusive queue, through an exchange, and
/// consumes from all of its queues. Every confirmed message must arrive.
class publishing_service : site {
  public:
    publishing_service(int classic_count, int spare_channel_count) {
        auto options = broker.options();
        options.connect.protocol.channel_max =
            static_cast<std::uint16_t>(classic_count + 3 + spare_channel_count);
        program_ = blocking::client{options};
        for (int count = 0; count < classic_count; ++count)
            subscribe({.queue = new_queue(), .durable = true});
        const table quorum{{"x-queue-type", "quorum"}};
        subscribe({.queue = new_queue(quorum), .durable = true, .arguments = quorum});
        subscribe({.exclusive = true});
        sender_ = program_.open_publisher({.on_loss = on_loss::publish_again});
    }

    void work() {
        for (const auto index : {routes_.size() - 2, routes_.size() - 1})
            pass_message(routes_[index]);
    }

    /// The classic queue may be down.
    void try_classic_queue() { send(routes_.front()); }

    void judge() {
        for (auto& each : routes_)
            pass_message(each);
        program_.close();
    }

  private:
    struct route {
        std::string key;
        blocking::consumer consumer;
        bool is_exclusive = false;
        std::set<std::string> expected{};
    };

    void subscribe(const spec::queue::declare& method) {
        const std::string queue{program_.request(method)->queue};
        const auto key = new_name();
        program_.request(spec::queue::bind{queue, "amq.direct", key});
        routes_.push_back({key, program_.open_consumer(queue, resubscribing), method.exclusive});
    }

    bool send(route& target) {
        const auto body = new_name();
        const auto outcome =
            sender_.publish({"amq.direct", target.key, true}, {.delivery_mode = 2}, body);
        // The exclusive queue of a dead node stays bound, and causes a nack.
        const bool is_stored =
            outcome.confirmed() || (target.is_exclusive && outcome.status() == kind::nacked);
        return is_stored && target.expected.insert(body).second;
    }

    void pass_message(route& target) {
        const auto deadline = steady_clock::now() + patience;
        while (!send(target))
            REQUIRE(steady_clock::now() < deadline);
        while (!target.expected.empty()) {
            const auto message = take(target.consumer);
            target.expected.erase(std::string{message.body()});
            target.consumer.ack(message);
        }
    }

    blocking::client program_;
    blocking::publisher sender_;
    std::vector<route> routes_;
};

struct services {
    explicit services(int count) : classic_count(count) {}

    void work() {
        with_asio.work();
        with_blocking.work();
        with_loop.work();
        publishing.work();
    }

    void judge() {
        with_asio.judge();
        with_blocking.judge();
        with_loop.judge();
        publishing.judge();
        with_few_channels.judge();
    }

    int classic_count;
    consuming_service<asio_api> with_asio{classic_count};
    consuming_service<blocking_api> with_blocking{classic_count};
    consuming_service<loop_api> with_loop{classic_count};
    publishing_service publishing{classic_count, 100};
    publishing_service with_few_channels{classic_count, 0};
};

/// The programs with one classic queue and with twenty.
struct all_services {
    /// Prints the times. A consumer that takes longer than `patience` fails the test.
    void work(const std::string& occasion) {
        const auto start = steady_clock::now();
        const auto elapsed_ms = [&] { return (steady_clock::now() - start) / 1ms; };
        for (auto& group : groups) {
            group.work();
            MESSAGE(occasion, ", ", group.classic_count, " classic: ", elapsed_ms(), " ms");
        }
        for (auto& group : groups)
            group.with_few_channels.work();
        MESSAGE(occasion, ", no spare channel: ", elapsed_ms(), " ms");
        for (auto& group : groups)
            group.publishing.try_classic_queue();
    }

    void judge() {
        for (auto& group : groups)
            group.judge();
    }

    std::array<services, 2> groups{services{1}, services{20}};
};

} // namespace

TEST_CASE_FIXTURE(site, "a consumer opens on a stream that was just declared") {
    if (!broker.is_at_least_4_3()) // earlier versions refuse by closing the connection
        return;
    const table stream{{"x-queue-type", "stream"}, {"x-queue-leader-locator", "balanced"}};
    for (int count = 0; count < 12; ++count)
        CHECK_NOTHROW(client.open_consumer(new_queue(stream)).close());
}

TEST_CASE_FIXTURE(all_services, "a killed node stops only its classic queues") {
    work("before");
    control_node("kill", 1);
    work("killed");
    control_node("resume", 1);
    judge();
}

TEST_CASE_FIXTURE(all_services, "a rolling restart loses no message and no consumer") {
    work("before");
    for (const int node : {1, 2, 3}) {
        control_node("stop", node);
        work("stopped");
        control_node("resume", node);
    }
    judge();
}

} // namespace taskwire::test
