#include <taskwire/detail/saving/limit_watch.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/task_format/headers.hpp>

namespace taskwire::detail {
namespace {

/// True if the message was dead-lettered from this very queue. The queue then has a dead-letter
/// exchange that leads back to it, so saving and rejecting the message would repeat for ever.
bool names_queue(field_value deaths, std::string_view queue) {
    for (const field_value death : deaths.as_array().value_or(array_view{""}))
        if (death.as_table().value_or(table_view{}).get<std::string_view>("queue") == queue)
            return true;
    return false;
}

} // namespace

bool has_default_limit(const declared_queue& queue, const broker_facts& facts) {
    return facts.has_default_delivery_limit && queue.may_be_quorum && !queue.delivery_limit &&
           !queue.has_dead_letter_exchange;
}

/// On a first delivery, any count was copied from another queue.
bool is_near_limit(bool is_redelivered, table_view headers) {
    const auto count = headers.get<std::int64_t>(task_format::broker_headers::delivery_count);
    return is_redelivered && std::cmp_greater_equal(count.value_or(0), saving_count);
}

/// A dead letter can bring a delivery count from its source queue, and RabbitMQ 4.3 continues that
/// count. A message that was saved and rejected in its source queue arrives with a count of 16, and
/// should reach the program, so dead letters are saved only from `urgent_saving_count` on. Other
/// messages can have a stale x-delivery-count, so x-acquired-count, which every requeue overwrites,
/// serves as an upper bound.
/// *Source*: RabbitMQ 4.3, rabbit_fifo_client.erl, add_delivery_count_header.
limit_risk risk_of(const delivery& message, std::string_view queue, const broker_facts& facts) {
    const auto deaths = message.headers().find(task_format::broker_headers::death);
    if (deaths && names_queue(*deaths, queue))
        return limit_risk::none;
    auto count = message.delivery_count();
    if (facts.has_free_requeue && !deaths)
        count = std::min(count, message.acquired_count());
    if (count < (deaths ? urgent_saving_count : saving_count))
        return limit_risk::none;
    if (deaths && std::cmp_greater(count, default_delivery_limit))
        return facts.dead_letters_keep_count ? limit_risk::over_limit : limit_risk::none;
    return std::cmp_equal(count, default_delivery_limit) ? limit_risk::last_attempt
                                                         : limit_risk::near_limit;
}

/// *Source*: RabbitMQ 4.0 to 4.3, rabbit_amqqueue.erl, check_arguments_key.
bool rules_out_quorum(const failure& answer) {
    return !answer || reason_of(answer).text.ends_with("of queue type rabbit_classic_queue");
}

} // namespace taskwire::detail
