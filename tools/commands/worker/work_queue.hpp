#pragma once

#include <commands/worker/publish/copy_publisher.hpp>
#include <commands/worker/publish/lease_client.hpp>
#include <commands/worker/publish/result_publisher.hpp>
#include <commands/worker/publish/retry_monitor.hpp>
#include <commands/worker/worker_options.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/queue_traits.hpp>
#include <common/task_format/roll_call.hpp>
#include <queues/broker/advice.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// A queue that a worker takes tasks from, with the queues that keep their copies.
/// *Lifetimes*: what it gets by reference is borrowed.
struct work_queue {
    work_queue(std::size_t index, const worker_options& options, connections& over,
               queue_counter& counter, const connection_watch& outages, uuid_source& ids,
               reporter& log, const std::function<void(const advice&)>& on_refused)
        : number(index),
          name(options.queues[index].name),
          failed(options.queues[index].failed),
          context(make_advice_context(log.tool(), over.control().broker(), name)),
          retries(over.executor(), counter, outages, log, name, options.retries.delays.times),
          copies(over.control(), {name, failed, !options.shared.must_exist}, log,
                 {on_refused, std::bind_front(&retry_monitor::on_retry, &retries),
                  std::bind_front(&retry_monitor::on_missing, &retries)}),
          results(over, options, log, on_refused),
          leases(over.control(), ids, name, options.lease_time, log) {}

    void count_unanswered(std::string_view reply_queue) {
        ++unanswered[reply_queue_key(reply_queue)];
        if (unanswered.size() > worker_report::task_count_max)
            unanswered.erase(unanswered.begin());
    }

    std::size_t number; // the queue's index in the scheduler
    std::string name;
    std::string failed;
    advice_context context;
    retry_monitor retries;
    copy_publisher copies;
    result_publisher results;
    lease_client leases;
    table consumer_arguments;
    /// True if the worker omits x-consumer-timeout, because a refusal could close the connection.
    bool keeps_timeout = false;
    bool has_failed_queue = false; // false also if the worker does not know
    std::uint64_t delivery_count = 0;
    std::map<std::string, std::uint64_t> unanswered = {}; // see worker_report
    std::optional<advice> loss = {}; // why the worker cannot read it; see queue_supervisor
    queue_traits traits = {};
    std::string pause_problem = {}; // why its tasks wait; see pause_watch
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
