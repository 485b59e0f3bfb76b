#include <commands/producer/publish_target.hpp>

#include <common/task_format/format.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/policy.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <cstdint>
#include <format>
#include <vector>

namespace taskwire::tools::producer {

asio::awaitable<void> publish_target::set_up(client on) {
    if (!options_.exchange) {
        co_await find_queue(on);
        const std::vector<binding> bindings = bindings_of(options_.shared);
        co_await bind_queue(on, options_.queue, bindings);
        if (!report_.has_failed())
            co_await prepare_delay_queues(on, start_of(options_), options_.properties.priority);
        co_await find_copied_queues(on);
        co_return;
    }
    if (options_.exchange->empty())
        co_return; // the default exchange always exists, and cannot be declared
    if (!co_await exchange_may_exist(on, *options_.exchange))
        report_.fail(advise(reply_code::not_found,
                            std::format("no exchange '{}' in vhost", *options_.exchange),
                            context_));
}

bool publish_target::needs_set_up() const {
    const task_properties& all = options_.properties;
    return options_.exchange == "" || start_of(options_).is_given() || !all.cc.empty() ||
           !all.bcc.empty() || !options_.shared.bind.empty();
}

asio::awaitable<bool> publish_target::is_found_by(publisher opened) const {
    try {
        if (options_.exchange) {
            const spec::exchange::declare exchange{
                .exchange = *options_.exchange, .passive = true, .durable = false};
            co_await opened.request(exchange);
        } else {
            co_await read_queue_counts(opened, options_.queue);
        }
    } catch (const error& fault) {
        const bool is_absent = is_missing(fault);
        if (!is_absent && fault.code() != reply_code::access_refused)
            throw;
        co_return false;
    }
    co_return true;
}

asio::awaitable<void> publish_target::find_queue(client on) {
    if (co_await may_exist(on, options_.queue))
        co_return;
    if (!options_.shared.create) {
        report_.fail(advise(reply_code::not_found, {}, context_));
        co_return;
    }
    const std::vector<binding> bindings = bindings_of(options_.shared);
    co_await require_exchanges(on, bindings);
    const std::string failed_queue = failed_queue_of(options_.queue);
    co_await create_failed_queue(on, failed_queue);
    co_await create_work_queue(on, options_.queue, options_.shared.type, failed_queue);
    log_.info(std::format("created {} queue '{}', with '{}' for tasks that fail",
                          options_.shared.type == queue_type::quorum ? "quorum" : "classic",
                          options_.queue, failed_queue));
}

/// Declares the retry queues in which the delayed tasks will wait. An existing queue with other
/// arguments is an error, because it would lose the tasks or delay them for the wrong time. A
/// missing permission is no error: an administrator may have created the queues, and publishing
/// will show whether they exist.
asio::awaitable<void> publish_target::prepare_delay_queues(client on, task_start start,
                                                           std::optional<std::uint8_t> priority) {
    const auto times = needed_delay_queues(start, std::chrono::system_clock::now());
    const std::vector<planned_queue> rungs = plan_retry_queues(options_.queue, times);
    if (!rungs.empty()) {
        const broker_facts facts = co_await broker_facts_of(on);
        if (const std::string_view warning = dead_letter_warning(facts); !warning.empty())
            log_.warning_once(warning);
    }
    for (const planned_queue& rung : rungs) {
        std::string difference;
        try {
            difference = co_await declare(on, rung);
        } catch (const error& fault) {
            const bool is_forbidden = fault.code() == reply_code::access_refused;
            if (!is_forbidden)
                throw;
            log_.detail(std::format("no permission to declare '{}'; using the existing queue",
                                    rung.name()));
        }
        if (!difference.empty()) {
            advice_context context = context_;
            context.queue = rung.name();
            report_.fail(advise(reply_code::precondition_failed, difference, context));
            co_return;
        }
    }
    if (is_high_priority(priority))
        for (const std::chrono::milliseconds each : times)
            co_await high_priority_.prepare(on, each);
    if (!times.empty() && times.back() > longest_delay_)
        longest_delay_ = times.back();
}

bool publish_target::lacks_delay_queue(task_start start,
                                       std::optional<std::uint8_t> priority) const {
    if (!start.is_given())
        return false;
    const auto rung = postpone(start, std::chrono::system_clock::now()).retry_queue;
    return rung > longest_delay_ ||
           (rung && is_high_priority(priority) && !high_priority_.is_prepared(*rung));
}

/// Checks that the queues of --cc and --bcc exist. Publishing would not reveal a missing one,
/// because the broker returns a message only if it reaches no queue at all.
asio::awaitable<void> publish_target::find_copied_queues(client on) {
    std::vector<std::string> names = options_.properties.cc;
    names.insert(names.end(), options_.properties.bcc.begin(), options_.properties.bcc.end());
    for (const std::string& name : names) {
        const bool found = co_await may_exist(on, name);
        if (!found && !report_.has_failed())
            report_.fail(
                advise(reply_code::not_found, std::format("no queue '{}'", name), context_));
    }
}

/// Warns if a policy has pushed tasks out of the queue. With a length limit and `drop-head`, a
/// quorum queue confirms every task, but dead-letters its oldest tasks to the failed queue, where
/// they do not run. The queue counts reveal that only while the queue has no consumers. The newest
/// task always stays, so a run with a single task needs no check.
asio::awaitable<void> publish_target::check_for_moved_tasks(client on, std::uint64_t confirmed) {
    if (options_.exchange || confirmed <= 1 || longest_delay_)
        co_return;
    try {
        const auto work = co_await read_counts(on, options_.queue);
        if (!work || work->consumers > 0 || work->ready >= confirmed)
            co_return;
        const std::string failed_queue = failed_queue_of(options_.queue);
        const auto failed = co_await count_ready(on, failed_queue);
        const broker_facts facts = co_await broker_facts_of(on);
        if (work->ready + failed.value_or(0) >= confirmed)
            log_.warning(std::format(
                "'{}' holds only {} of {} tasks; a policy with a length limit moved the others to "
                "'{}', where they do not run; this policy prevents that: {}",
                options_.queue, work->ready, confirmed, failed_queue,
                safe_policy(options_.queue, context_.vhost, facts)));
    } catch (const error& fault) {
        log_.detail(std::format("cannot check '{}': {}", options_.queue, fault.what()));
    }
}

} // namespace taskwire::tools::producer
