#include <producer/producer.hpp>

#include <broker/broker_version.hpp>
#include <broker/policy.hpp>
#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <task_format/postponement.hpp>
#include <task_format/queue_plan.hpp>

#include <fmt/format.h>

#include <cstdint>
#include <utility>
#include <vector>

/// Where the tasks go: its queues, before the input is read and after.
namespace taskwire::tools::producer {

/// Called before the input is read: a typo in a name must not consume or lose tasks.
asio::awaitable<void> producer::find_target() {
    const bool is_found = co_await open_at_target();
    if (is_found)
        co_return;
    if (!options_.exchange) {
        co_await find_queue();
        const std::vector<binding> bindings = bindings_of(options_.shared);
        co_await bind_queue(client_, options_.queue, bindings);
        if (!fault_)
            co_await prepare_rungs(start_of(options_), options_.properties.priority);
        co_await find_copied_queues();
        co_return;
    }
    if (options_.exchange->empty())
        co_return; // the default exchange always exists, and cannot be declared
    // A named variable: GCC 12 builds a broken frame for `if (!co_await f(temporaries))`.
    const bool found = co_await exchange_may_exist(client_, *options_.exchange);
    if (!found)
        fail(advise(reply_code::not_found,
                    fmt::format("no exchange '{}' in vhost", *options_.exchange), context_));
}

/// The short way, if the target is there and needs nothing else: it asks on the publisher's own
/// channel. False, and without a publisher, if the long way has to tell.
asio::awaitable<bool> producer::open_at_target() {
    const task_properties& all = options_.properties;
    if (options_.exchange == "" || start_of(options_).is_given() || !all.cc.empty() ||
        !all.bcc.empty() || !options_.shared.bind.empty())
        co_return false;
    co_await open_publisher();
    const publisher opened = std::exchange(publisher_, {});
    try {
        if (options_.exchange) {
            const spec::exchange::declare exchange{.exchange = *options_.exchange, .passive = true};
            co_await opened.request(exchange);
        } else {
            co_await read_queue_counts(opened, options_.queue);
        }
    } catch (const error& fault) {
        const bool is_missing = fault.code() == reply_code::not_found && !is_away(fault);
        if (!is_missing && fault.code() != reply_code::access_refused)
            throw;
        co_return false;
    }
    publisher_ = opened;
    co_return true;
}

asio::awaitable<void> producer::find_queue() {
    const bool found = co_await may_exist(client_, options_.queue);
    if (found)
        co_return;
    if (!options_.shared.create) {
        fail(advise(reply_code::not_found, {}, context_));
        co_return;
    }
    const std::vector<binding> bindings = bindings_of(options_.shared);
    co_await require_exchanges(client_, bindings);
    const std::string failed_queue = failed_queue_of(options_.queue);
    co_await create_failed_queue(client_, failed_queue);
    co_await create_work_queue(client_, options_.queue, options_.shared.type, failed_queue);
    says_.info(fmt::format("created {} queue '{}', with '{}' for tasks that fail",
                           options_.shared.type == queue_type::quorum ? "quorum" : "classic",
                           options_.queue, failed_queue));
}

/// Delayed tasks wait there. A rung with other arguments would lose them, or keep them for another
/// time. If the user may not declare rungs, an administrator may have done it: publishing will
/// tell.
asio::awaitable<void> producer::prepare_rungs(task_start start,
                                              std::optional<std::uint8_t> priority) {
    const auto times = needed_delay_queues(start, std::chrono::system_clock::now());
    const std::vector<planned_queue> rungs = plan_retry_queues(options_.queue, times);
    if (!rungs.empty()) {
        const table server = co_await client_.server_properties();
        if (const std::string_view warning = dead_letter_warning(server); !warning.empty())
            says_.warning_once(warning);
    }
    for (const planned_queue& rung : rungs) {
        std::string difference;
        try {
            difference = co_await declare(client_, rung);
        } catch (const error& fault) {
            const bool is_forbidden = fault.code() == reply_code::access_refused;
            if (!is_forbidden)
                throw;
            says_.detail(fmt::format("no permission to declare '{}'; using the existing queue",
                                     rung.name()));
        }
        if (!difference.empty()) {
            fail(advise(reply_code::precondition_failed, difference,
                        make_advice_context(says_.tool(), to_, rung.name())));
            co_return;
        }
    }
    if (is_high_priority(priority))
        for (const std::chrono::milliseconds each : times)
            co_await high_priority_.prepare(client_, each);
    if (!times.empty() && times.back() > longest_rung_)
        longest_rung_ = times.back();
}

bool producer::lacks_rung(const task_overrides& task) const {
    const task_start start = messages_.start_for(&task);
    if (!start.is_given())
        return false;
    const auto rung = postpone(start, std::chrono::system_clock::now()).retry_queue;
    return rung > longest_rung_ || (rung && is_high_priority(messages_.priority_for(&task)) &&
                                    !high_priority_.is_prepared(*rung));
}

/// For a line of --jsonl that needs another rung than all before it. Earlier tasks are settled
/// first, so that nobody else waits for the broker meanwhile.
asio::awaitable<void> producer::add_rungs(task_start start, std::optional<std::uint8_t> priority) {
    while (!is_stopped() && (tracker_.outstanding() > 0 || blocked_ || !watch_.is_connected()))
        co_await changed_.wait();
    if (is_stopped())
        co_return;
    try {
        std::function<asio::awaitable<void>()> prepare = [this, start, priority] {
            return prepare_rungs(start, priority);
        };
        co_await watch_.repeat_until_done(std::move(prepare));
    } catch (const error& fault) {
        on_lost(advise(fault, context_));
    } catch (const queue_name_error& too_long) {
        fail({too_long.what(), "delayed tasks need a QUEUE with a shorter name", exit_code::usage});
    }
    if (fault_)
        stop();
}

/// The broker returns a message only if none of its queues exists.
asio::awaitable<void> producer::find_copied_queues() {
    std::vector<std::string> names = options_.properties.cc;
    names.insert(names.end(), options_.properties.bcc.begin(), options_.properties.bcc.end());
    for (const std::string& name : names) {
        const bool found = co_await may_exist(client_, name);
        if (!found && !fault_)
            fail(advise(reply_code::not_found, fmt::format("no queue '{}'", name), context_));
    }
}

/// A policy with a length limit and `drop-head` makes a quorum queue take every task, and move its
/// oldest ones to the failed queue, where they do not run. While nobody consumes, the numbers tell.
/// The newest task stays, so there is nothing to ask after a single one.
asio::awaitable<void> producer::look_for_moved_tasks() {
    const std::uint64_t confirmed = tracker_.counts().confirmed;
    if (options_.exchange || confirmed <= 1 || longest_rung_)
        co_return;
    try {
        const auto work = co_await read_counts(client_, options_.queue);
        if (!work || work->consumers > 0 || work->ready >= confirmed)
            co_return;
        const std::string failed_queue = failed_queue_of(options_.queue);
        const auto failed = co_await count_ready(client_, failed_queue);
        if (work->ready + failed.value_or(0) >= confirmed)
            says_.warning(fmt::format(
                "'{}' holds only {} of {} tasks; a policy with a length limit moved the others to "
                "'{}', where they do not run; this policy prevents that: {}",
                options_.queue, work->ready, confirmed, failed_queue,
                safe_policy(options_.queue, context_.vhost)));
    } catch (const error& fault) {
        says_.detail(fmt::format("cannot check '{}': {}", options_.queue, fault.what()));
    }
}

} // namespace taskwire::tools::producer
