#include <doctest/doctest.h>

#include <atomic>
#include <functional>

#include "restored.hpp"

using namespace taskwire;
using namespace taskwire::test;
namespace q = spec::queue;
using kind = publish_outcome::kind;

namespace {

constexpr spec::basic::properties persistent{.delivery_mode = std::uint8_t{2}};

/// How often each outcome came.
class outcomes {
  public:
    void operator()(const publish_outcome& what) {
        ++counts_[static_cast<std::size_t>(what.what())];
    }
    int operator[](kind which) const { return counts_[static_cast<std::size_t>(which)]; }

  private:
    std::atomic<int> counts_[5] = {};
};

} // namespace

TEST_SUITE("fault") {
    TEST_CASE("a memory alarm: what is published waits, then all of it is confirmed") {
        const private_broker node;
        std::atomic<int> blocked = 0;
        std::atomic<int> unblocked = 0;
        std::promise<void> alarm;
        auto options = node.options();
        options.on_blocked = [&](bool now, std::string_view) {
            if (now && ++blocked == 1)
                alarm.set_value();
            unblocked += now ? 0 : 1;
        };
        outcomes got;
        on_broker with{options};
        const auto queue = with.new_queue();
        const auto to = with.open_publisher();
        node.control("set_vm_memory_high_watermark 0.00001");
        for (int i = 0; i < 50; ++i)
            to.publish({.routing_key = queue}, {}, "x", std::ref(got));
        take(alarm.get_future());
        for (int i = 0; i < 50; ++i)
            to.publish({.routing_key = queue}, {}, "x", std::ref(got));
        auto drained = to.drain(use_future);
        auto ready = to.ready(use_future);
        CHECK(drained.wait_for(300ms) == std::future_status::timeout);
        CHECK(!is_ready(ready));
        CHECK(got[kind::confirmed] == 0);
        node.control("set_vm_memory_high_watermark 0.4");
        take(std::move(ready));
        take(std::move(drained));
        CHECK(got[kind::confirmed] == 100);
        CHECK(blocked == 1);
        CHECK(unblocked == 1);
        CHECK(with.count(queue) == 100);
    }

    TEST_CASE("an alarm is reported on a later connection") {
        const private_broker node;
        std::promise<void> blocked;
        std::promise<void> unblocked;
        auto options = node.options();
        options.on_blocked = [&](bool is_blocked, std::string_view) {
            (is_blocked ? blocked : unblocked).set_value();
        };
        restored with{options};
        const auto sender = take(with.near.open_publisher({}, use_future));
        with.lose();
        with.seen.recovered();
        node.control("set_vm_memory_high_watermark 0.00001");
        auto outcome =
            sender.publish({.routing_key = "nowhere", .mandatory = false}, {}, "x", use_future);
        take(blocked.get_future());
        node.control("set_vm_memory_high_watermark 0.4");
        take(unblocked.get_future());
        CHECK(take(std::move(outcome)).confirmed());
    }

    TEST_CASE("killed under load: each message has an outcome, what was confirmed is there") {
        constexpr int window = 10'000; // more than a broker confirms while this program is idle
        const private_broker node;
        std::atomic<int> total = 0;
        outcomes got;
        {
            on_broker with{node.options()};
            const auto channel = with.open_channel();
            take(channel.request(q::declare{.queue = "tasks", .durable = true}, use_future));
            const auto to = with.open_publisher({.unconfirmed_count_max = window});
            auto ended = with.near.wait_closed(use_future);
            std::promise<void> enough;
            const std::function<void()> publish_on = [&] {
                ++total;
                to.publish({.routing_key = "tasks"}, persistent, std::string(100, 'x'),
                           [&](const publish_outcome& what) {
                               got(what);
                               if (what.confirmed() && got[kind::confirmed] == 2'000)
                                   enough.set_value();
                               if (what.confirmed())
                                   publish_on();
                           });
            };
            for (int i = 0; i < window; ++i)
                publish_on();
            take(enough.get_future());
            try {
                node.kill();
            } catch (const std::exception&) { // what the callbacks use is about to go
                take(with.near.close(use_future));
                throw;
            }
            CHECK(take(std::move(ended)).code == errc::connection_lost);
            take(to.drain(use_future));
            CHECK(with.client.ended());
        }
        CHECK(got[kind::confirmed] >= 2'000);
        CHECK(got[kind::unknown] >= 1);
        CHECK(got[kind::unknown] <= window);
        CHECK(got[kind::nacked] + got[kind::returned] == 0);
        CHECK(got[kind::confirmed] + got[kind::unknown] + got[kind::refused] == total);
        node.resume();
        on_broker with{node.options()};
        const auto there = static_cast<int>(with.count("tasks"));
        CHECK(there >= got[kind::confirmed]);
        CHECK(there <= got[kind::confirmed] + got[kind::unknown]);
    }
}
