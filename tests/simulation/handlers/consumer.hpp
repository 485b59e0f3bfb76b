#pragma once

#include <map>
#include <set>
#include <vector>

#include <taskwire/detail/handlers/consumer_port.hpp>

#include <simulation/basics.hpp>

namespace taskwire::simulation::handlers {

/// A message, what the program does with it, and what has become of it.
struct message_record {
    std::size_t size = 1;
    int failures_left = 0; ///< of the calls that have it
    bool is_bad = false;   ///< each call with it throws a permanent error
    bool is_requeued_by_handler = false;

    std::int64_t return_count = 0;
    std::uint64_t solo_failure_count = 0;
    bool has_succeeded = false; ///< since its last delivery
    bool is_gone = false;       ///< acknowledged or given up
    time_point retry_at{};      ///< no call may start before
};

/// A quorum queue and its consumer. It checks each action of the machine.
class model_consumer {
  public:
    model_consumer(std::vector<message_record> backlog, std::uint16_t prefetch,
                   const run_options& options, const std::optional<batch_options>& batching);

    detail::consumer_port port();
    message_record& record_of(const delivery& message) { return messages[number_of(message)]; }
    static std::size_t number_of(const delivery& message);
    bool is_stale(delivery_id message) const;
    bool is_drained() const { return queue_.empty() && unsettled_.empty(); }

    /// False if the broker may send nothing.
    bool deliver();
    void requeue(delivery_id message);
    void lose_connection();

    std::vector<message_record> messages;
    time_point now{std::chrono::hours{1}};
    bool is_on_hold = false;
    bool is_raising_prefetch = false;
    bool is_probing = false;
    bool may_be_stream = true;
    bool has_ended = false;

  private:
    struct unsettled_delivery {
        std::size_t number;
        bool uses_prefetch = true;
    };

    detail::consumer_status status() const;
    detail::failure_facts facts_of(const delivery& message) const;
    void put_back(std::vector<delivery> batch);
    void acknowledge(detail::delivery_span batch, bool is_urgent);
    void give_up(const delivery& message);
    void raise_prefetch(std::uint16_t count);
    void renew_prefetch();
    bool is_prefetch_used_up() const;

    run_options options_;
    std::optional<batch_options> batching_;
    std::uint16_t prefetch_;
    std::set<std::size_t> queue_;                           ///< a returned message keeps its place
    std::map<std::uint64_t, unsettled_delivery> unsettled_; ///< by tag, which no channel repeats
    std::uint64_t last_tag_ = 0;
    proto::ring<delivery> ready_;
};

} // namespace taskwire::simulation::handlers
