#pragma once

#include <commands/worker/scheduler/scheduler.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

/// A scheduler whose actions the test reads and answers.
struct fixture {
    explicit fixture(const scheduler_options& options = {}, std::vector<queue_traits> traits = {})
        : tasks(options) {
        traits.resize(options.queue_count());
        for (std::size_t queue = 0; queue < traits.size(); ++queue)
            tasks.open_queue(queue, traits[queue], now);
        tasks.on_connected({}, now);
        read();
    }

    /// Replaces `actions` with those since the last call.
    fixture& read() {
        actions.clear();
        while (auto next = tasks.next_action())
            actions.push_back(*std::move(next));
        for (const action::run& each : all<action::run>())
            slots[each.task] = each.slot;
        for (const action::publish& each : all<action::publish>())
            publishes[each.task] = each.number;
        return *this;
    }
    template <class Action>
    std::vector<Action> all() const {
        std::vector<Action> result;
        for (const any_action& each : actions)
            if (const auto* found = std::get_if<Action>(&each))
                result.push_back(*found);
        return result;
    }
    template <class Action>
    Action one() const {
        const auto found = all<Action>();
        REQUIRE(found.size() == 1);
        return found.front();
    }
    template <class Action>
    bool has_no() const {
        return all<Action>().empty();
    }
    outgoing message() const { return one<action::publish>().message; }
    bool emits(event_kind kind) const {
        return std::ranges::count(all<task_event>(), kind, &task_event::kind) > 0;
    }
    template <class First, class Second>
    bool is_before() const {
        const auto place = [this](auto holds) { return std::ranges::find_if(actions, holds); };
        const auto second = place([](auto& each) { return std::holds_alternative<Second>(each); });
        return second != actions.end() &&
               place([](auto& each) { return std::holds_alternative<First>(each); }) < second;
    }

    delivery_number deliver(const origin& from, task_facts facts) {
        const auto number = tasks.on_delivery(from, std::move(facts), now);
        read();
        return number;
    }
    delivery_number deliver(const std::string& id, std::size_t consumer = 0,
                            std::uint64_t attempt = 1, bool is_again = false) {
        return deliver(
            {tasks.options().has_several_queues() ? consumer : 0, consumer},
            {.id = id, .identity = {.id = id, .attempt = attempt}, .is_again = is_again});
    }
    /// Answers the polls among the actions with these counts.
    fixture& answer_polls(const std::vector<std::uint32_t>& ready) {
        for (const action::poll& each : all<action::poll>())
            tasks.on_polled(each.queue, queue_counts{ready[each.queue]}, now);
        return read();
    }
    /// Answers the one fetch among the actions with a task.
    delivery_number answer_fetch(const std::string& id, std::uint32_t left, bool is_again = false) {
        const auto request = one<action::fetch>();
        const auto number = tasks.on_delivery(
            {request.queue},
            {.id = id, .identity = {.id = id}, .is_again = is_again, .extends_timeout = false},
            now);
        tasks.on_fetched(request, left, now);
        read();
        return number;
    }
    fixture& end(delivery_number task, const run_result& result) {
        tasks.on_runs_ended({&slots.at(task), 1}, result, now);
        return read();
    }
    fixture& end(delivery_number task, run_status status = run_status::done) {
        return end(task, {.status = status, .error = "exit status 1", .exit_status = 1});
    }
    fixture& publish(delivery_number task, publish_result result = publish_result::confirmed) {
        tasks.on_published(publishes.at(task), result, now);
        return read();
    }
    fixture& unsubscribe(std::size_t consumer = 0) {
        tasks.on_unsubscribed(consumer, now);
        return read();
    }
    fixture& after(std::chrono::milliseconds time) {
        now += time;
        if (tasks.deadline() <= now)
            tasks.on_deadline(now);
        return read();
    }

    scheduler tasks;
    time_point now{1h};
    std::vector<any_action> actions;
    std::map<delivery_number, std::size_t> slots;
    std::map<delivery_number, std::uint64_t> publishes; // the last of each task
};

inline scheduler_options with_slots(std::size_t count, std::size_t batch_size = 1) {
    return {.slot_count = count,
            .batch_size = batch_size,
            .prefetch = count * batch_size,
            .consumer_count = count,
            .batch_wait = 1s};
}

/// The one consumer of such a queue brings whole batches, so a test needs no polls or fetches.
inline constexpr queue_traits single_active{.has_single_active_consumer = true};

} // namespace taskwire::tools::scheduling
