#pragma once

#include <scheduler/task_facts.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace taskwire::tools::scheduling {

/// What a worker has of one queue.
struct queue_load {
    std::size_t running = 0; // slots
    std::size_t waiting = 0; // channels whose tasks wait for a slot
    std::size_t hungry = 0;  // channels that await a task
};

/// The plan by which queues get free slots: by their weights, or strictly in their order.
///
/// A *seat* is a free slot that is kept for a queue. Tasks are taken from the broker only for
/// seats, so that the others stay there for other workers. A queue gets seats until a *look* shows
/// that it is empty; from then on a hungry channel tells when that is over.
/// *Thread safety*: none.
class rota {
  public:
    /// Then tasks without a seat go back to their queue.
    static constexpr std::chrono::seconds hold_time_max{1};
    /// Then a queue that leaves its seats unused counts as empty: it may be away, or have a single
    /// active consumer.
    static constexpr std::chrono::seconds seat_time_max{3};
    /// After a look that has found tasks.
    static constexpr std::chrono::milliseconds look_pause{20};

    /// No run counts for less: the time of a short one tells of the machine, not of the task.
    static constexpr std::chrono::milliseconds run_time_min{100};

    rota(const std::vector<std::uint32_t>& weights, bool is_strict);

    // in
    /// Gives out `seat_count` seats.
    void plan(const std::vector<queue_load>& loads, std::size_t seat_count, time_point now);
    void on_delivery(std::size_t queue);
    void on_look(std::size_t queue, bool is_empty, time_point now);
    /// For a while no channel has told of new tasks.
    void doubt_all();
    /// The queue has used the worker for so long besides its slots' time.
    void charge(std::size_t queue, std::chrono::duration<double> time);

    // out
    /// True once for each further channel that the plan needs.
    bool take_channel(std::size_t queue);
    /// True once for each look that is due; on_look() must follow.
    bool take_look(std::size_t queue, time_point now);
    time_point next_at() const;

    // ask
    bool has_seat(std::size_t queue) const { return queues_[queue].seats > 0; }
    /// True if it does without one of its hungry channels.
    bool has_surplus(std::size_t queue) const;
    /// True if its tasks go back, and its channels rest.
    bool shuns(std::size_t queue) const { return queues_[queue].is_shunned; }

  private:
    struct entry {
        double weight = 1;
        queue_load load = {};
        std::size_t seats = 0;
        double lag_s = 0; // the slots' time that it has had less than its share
        time_point empty_at = never;
        time_point shunned_at = never;
        time_point look_at = {}; // `never` while one is under way
        bool is_empty = false;
        bool is_shunned = false;

        bool has_tasks() const { return !is_empty || load.waiting > 0; }
        bool lacks_tasks() const { return !is_empty && seats > load.waiting; }
    };

    double active_weight() const;
    void account(time_point now);
    void give_seats(std::size_t count);

    std::vector<entry> queues_;
    time_point planned_at_ = {};
    double charged_s_ = 0; // lately
    bool is_strict_;
};

} // namespace taskwire::tools::scheduling
