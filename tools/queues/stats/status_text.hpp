#pragma once

#include <common/console/text_table.hpp>
#include <queues/stats/queue_status.hpp>

#include <cstdint>
#include <functional>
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

/// A column of the queue tables of `status` and `top`. A count that is only a lower bound ends in
/// +.
struct queue_column {
    std::string_view heading;
    char alignment; // as for align_rows()
    std::function<std::string(const queue_status&)> cell_of;
};

/// The columns of `status`. The first is the queue's name, and the last its state.
std::vector<queue_column> queue_columns();
/// The headings, and a row for each queue.
std::vector<text_row> queue_rows(const std::vector<queue_column>& columns,
                                 const std::vector<queue_status>& queues);
std::string alignments_of(const std::vector<queue_column>& columns);

/// A line of headings, and a line for each worker; empty if no worker has answered. With several
/// queues, each line starts with the worker's queue.
std::vector<std::string> worker_lines(const std::vector<queue_status>& queues);

/// Sentences about who has not answered, and why counts are unknown.
std::vector<std::string> remarks_on(const queue_status& status);

/// One line about waiting tasks that the counts may lack; "" if there can be none.
std::string describe_unchecked(const std::vector<queue_status>& queues);

std::string describe_lost_lease(const std::string& queue);
/// Call it only if queue_status::held_back is not 0.
std::string describe_held_back(const queue_status& status);

/// A warning about the tasks that workers or other consumers hold, which a purge or a move cannot
/// reach; "" if there are none.
std::string describe_held_tasks(const queue_status& status);

std::string render_text(const std::vector<queue_status>& queues);

/// The status as one line of JSON.
std::string render_json(const queue_status& status);

/// Formats a number with its noun: "1 task", "2 tasks".
std::string count_of(std::uint64_t number, std::string_view noun);

} // namespace taskwire::tools::stats
