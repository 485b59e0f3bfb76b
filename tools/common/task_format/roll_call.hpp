#pragma once

#include <common/task_format/format.hpp>
#include <common/task_format/task_selection.hpp>

#include <nlohmann/json.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The roll call: the questions that `status` sends to the workers of a queue, and their answers.
/// docs/task-format.md describes the exchange.
namespace taskwire::tools {

/// All workers of `queue` consume from its roll-call queue, which distributes the questions
/// round-robin.
std::string roll_call_queue_of(const std::string& queue);
/// The standby queue replaces the roll-call queue while the roll-call queue's node is down. Its
/// name is one that the permissions for reply queues cover.
std::string standby_queue_of(const std::string& queue);
/// `name` is that of a roll-call queue or a standby queue. *Errors*: throws queue_name_error.
planned_queue plan_roll_call_queue(std::string name);

/// Returns the name of the pause marker: `queue` is paused while an exchange of this name exists.
/// The marker is an exchange because an exchange exists on every node, and no policy or queue limit
/// applies to it.
std::string pause_marker_of(const std::string& queue);

/// `is_paused` tells the workers whether the sender found the queue paused. A worker that disagrees
/// checks the pause marker before it answers.
std::string make_question(std::optional<bool> is_paused);
std::optional<bool> pause_in_question(std::string_view question);

/// Returns the start of the UUID in a reply queue's name; these keys sort by the queue's age.
/// Reports carry only this key, because the whole name would let others read the queue.
std::string reply_queue_key(std::string_view reply_queue);

enum class cancel_mode {
    find,   // only report the selected tasks
    cancel, // cancel the selected tasks that the worker holds or later receives
    end,    // cancel no further tasks
};

/// A question of `taskwire cancel`. It is safe to repeat. A long selection is sent in parts, one
/// per request.
struct cancel_request {
    std::string id = {}; // identifies one run of the command
    cancel_mode mode = cancel_mode::find;
    /// How long the selection applies, unless another request follows.
    std::chrono::milliseconds lifetime{0};
    std::uint64_t part_count = 1;
    std::uint64_t part_number = 0;
    std::optional<task_selection> part = {};
    /// For each worker id, how many found tasks the command has already received.
    std::map<std::string, std::uint64_t> received = {};
};

std::string make_cancel_question(const cancel_request& request);
/// Returns nothing if the question has no cancel request, or one that is not valid.
std::optional<cancel_request> cancel_in_question(std::string_view question);

struct found_task {
    std::string id;
    bool is_running = false;
};

/// A worker's answer to a cancel_request.
struct cancel_progress {
    static constexpr std::size_t found_count_max = 200;

    std::string refusal = {};           // why the worker does not take part; "" if it does
    std::uint64_t part_count = 0;       // how many parts of the selection the worker has received
    std::uint64_t leaving = 0;          // tasks to cancel that the worker is republishing
    std::uint64_t ending = 0;           // cancelled tasks that are not in the failed queue yet
    std::vector<found_task> found = {}; // the next found tasks that `cancel` has not yet received
};

/// A worker's report about itself, with its counts for one queue. It contains no bodies, commands
/// or URLs.
struct worker_report {
    static constexpr std::size_t task_count_max = 50;

    struct running_task {
        std::string id;
        std::chrono::milliseconds age{0};
        std::string stderr_line = {}; // only with --share-stderr
    };

    std::string id = {}; // random, and different for each process
    std::string host = {};
    std::uint64_t pid = 0;
    std::string version = {};
    std::uint64_t slots = 0;
    std::uint64_t busy = 0;     // busy slots, across all queues
    std::string not_ready = {}; // why the worker is not ready, or ""
    std::uint64_t consumers = 0;
    std::uint64_t running = 0;
    std::uint64_t prefetched = 0; // held, but not started
    std::uint64_t done = 0;
    std::uint64_t retried = 0;
    std::uint64_t failed = 0;
    bool is_paused = false;
    bool is_queue_unavailable = false;
    std::vector<running_task> oldest_tasks = {}; // oldest first
    std::vector<std::chrono::milliseconds> retry_delays = {};
    std::string failed_queue = {};
    std::vector<std::string> lease_queues = {};
    /// The option, such as --shared-rate, whose shared limit the worker is waiting for, or "".
    std::string waiting_for = {};
    bool replies = false; // whether the worker has --reply
    /// For a worker without --reply: how many tasks it has received for each recent
    /// reply_queue_key().
    std::map<std::string, std::uint64_t> unanswered = {};
    std::optional<cancel_progress> cancel = {};

    bool runs_leased_task() const { return running > 0 && !lease_queues.empty(); }
};

/// Returns the last_line() of `output`, shortened and made printable.
std::string progress_line_of(std::string_view output);

nlohmann::ordered_json to_json(const worker_report& report);

/// Any client can answer a roll call, so this makes all texts short and printable, and bounds all
/// numbers. Returns nothing if `answer` is not a report.
std::optional<worker_report> parse_report(std::string_view answer);

} // namespace taskwire::tools
