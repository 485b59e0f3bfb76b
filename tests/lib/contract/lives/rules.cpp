#include "rules.hpp"

#include <algorithm>

namespace taskwire::test::lives {

bool rules::has_default_limit() const {
    return life_.queue.kind == queue_kind::quorum && !life_.queue.delivery_limit &&
           broker_ >= detail::broker_version{4, 0, 0};
}

bool rules::declares_dead_letter_queue() const {
    return life_.queue.is_declared && life_.queue.has_dead_letter_queue;
}

std::optional<int> rules::delivery_limit() const {
    return has_default_limit() ? default_limit : life_.queue.delivery_limit;
}

/// From 4.3 on, a dead letter keeps the count that has exceeded the limit of its source.
int rules::initial_count(int message) const {
    const auto& queue = life_.queue;
    if (queue.kind != queue_kind::quorum || message >= queue.first_fresh_message())
        return 0;
    return queue.source_limit && has_free_requeue() ? *queue.source_limit + 1
                                                    : queue.spent_attempts;
}

/// A client knows only what it has declared, so it also saves where that is not necessary.
bool rules::saves(bool is_from_get) const {
    const auto& queue = life_.queue;
    const bool knows_better =
        queue.is_declared &&
        (queue.kind != queue_kind::quorum || queue.delivery_limit || queue.has_dead_letter_queue);
    return broker_ >= detail::broker_version{4, 0, 0} && life_.interface != api::channel &&
           (life_.saving == opt_out::none || (is_from_get && life_.saving == opt_out::consumer)) &&
           !knows_better;
}

bool rules::hides(int message, int delivery_count, bool is_from_get) const {
    const auto& queue = life_.queue;
    if (!saves(is_from_get) || queue.kind != queue_kind::quorum)
        return false;
    if (queue.source_limit && message < queue.first_fresh_message())
        return delivery_count >= dead_letter_saving_count && delivery_count <= default_limit;
    return delivery_count >= saving_count;
}

bool rules::asks_for_order() const {
    const auto choice = life_.consumer.on_close;
    return life_.queue.has_single_active_consumer &&
           (choice == on_close::keep_order ||
            (choice == on_close::automatic && life_.queue.is_declared));
}

bool rules::orders_retries() const {
    const auto& queue = life_.queue;
    return queue.kind == queue_kind::stream ||
           (queue.is_declared && queue.has_single_active_consumer) ||
           life_.consumer.on_close == on_close::keep_order || life_.handler.deferred_count_max == 0;
}

int rules::attempts_max() const {
    const auto& queue = life_.queue;
    if (life_.handler.attempts_max != 0)
        return static_cast<int>(life_.handler.attempts_max);
    if (life_.handler.on_throw == on_throw::reject)
        return 1;
    if (life_.handler.on_throw == on_throw::requeue_uncounted && has_free_requeue())
        return 0;
    if (!orders_retries() || !queue.is_declared || queue.kind != queue_kind::quorum)
        return 0;
    if (queue.delivery_limit)
        return std::max(*queue.delivery_limit, 1);
    return queue.has_dead_letter_queue ? default_limit : 0;
}

fate rules::fate_after(const event& exception) const {
    if (exception.is_in_batch())
        return fate::retried;
    if (exception.is_permanent || (attempts_max() != 0 && exception.attempt >= attempts_max())) {
        if (life_.queue.kind == queue_kind::stream)
            return fate::skipped;
        const bool rejects =
            life_.handler.on_throw == on_throw::reject || declares_dead_letter_queue();
        return rejects ? fate::rejected : fate::copied;
    }
    const bool is_dead_letter =
        life_.queue.source_limit && exception.delivery_count > default_limit;
    const bool would_be_dropped = is_dead_letter && has_free_requeue() && saves();
    return orders_retries() || attempts_max() != 0 || would_be_dropped ? fate::retried
                                                                       : fate::requeued;
}

} // namespace taskwire::test::lives
