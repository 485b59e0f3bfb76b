#pragma once

#include <common/task_format/retry_delays.hpp>
#include <queues/broker/parallel_requests.hpp>
#include <queues/stats/held_back_counter.hpp>
#include <queues/stats/queue_status.hpp>
#include <queues/stats/refusal_cache.hpp>
#include <queues/stats/roll_call_locator.hpp>
#include <queues/stats/roll_caller.hpp>
#include <queues/stats/vhost_listing.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

struct reader_options {
    retry_delays retries;                         // in addition to the workers' delays
    std::string failed_queue = {};                // "": QUEUE.failed
    std::chrono::milliseconds answer_time{1'000}; // how long workers may take to answer
    std::string api_url = {};                     // if set, no queue names are guessed
    /// Count the failed and retry queues even if the work queue is missing.
    bool counts_leftovers = false;
    /// Also count the failed queues that the workers report.
    bool follows_workers = false;
    /// Try the round delays at every rigor.
    bool tries_round_delays = false;
    /// Wait for a current count of held-back tasks at every rigor, not only at the highest.
    bool awaits_statistics = false;
    /// Called with each status once its workers and ready tasks are known, and may change the
    /// status. If the callback returns false, the retry, lease and failed queues are not counted,
    /// which avoids an error in the broker's log for each missing queue.
    std::function<bool(queue_status&)> after_roll_call = {};
};

/// Finds the queues and workers that belong to work queues, and counts their tasks. It creates
/// nothing, and connects again when it needs to.
/// *Lifetimes*: it must outlive its coroutines. *Thread safety*: none; everything on the strand.
class status_reader {
  public:
    /// *Errors*: throws usage_error if the URL of the API is invalid.
    status_reader(connection_pool& pool, reader_options options);

    /// Reads the status of each queue. If `queues` is empty, reads all work queues that the
    /// management API lists, with rigor::light.
    /// *Errors*: throws taskwire::error if the broker cannot be reached, and management::api_error.
    asio::awaitable<std::vector<queue_status>> read(std::vector<std::string> queues,
                                                    rigor effort = rigor::usual);
    /// Returns those of `queues` that may exist.
    asio::awaitable<std::set<std::string>> drop_missing(std::set<std::string> queues);
    /// Forgets which queues and pause markers were missing.
    void refresh() {
        refusals_.clear();
        listing_due_ = {};
    }
    bool was_blocked() const { return caller_.was_blocked(); }
    /// Closes the reader's connections until the next read.
    asio::awaitable<void> rest();
    /// Closes the reader's connections permanently, without waiting for the broker.
    void close();

    control_channel& connection() { return control_; }
    roll_call_locator& locator() { return locator_; }
    /// Null without --api-url.
    management::api* api() { return api_ ? &*api_ : nullptr; }
    std::string failed_queue_for(const std::string& queue) const;

  private:
    using clock = std::chrono::steady_clock;

    /// What earlier reads of a queue have found.
    struct history {
        /// The retry and lease queues, including those of workers that have left.
        std::set<std::string> timer_queues;
        std::set<std::string> failed_queues;
        name_source names = name_source::options;
        clock::time_point roll_call_due; // when to look for a missing roll-call queue again
        std::uint64_t unexplained = 0;   // silent workers and other consumers
        std::uint64_t retried = 0;
        std::uint64_t failed = 0;
        bool has_guessed = false;
        bool is_first_guess = true;
    };

    asio::awaitable<void> update_listing();
    asio::awaitable<std::vector<std::string>> find_all_queues();
    asio::awaitable<queue_lengths> count_held_back(management::api& api,
                                                   std::vector<std::string> queues, rigor effort);
    asio::awaitable<void> require_listed(std::string queue);
    asio::awaitable<void> read_pause_of(queue_status& status);
    asio::awaitable<void> find_workers(std::vector<queue_status*> queues, rigor effort);
    asio::awaitable<std::vector<queue_status*>> call_roll(std::vector<queue_status*> queues,
                                                          rigor effort);
    asio::awaitable<roll_call> prepare_roll_call(const queue_status& status, rigor effort);
    void add_answers(queue_status& status, roll_call call);
    void learn_from(const queue_status& status);
    asio::awaitable<void> count_ready_tasks(queue_status& status, rigor effort);
    static bool is_count_contradicted(const queue_status& status, rigor effort);
    asio::awaitable<void> count_other_tasks(queue_status& status, rigor effort);
    std::set<std::string> timer_queues_of(const queue_status& status, bool guesses);
    asio::awaitable<void> count_lease_markers(queue_status& status, proof demand);
    /// Returns the total of the ready tasks in `queues`, and adds the queues that exist to `found`.
    asio::awaitable<count> count_all(std::set<std::string> queues, proof demand,
                                     queue_status& status, queue_lengths& found);
    /// Reads the counts of one queue.
    asio::awaitable<queue_answer> ask_for(std::string queue, proof demand);
    /// Asks in parallel about the queues that may be missing, and keeps the answers for ask_for().
    asio::awaitable<void> ask_ahead(std::set<std::string> queues, proof demand);
    bool is_known_as_missing(const std::string& name) const;
    advice advise_on(const error& fault, const std::string& queue) const;

    reader_options options_;
    control_channel control_;
    roll_call_locator locator_;
    roll_caller caller_;
    refusal_cache refusals_;
    std::map<std::string, history> histories_;
    std::set<std::string> seen_queues_;
    queue_answers answers_; // filled by ask_ahead()
    broker_facts facts_;

    std::optional<management::api> api_;
    held_back_counter held_back_;
    std::vector<std::string> prefixes_; // the API lists only names with these prefixes
    vhost_listing listing_;
    clock::time_point listing_due_;
};

} // namespace taskwire::tools::stats
