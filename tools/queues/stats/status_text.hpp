#pragma once

#include <common/console/text_table.hpp>
#include <queues/stats/queue_status.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

/// The output of `status`, as pure functions.
namespace taskwire::tools::stats {

/// A hint about consumers that no worker accounts for. Source: RabbitMQ 4.3.5, rabbit_fifo.erl,
/// query_stat/1.
inline constexpr std::string_view dead_node_hint =
    "if a cluster node has died, its consumers count until you start that node, or remove it with "
    "rabbitmqctl forget_cluster_node";

/// Formats a count; "?" if it is unknown.
std::string spell_count(count number);

/// The headings, and a row for each queue. A count that is only a lower bound ends in +.
std::vector<text_row> queue_rows(const std::vector<queue_status>& queues);
inline constexpr std::string_view queue_alignments = "<>>>>><";

/// A line of headings, and a line for each worker; empty if no worker has answered. With several
/// queues, each line starts with the worker's queue.
std::vector<std::string> worker_lines(const std::vector<queue_status>& queues);

/// Sentences about who has not answered, and why counts are unknown.
std::vector<std::string> remarks_on(const queue_status& status);

/// One line that names the retry and lease queues that were not checked; "" unless a count of
/// waiting tasks is a lower bound.
std::string describe_unchecked(const std::vector<queue_status>& queues);

/// A warning about the tasks that workers or other consumers hold, which a purge or a move cannot
/// reach; "" if there are none.
std::string describe_held_tasks(const queue_status& status);

std::string render_text(const std::vector<queue_status>& queues);

/// The status as one line of JSON.
std::string render_json(const queue_status& status);

/// Formats a number with its noun: "1 task", "2 tasks".
std::string count_of(std::uint64_t number, std::string_view noun);

} // namespace taskwire::tools::stats
