#include <chrono>

#include <taskwire/proto/saturating.hpp>
#include <taskwire/proto/topology.hpp>

/// The queues with x-expires: when each was last used, and when it is forgotten.
namespace taskwire::proto {

void topology::note_failure(channel_id where, const encoded_method& request,
                            const std::error_code& code, time_point now) {
    note_answer(request);
    if (!request.fault && code != reply_code::not_found)
        note_use(where, request, now);
}

/// A passive declaration restarts the broker's timer, too.
void topology::note_use(channel_id where, const encoded_method& request, time_point now) {
    if (request.id == spec::basic::get::id)
        renew(name_or_last(decoded<spec::basic::get>(request.arguments).queue, where), now);
    else if (request.id == spec::queue::declare::id)
        renew(name_or_last(decoded<spec::queue::declare>(request.arguments).queue, where), now);
}

void topology::consumer_opened(std::string_view queue) {
    ++nodes_[key_of(kind::queue, queue)].open_consumers;
}

void topology::consumer_closed(std::string_view queue, bool has_started, time_point now) {
    const auto key = key_of(kind::queue, queue);
    const auto found = nodes_.find(key);
    if (found == nodes_.end() || found->second.open_consumers == 0)
        return;
    --found->second.open_consumers;
    if (has_started)
        renew(queue, now);
    else
        set_expiry(found->second, found->second.expires_at);
    forget_if_empty(key);
}

void topology::renew(std::string_view queue, time_point now) {
    const auto declaration = declaration_of(queue);
    if (!declaration)
        return;
    const auto time = declaration->arguments.get<std::chrono::milliseconds>("x-expires");
    set_expiry(nodes_.at(key_of(kind::queue, queue)),
               time && !declaration->exclusive ? saturating_add(time_.at(now), *time) : never);
}

void topology::set_expiry(node& queue, time_point expires_at) {
    expiries_.erase({queue.expires_at, queue.declared});
    queue.expires_at = expires_at;
    if (expires_at != never)
        expiries_.emplace(expires_at, queue.declared);
}

/// Forgets the queues that have expired by `time`, oldest first, until `kept_count` queues with an
/// expiry are left. A queue that has a consumer is not forgotten: it is only removed from
/// `expiries_`, until `consumer_closed` adds it again.
void topology::forget_expired(time_point time, std::size_t kept_count) {
    while (expiries_.size() > kept_count && expiries_.begin()->first <= time) {
        const place oldest = expiries_.extract(expiries_.begin()).value().second;
        const std::string key = key_of(kind::queue, entries_.at(oldest).name);
        if (nodes_.at(key).open_consumers == 0)
            drop_all({key});
    }
}

} // namespace taskwire::proto
