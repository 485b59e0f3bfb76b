#include <taskwire/detail/consuming/run_setup.hpp>

#include <algorithm>

namespace taskwire::detail {
namespace {

failure invalid_options(std::string text) {
    return failure_with(make_error_code(asio::error::invalid_argument), std::move(text));
}

std::uint16_t as_prefetch(std::size_t count) {
    return static_cast<std::uint16_t>(std::min<std::size_t>(count, 65'535));
}

/// Another subscription would hand the queue to its standby while this one holds earlier messages.
bool keeps_order(const consumer_core& consumer) {
    return consumer.declared().has_single_active_consumer ||
           consumer.options().on_close == on_close::keep_order;
}

} // namespace

std::uint16_t demand_of(std::uint16_t handler_count, const std::optional<batch_options>& batching) {
    return as_prefetch(std::size_t{handler_count} * (batching ? batching->size_max : 1U));
}

failure set_up_run(consumer_core& consumer, std::uint16_t handler_count,
                   const std::optional<batch_options>& batching) {
    if (handler_count == 0)
        return invalid_options("run_options::concurrency is 0: give 1 or more");
    if (batching && batching->size_max == 0)
        return invalid_options("batch_options::size_max is 0: give 1 or more");
    const auto demand = demand_of(handler_count, batching);
    const bool needs_more = !consumer.prefetches(demand);
    if (needs_more && (!consumer.may_overlap() || (batching && keeps_order(consumer))))
        return invalid_options(std::string{batching ? "batch_options::size_max, for each handler,"
                                                    : "run_options::concurrency"} +
                               " is above the consumer's prefetch_count, and this consumer cannot "
                               "safely subscribe again: raise that to " +
                               std::to_string(demand));
    // Delayed acknowledgements can take up half of the prefetch.
    const std::size_t factor = consumer.options().ack_delay.count() > 0 ? 2 : 1;
    const auto raised_prefetch = as_prefetch(factor * demand);
    if (batching) {
        consumer.collect_batches(*batching);
        consumer.batches().reserve(demand);
        if (needs_more)
            consumer.batches().raise_prefetch_later(raised_prefetch);
    } else if (needs_more) { // a refusal ends the consumer
        consumer.set_prefetch(raised_prefetch, 0, [](const failure&) {});
    }
    return {};
}

} // namespace taskwire::detail
