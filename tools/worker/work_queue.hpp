#pragma once

#include <broker/advice.hpp>
#include <broker/policy.hpp>
#include <task_format/delay.hpp>
#include <task_format/queue_plan.hpp>
#include <worker/options/options.hpp>
#include <worker/publish/copy_publisher.hpp>
#include <worker/publish/lease_client.hpp>
#include <worker/publish/result_publisher.hpp>
#include <worker/publish/rungs.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// A queue that a worker takes tasks from, with the queues that keep their copies.
/// *Lifetimes*: what it gets by reference is borrowed.
struct work_queue {
    work_queue(const queue_choice& choice, const worker_options& options, carrier& by,
               carrier& spare, uuid_source& ids, reporter& say,
               const std::function<void(const advice&)>& on_refused)
        : name(choice.name),
          failed(choice.failed),
          context(make_advice_context(say.tool(), by.broker(), name)),
          waiting(name, with_delay_queue_times(options.retries.delays.times), say, failed,
                  safe_policy(name, context.vhost)),
          copies(
              by, {name, failed, !options.shared.must_exist}, say,
              {on_refused,
               [this](const std::string& rung, std::chrono::milliseconds at_least) {
                   waiting.on_retry(rung, rungs::clock::now(), at_least);
               },
               [this](const std::string& rung) { waiting.on_missing(rung, rungs::clock::now()); }}),
          results(by, spare, options, say, on_refused),
          leases(by, ids, name, options.lease_time, say) {}

    std::string name;
    std::string failed;
    advice_context context;
    rungs waiting;
    copy_publisher copies;
    result_publisher results;
    lease_client leases;
    table consumer_arguments;
    std::uint64_t delivery_count = 0;
    std::optional<advice> loss = {}; // why the worker cannot read it; see queue_supervisor
};

/// By the numbers that the scheduler gives them.
using work_queues = std::deque<work_queue>;

/// "'mails', 'thumbs'"
inline std::string names_of(const work_queues& queues) {
    std::string result;
    for (const work_queue& each : queues)
        result += (result.empty() ? "'" : ", '") + each.name + "'";
    return result;
}

} // namespace taskwire::tools::worker
