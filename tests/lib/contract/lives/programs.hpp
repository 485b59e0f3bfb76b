#pragma once

#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <lib/client.hpp>

#include "history.hpp"
#include "plan.hpp"

/// What the programs of a life share. Each API has its own, with only the calls that it offers.
/// Each call throws if the library reports an error or hangs.
namespace taskwire::test::lives {

/// What the program does with a delivery when it arrives.
enum class reaction { hold, finish, fail, fail_permanently };

inline std::vector<receipt> record_call(journal& log, std::span<const delivery> batch) {
    std::vector<receipt> arrivals;
    for (const auto& message : batch)
        arrivals.push_back(record_arrival(log, event_kind::delivered, message,
                                          /*is_from_get=*/false, batch.size()));
    return arrivals;
}

/// Throws if the handler is to fail.
inline void fail_if_planned(journal& log, const std::vector<receipt>& arrivals, reaction response) {
    if (response != reaction::fail && response != reaction::fail_permanently)
        return;
    const bool is_permanent = response == reaction::fail_permanently;
    for (auto arrival : arrivals) {
        arrival.kind = event_kind::thrown;
        arrival.is_permanent = is_permanent;
        log.add(arrival);
    }
    if (is_permanent)
        throw permanent_error{"the handler gives up, as planned"};
    throw std::runtime_error{"the handler fails, as planned"};
}

/// Holds or finishes the next delivery, in an API that returns deliveries.
template <class Program>
std::optional<receipt> receive_next(Program& program, journal& log, reaction response,
                                    std::chrono::milliseconds timeout) {
    try {
        const auto message = program.next_within(timeout);
        if (!message)
            return {};
        const auto arrival = record_arrival(log, event_kind::delivered, *message);
        if (response == reaction::finish) {
            log.add({event_kind::finished, arrival.message});
            program.ack(arrival);
        }
        return arrival;
    } catch (const error& fault) {
        if (fault.code() != errc::cancelled)
            throw;
        return {};
    }
}

} // namespace taskwire::test::lives
