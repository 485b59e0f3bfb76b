#pragma once

#include <commands/worker/command/arithmetic.hpp>
#include <commands/worker/command/command_template.hpp>
#include <commands/worker/command/task_fields.hpp>
#include <commands/worker/scheduler/permit_pool.hpp>
#include <commands/worker/scheduler/rate_limiter.hpp>
#include <commands/worker/scheduler/retry_policy.hpp>
#include <common/cli/shared_options.hpp>
#include <common/health/address.hpp>
#include <common/process/child.hpp>

#include <taskwire/consumer_options.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The upper limit for --jobs, for --shared-jobs, and for the weight of a queue.
inline constexpr std::size_t job_count_max = 1000;

/// QUEUE, or one --queue.
struct queue_choice {
    std::string name;
    std::uint32_t weight = 1;
    std::string failed = {}; // the queue that keeps its failed tasks
};

/// How --then splits a command's stdout into tasks.
enum class chain_format { lines, null, whole, jsonl };

/// How the worker executes a task.
enum class runner_kind {
    print,     // writes the body to stdout
    process,   // starts the command once for each task or batch
    stay_open, // sends the task to a long-lived child
};

/// The value of --output.
enum class output_mode { automatic, raw, tag, group, discard };

struct reply_timeouts {
    std::chrono::milliseconds full = std::chrono::minutes{1};
    /// The default is longer than the reboot of a node takes.
    std::chrono::milliseconds unavailable = std::chrono::minutes{5};
};

inline constexpr std::chrono::milliseconds pause_check_default{4'000};
inline constexpr std::chrono::milliseconds start_timeout_default = std::chrono::minutes{5};

/// The command line of `taskwire worker`.
struct worker_options {
    shared_options shared;
    std::vector<queue_choice> queues;
    /// The program and its arguments. With --shell, the program is the shell. Empty with
    /// --to-stdout.
    std::vector<std::string> command;
    command_template parsed_command;
    arithmetic_use arithmetic = arithmetic_use::none; // in the command's shell lines
    std::optional<field_use> fields;                  // with --fields
    bool is_dry_run = false;
    std::optional<std::string> passed_url; // with --pass-url: the broker's URL

    std::size_t jobs = 1;
    std::chrono::milliseconds timeout{0}; // of one task; 0 = none
    std::chrono::milliseconds kill_after{10'000};
    std::chrono::milliseconds ack_deadline{std::chrono::minutes{30}}; // consumer_timeout
    std::chrono::milliseconds lease_time{std::chrono::minutes{10}};
    scheduling::exit_statuses stop_codes;
    scheduling::retry_policy retries;
    std::uint64_t failure_count_max = 20;                // --breaker; 0: none
    bool is_breaker_explicit = false;                    // --breaker was given
    bool kills_on_lost = false;                          // --on-lost kill
    on_cancel when_cancelled = on_cancel::consume_again; // --on-cancel

    bool null_terminated = false;
    /// --prefetch. It applies only with --to-stdout or --stay-open. Otherwise each slot takes one
    /// task or batch at a time.
    std::uint16_t prefetch_count = 100;

    bool stays_open = false;
    std::chrono::milliseconds start_timeout = start_timeout_default; // 0 = none
    std::chrono::milliseconds start_allowance{0}; // --start-timeout, if it was given
    std::optional<std::uint64_t> child_task_count_max;
    std::optional<std::uint64_t> child_size_max; // resident bytes

    std::uint64_t output_size_max = std::uint64_t{16} << 20U; // RabbitMQ 4's max_message_size
    std::string next_queue;                                   // of --then; "" if there is none
    reply_timeouts reply_timeout;
    chain_format next_format = chain_format::lines;
    bool replies = false;
    bool reads_fields = false;

    bool exit_when_empty = false;
    bool runs_once = false;
    std::optional<std::chrono::milliseconds> exit_when_idle;
    std::optional<std::uint64_t> task_count_max;
    std::optional<std::chrono::milliseconds> time_max;
    std::optional<std::chrono::milliseconds> drain_timeout;
    bool final_newline = false;    // --final-newline
    bool keeps_exact_body = false; // --no-final-newline
    bool reads_lines = false;      // the command's shell line reads stdin with `read`
    stdin_source input = stdin_source::body;

    bool is_strict = false;
    bool always_polls = false;
    std::optional<std::uint16_t> batch_size;
    scheduling::rate_limit rate;
    std::chrono::milliseconds batch_wait{200};
    std::vector<scheduling::permit_limit> shared_limits; // --shared-jobs, then --shared-rate
    std::string shared_rate_text;
    std::string limit_name;

    output_mode printing = output_mode::automatic;
    std::uint64_t group_size_max = std::uint64_t{16} << 20U;
    bool logs_json = false;
    bool writes_json = false; // --jsonl
    bool shares_stderr = false;
    bool skips_roll_call = false;
    bool refuses_cancel = false;
    bool assumes_ordinary_queues = false;
    std::chrono::milliseconds pause_check_interval = pause_check_default;
    std::optional<health::address> health_address;
    std::chrono::milliseconds stall_time{30'000};

    runner_kind runner() const {
        if (command.empty())
            return runner_kind::print;
        return stays_open ? runner_kind::stay_open : runner_kind::process;
    }
    bool runs_commands() const { return runner() != runner_kind::print; }
    bool fetches_on_demand() const {
        return always_polls || queues.size() > 1 || !shared_limits.empty();
    }
    /// A new queue is empty, so with --exit-when-empty a typo in its name would look like success.
    bool creates_queues() const {
        return !shared.must_exist && (!exit_when_empty || shared.create || !shared.bind.empty());
    }
    char terminator() const { return null_terminated ? '\0' : '\n'; }
};

} // namespace taskwire::tools::worker
