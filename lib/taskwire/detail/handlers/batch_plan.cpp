#include <taskwire/detail/handlers/batch_plan.hpp>

#include <algorithm>

namespace taskwire::detail {
namespace {

bool may_share_batch(const delivery& first, const delivery& other) {
    return first.redelivered() == other.redelivered() && !is_crash_suspect(other);
}

} // namespace

std::uint16_t handler_demand::delivery_count(std::size_t delivery_size) const {
    std::size_t count = batching ? batching->size_max : 1;
    if (batching && delivery_size != 0)
        count = std::clamp<std::size_t>(batching->bytes_max / delivery_size, 1, count);
    return static_cast<std::uint16_t>(std::min<std::size_t>(count * handler_count, 65'535));
}

/// A message can bring its delivery count along from another queue. RabbitMQ 4.3 restarts
/// x-acquired-count at the first requeue, so a value of 1 means that this queue has redelivered the
/// message only once.
bool is_crash_suspect(const delivery& message) {
    return message.redelivered() && message.delivery_count() >= 2 && message.acquired_count() != 1;
}

bool is_batch_complete(const batch_options& options, const consumer_status& status) {
    const auto& ready = status.ready;
    return ready.size() >= options.size_max || status.ready_bytes >= options.bytes_max ||
           status.is_prefetch_used_up || status.is_ending || is_crash_suspect(ready.front()) ||
           !may_share_batch(ready.front(), ready.back());
}

std::size_t batch_size(const batch_options& options, const proto::ring<delivery>& ready) {
    const delivery& first = ready.front();
    if (is_crash_suspect(first))
        return 1;
    std::size_t size = 1;
    for (auto bytes = first.size(); size < ready.size() && size < options.size_max; ++size) {
        bytes += ready[size].size();
        if (bytes > options.bytes_max || !may_share_batch(first, ready[size]))
            break;
    }
    return size;
}

} // namespace taskwire::detail
