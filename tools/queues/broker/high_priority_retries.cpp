#include <queues/broker/high_priority_retries.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <format>

namespace taskwire::tools {

namespace {

/// True if the broker's answer would be the same the next time.
bool is_lasting(const error& refusal) {
    return refusal.code() == reply_code::access_refused ||
           refusal.code() == reply_code::precondition_failed || is_missing(refusal);
}

/// True if the queue exists as planned. If the user may not declare the queue, any queue of that
/// name is accepted, because an administrator may have declared it.
template <class Connection>
asio::awaitable<bool> find_or_declare(Connection& connection, planned_queue plan, bool may_create) {
    try {
        if (may_create) {
            const std::string difference = co_await tools::declare(connection, plan);
            co_return difference.empty();
        }
    } catch (const error& refusal) {
        if (!is_lasting(refusal))
            throw;
    }
    try {
        co_await read_queue_counts(connection, plan.name());
    } catch (const error& refusal) {
        if (!is_lasting(refusal))
            throw;
        co_return false;
    }
    co_return true;
}

} // namespace

template <class Connection>
asio::awaitable<bool> high_priority_retries::provide(Connection& connection, broker_facts facts,
                                                     std::chrono::milliseconds time) {
    if (!facts.priorities_delay_expiry)
        co_return false;
    std::string remedy =
        std::format("to see what is missing: {}",
                    suggested_command("topology", "--priorities " + shell_operands({queue_})));
    try {
        const planned_queue plan = plan_retry_queue(queue_, time, retry_priority::high);
        if (co_await find_or_declare(connection, plan, may_create_))
            co_return true;
    } catch (const queue_name_error& name_too_long) {
        remedy = name_too_long.what();
    }
    log_.warning(std::format("cannot use queue '{}', so tasks with a priority above 4 wait in "
                             "'{}', where they can delay other tasks; {}",
                             retry_queue_name(queue_, time, retry_priority::high),
                             retry_queue_name(queue_, time), remedy));
    co_return false;
}

asio::awaitable<void> high_priority_retries::prepare(client connection,
                                                     std::chrono::milliseconds time) {
    if (is_prepared(time))
        co_return;
    const broker_facts facts = co_await broker_facts_of(connection);
    const bool is_usable = co_await provide(connection, facts, time);
    usable_[time] = is_usable;
}

asio::awaitable<void> high_priority_retries::prepare(control_channel& control,
                                                     std::chrono::milliseconds time) {
    if (is_prepared(time))
        co_return;
    const broker_facts facts = co_await control.facts();
    const bool is_usable = co_await provide(control, facts, time);
    usable_[time] = is_usable;
}

retry_priority high_priority_retries::choose(std::chrono::milliseconds time,
                                             std::optional<std::uint8_t> priority) const {
    if (!is_high_priority(priority))
        return retry_priority::normal;
    const auto found = usable_.find(time);
    return found != usable_.end() && found->second ? retry_priority::high : retry_priority::normal;
}

} // namespace taskwire::tools
