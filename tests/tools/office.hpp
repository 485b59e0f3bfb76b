#pragma once

#include <scheduler/desk.hpp>

#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;
using event = task_event::kind;
using settlement = order::settle::how;

/// A desk whose orders are read, and carried out, by the test.
struct office {
    explicit office(desk_options how = {}) : tasks(how) {
        for (std::size_t each = 0; each < how.channel_count; ++each)
            tasks.channel_is(each, channel_phase::consuming, now);
        read();
    }

    /// What it orders next; what came before and was not looked at is forgotten.
    office& read() {
        orders.clear();
        while (auto next = tasks.poll())
            orders.push_back(*std::move(next));
        return *this;
    }
    template <class Order>
    std::vector<Order> all() const {
        std::vector<Order> result;
        for (const any_order& each : orders)
            if (const auto* found = std::get_if<Order>(&each))
                result.push_back(*found);
        return result;
    }
    template <class Order>
    Order one() const {
        const auto found = all<Order>();
        REQUIRE(found.size() == 1);
        return found.front();
    }
    bool tells(event what) const {
        for (const auto& each : all<order::tell>())
            if (each.what.what == what)
                return true;
        return false;
    }
    /// Where an order stands among the others.
    template <class Order>
    std::size_t place() const {
        std::size_t result = 0;
        while (result < orders.size() && !std::holds_alternative<Order>(orders[result]))
            ++result;
        return result;
    }

    delivery_number deliver(const std::string& id, std::size_t channel = 0,
                            std::uint64_t attempt = 1, bool is_again = false) {
        const auto number = tasks.delivered(
            channel, {.id = id, .identity = {.id = id, .attempt = attempt}, .is_again = is_again},
            now);
        read();
        return number;
    }
    office& end(delivery_number task, verdict what = verdict::done) {
        tasks.ended(task, {.what = what, .error = "exit status 1", .exit_status = 1}, now);
        return read();
    }
    office& copy(delivery_number task, copy_result how = copy_result::kept) {
        tasks.copied(task, how, now);
        return read();
    }
    office& after(std::chrono::milliseconds time) {
        now += time;
        if (tasks.deadline() <= now)
            tasks.on_deadline(now);
        return read();
    }

    desk tasks;
    time_point now{1h};
    std::vector<any_order> orders;
};

inline desk_options with_slots(std::size_t count) {
    return {.slot_count = count, .channel_count = count};
}

} // namespace taskwire::tools::scheduling
