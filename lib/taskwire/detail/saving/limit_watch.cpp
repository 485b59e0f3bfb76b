#include <taskwire/detail/saving/limit_watch.hpp>

#include <utility>

#include <taskwire/detail/task_format/headers.hpp>

namespace taskwire::detail {
namespace {

/// A dead letter arrives with its source's count, from 4.3 on in both counters. Its first return
/// restarts x-acquired-count at 1.
/// *Source*: RabbitMQ 4.3, rabbit_fifo_client.erl, add_delivery_count_header.
bool may_have_count_of_source(const delivery& message) {
    const bool has_returned =
        message.acquired_count() != 0 && message.acquired_count() < message.delivery_count();
    return !has_returned && message.headers().find(task_format::broker_headers::death);
}

} // namespace

bool limit_watch::applies_to(const declared_queue& queue, const broker_facts& facts) {
    return facts.has_default_delivery_limit && queue.may_be_quorum && !queue.delivery_limit &&
           !queue.has_dead_letter_exchange;
}

/// On a first delivery, any count was copied from another queue.
bool limit_watch::is_near_limit(bool is_redelivered, table_view headers) {
    return is_redelivered &&
           headers.get<std::int64_t>(task_format::broker_headers::delivery_count) >=
               default_delivery_limit;
}

limit_risk limit_watch::assess(const delivery& message, const broker_facts& facts) {
    const auto count = message.delivery_count();
    const auto saved_count = saved_counts_.recall(message);
    const bool is_above_limit = std::cmp_greater(count, default_delivery_limit);
    const bool has_survived = saved_count && *saved_count + 1 == count;
    if (is_above_limit && (has_survived || !may_have_count_of_source(message)))
        knowledge_ = knowledge::no_default_limit;
    if (!is_active() || (is_above_limit && !facts.dead_letters_keep_count))
        return limit_risk::none;
    // Either a classic queue has returned the saved message, or a quorum queue has its twin.
    const bool may_loop = saved_count == count && knowledge_ != knowledge::quorum;
    return is_above_limit || may_loop ? limit_risk::over_limit : limit_risk::last_attempt;
}

void limit_watch::on_saved(const delivery& message) {
    saved_counts_.remember(message, message.delivery_count());
}

void limit_watch::on_quorum_declared() {
    if (is_active())
        knowledge_ = knowledge::quorum;
}

/// *Source*: RabbitMQ 4.0 to 4.3, rabbit_amqqueue.erl, check_arguments_key.
void limit_watch::on_probed(const failure& answer) {
    if (!needs_queue_type())
        return;
    const auto text = reason_of(answer).text;
    if (text.ends_with("of queue type rabbit_quorum_queue"))
        knowledge_ = knowledge::quorum;
    else if (!answer || text.ends_with("of queue type rabbit_classic_queue"))
        knowledge_ = knowledge::no_default_limit;
    else
        knowledge_ = knowledge::type_unknown;
}

} // namespace taskwire::detail
