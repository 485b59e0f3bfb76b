#include <queues/stats/roll_call_locator.hpp>

#include <queues/broker/queues.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::stats {

namespace {

/// RabbitMQ 4 does not refuse a request to a queue on a crashed node, but holds it for a minute.
/// After this time the standby queue is tried; the workers have moved there by then.
constexpr std::chrono::seconds silence_time_min{3};
/// The time that workers get to switch to or from the standby queue, which takes a few requests.
constexpr std::chrono::seconds moving_time = connection_pool::answer_time_max;
/// Checks that find no listener are spaced out: the broker logs an error for both queues each time.
constexpr std::chrono::seconds empty_check_interval{5};

bool is_silence(const std::optional<error>& outage) {
    return outage && outage->code() == errc::request_timed_out;
}

} // namespace

roll_call_locator::roll_call_locator(control_channel& control,
                                     std::chrono::milliseconds answer_time)
    : control_(control),
      first_limit_(std::max<std::chrono::milliseconds>(answer_time, silence_time_min)) {}

asio::awaitable<roll_call_site> roll_call_locator::locate(std::string queue, rigor effort) {
    const record& known = records_[queue];
    roll_call_site standby{standby_queue_of(queue), std::nullopt, coverage_of(queue), true};
    if (known.outage && effort == rigor::light && clock::now() < known.empty_until)
        co_return standby;
    if (known.outage && effort < rigor::proven) {
        standby = co_await ask_standby_queue(queue);
        if (standby.listener_count > 0U)
            co_return standby;
    }
    // Without listeners on the standby queue, a timeout may mean only that the broker is busy, so
    // the usual queue gets a second try with a longer limit.
    const bool was_silent = is_silence(known.outage);
    std::chrono::milliseconds limit = first_limit_;
    while (true) {
        std::optional<roll_call_site> usual = co_await ask_usual_queue(queue, limit);
        if (usual)
            co_return *std::move(usual);
        standby = co_await ask_standby_queue(queue);
        if (standby.listener_count > 0U || !is_silence(known.outage) || was_silent ||
            limit >= connection_pool::answer_time_max)
            co_return standby;
        limit = connection_pool::answer_time_max;
    }
}

asio::awaitable<std::optional<roll_call_site>>
roll_call_locator::ask_usual_queue(std::string queue, std::chrono::milliseconds limit) {
    roll_call_site site{roll_call_queue_of(queue)};
    std::optional<error> outage;
    try {
        const side_channel channel(control_);
        const timed_declare question{{.queue = site.address, .passive = true, .durable = false},
                                     limit};
        if (site.address.size() <= short_string_size_max) {
            const auto answer = co_await channel.request(question);
            site.listener_count = answer->consumer_count;
        }
    } catch (const error& fault) {
        if (is_away(fault))
            outage.emplace(fault);
        else if (!is_missing(fault))
            throw;
    }
    record& known = records_[queue];
    if (known.outage.has_value() != outage.has_value() ||
        is_silence(known.outage) != is_silence(outage))
        known.changed_at = clock::now();
    known.outage = std::move(outage);
    if (known.outage)
        co_return std::nullopt;
    site.coverage = coverage_of(queue);
    co_return site;
}

asio::awaitable<roll_call_site> roll_call_locator::ask_standby_queue(std::string queue) {
    roll_call_site site{.address = standby_queue_of(queue), .is_standby = true};
    const std::optional<queue_counts> counts = co_await read_counts(control_, site.address);
    if (counts)
        site.listener_count = counts->consumers;
    site.coverage = coverage_of(queue);
    records_[queue].empty_until =
        site.listener_count > 0U ? clock::time_point{} : clock::now() + empty_check_interval;
    co_return site;
}

/// Judges whether all workers listen on the queue that the roll call uses. If the broker reports
/// the roll-call queue as unavailable, it has cancelled that queue's consumers, so the workers
/// switch promptly. But a queue that does not answer may be on a frozen node, and its consumers
/// notice only after a minute.
roll_call_coverage roll_call_locator::coverage_of(const std::string& queue) const {
    const record& known = records_.at(queue);
    if (is_silence(known.outage))
        return roll_call_coverage::unknown;
    const bool is_recent =
        known.changed_at != clock::time_point{} && clock::now() < known.changed_at + moving_time;
    return is_recent ? roll_call_coverage::moving : roll_call_coverage::complete;
}

std::string describe_gap(const std::string& queue, roll_call_coverage coverage) {
    return std::format("the node of '{}' {}, so the roll call may miss workers",
                       roll_call_queue_of(queue),
                       coverage == roll_call_coverage::unknown ? "does not answer"
                                                               : "is down or has just returned");
}

} // namespace taskwire::tools::stats
