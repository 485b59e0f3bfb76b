#pragma once

#include <status/completion.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace taskwire::tools::producer {

/// Decides from samples of a queue when the tasks that --wait awaits can give no result any more.
///
/// They are lost when the queue's work is done, by the rule of `taskwire wait`. But the broker has
/// places that no client can see. If a task may be in one of them, the queue must also stay empty
/// for as long as the task would need to come back.
/// *Thread safety*: none.
class loss_detector {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    struct sample {
        status::queue_status queue; // without the running tasks of other producers
        std::uint64_t awaited = 0;
        bool may_be_classic = false; // such a queue counts a fetched task nowhere
    };
    struct verdict {
        enum class kind {
            pending,  // the tasks may be ready, running or waiting
            checking, // the next sample should follow soon
            unknown,
            lost,
        };
        kind state = kind::pending;
        std::string reason = {}; // why it is unknown, or the likely cause of the loss
    };

    explicit loss_detector(time_point started_at) : started_at_(started_at) {}

    verdict add(sample seen, time_point now);
    void on_reply();
    /// Earlier samples prove nothing any more.
    void reset();
    status::rigor next_rigor() const { return completion_.next_rigor(); }

  private:
    struct hiding_place {
        std::chrono::minutes time_max;
        const char* description;
    };

    void track_holders(const status::queue_status& queue);
    std::optional<hiding_place> find_hiding_place(const sample& seen, time_point now) const;

    time_point started_at_;
    status::completion completion_;
    std::optional<time_point> hidden_until_;
    std::map<std::string, std::uint64_t> held_; // by worker; "" stands for other consumers
    std::uint64_t reply_count_ = 0;             // since the last sample
    bool has_lost_holder_ = false;
    bool has_seen_other_consumer_ = false;
};

} // namespace taskwire::tools::producer
