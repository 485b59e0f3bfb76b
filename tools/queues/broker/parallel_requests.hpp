#pragma once

#include <queues/broker/queues.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

/// These functions spread requests about many queues over several channels, because each refused
/// request closes its channel and costs two round trips. They are only an optimization: they stop
/// at the first error or limit, and the caller makes the remaining requests one by one.
namespace taskwire::tools {

/// A request for one queue. It fails by returning false or throwing taskwire::error.
using queue_request = std::function<asio::awaitable<bool>(side_channel, std::string)>;

/// Returns true if the request has succeeded for all queues. It opens a channel for every
/// `queues_per_channel` queues, and at most eight.
asio::awaitable<bool> request_in_parallel(control_channel& control, std::vector<std::string> queues,
                                          queue_request request,
                                          std::size_t queues_per_channel = 2);

using queue_answers = std::map<std::string, queue_answer>;

inline bool is_missing_in(const queue_answers& answers, const std::string& queue) {
    return answers.contains(queue) && std::holds_alternative<no_such_queue>(answers.at(queue));
}

/// Runs survey() for each queue. The result has only queues that were counted, are missing, or have
/// timed out.
asio::awaitable<queue_answers> survey_in_parallel(control_channel& control,
                                                  std::vector<std::string> queues, proof demand,
                                                  std::size_t queues_per_channel = 2);

} // namespace taskwire::tools
