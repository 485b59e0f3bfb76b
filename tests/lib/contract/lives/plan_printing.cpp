#include <ostream>
#include <string_view>

#include "plan.hpp"

namespace taskwire::test::lives {
namespace {

template <class Enum>
std::string_view name_in(std::initializer_list<std::string_view> names, Enum value) {
    return names.begin()[static_cast<std::size_t>(value)];
}

void print_queue(std::ostream& output, const queue_plan& queue) {
    output << name_in({"classic", "quorum", "stream"}, queue.kind)
           << (queue.is_declared ? ", declared" : ", undeclared")
           << (queue.has_single_active_consumer ? ", single active consumer" : "")
           << name_in({"", ", idle second consumer", ", busy second consumer"},
                      queue.second_consumer)
           << name_in({"", ", timeout in the declaration", ", timeout as a consumer argument"},
                      queue.timeout)
           << (queue.has_dead_letter_queue ? ", dead-letter queue" : "")
           << (queue.has_copied_count ? ", copied count" : "")
           << (queue.has_producer ? ", producer" : "") << ", backlog " << queue.backlog;
    if (queue.delivery_limit)
        output << ", delivery limit " << *queue.delivery_limit;
    if (queue.spent_attempts != 0)
        output << ", spent attempts " << queue.spent_attempts;
    if (queue.source_limit)
        output << ", dead letters of a limit of " << *queue.source_limit;
    if (queue.fresh_count != 0)
        output << ", fresh messages " << queue.fresh_count;
}

void print_program(std::ostream& output, const plan& life) {
    output << name_in({"asio", "run", "blocking", "loop", "channel", "blocking run", "pool"},
                      life.interface)
           << name_in({"", ", the consumer does not save", ", the client does not save"},
                      life.saving)
           << (life.awaits_own_settlement ? ", it awaits its own nack" : "")
           << (life.merges_acks ? "" : ", no merge_acks")
           << (life.is_transactional ? ", transactional" : "");
    if (life.interface != api::channel)
        output << ", prefetch " << life.consumer.prefetch_count << ", " << life.consumer.on_close;
    if (life.consumer.ack_delay)
        output << ", ack_delay " << *life.consumer.ack_delay;
    if (life.is_run() || life.interface == api::loop)
        output << ", " << life.handler.on_throw << " after " << life.handler.requeue_pause.count()
               << " ms, attempts_max " << life.handler.attempts_max;
    if (life.is_run())
        output << ", deferred_count_max " << life.handler.deferred_count_max << ", "
               << life.handler.on_drain << ", concurrency " << life.handler.concurrency
               << ", handler time " << life.handler_time.count() << " ms";
    if (life.batching)
        output << ", batches of " << life.batching->size_max << " within "
               << life.batching->wait_max.count() << " ms";
}

} // namespace

std::ostream& operator<<(std::ostream& output, const plan& life) {
    output << "  program: ";
    print_program(output, life);
    output << "\n  queue: ";
    print_queue(output, life.queue);
    output << "\n  steps: ";
    for (const auto& [kind, count, order] : life.steps) {
        output << name_of(kind);
        if (count != 0)
            output << ' ' << count;
        if (kind >= operation::ack && kind <= operation::reject_discard)
            output << name_in({"", " newest first", " every other"}, order);
        output << ", ";
    }
    return output << (life.reads_counters ? "read_counters, " : "")
                  << name_in(
                         {"close the consumer", "close the client", "destroy", "drain", "crash"},
                         life.end)
                  << '\n';
}

} // namespace taskwire::test::lives
