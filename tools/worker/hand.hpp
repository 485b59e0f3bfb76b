#pragma once

#include <scheduler/task_facts.hpp>

#include <taskwire/consumer.hpp>

#include <cstddef>
#include <deque>
#include <memory>
#include <string>

namespace taskwire::tools::worker {

struct taken_task {
    scheduling::delivery_number number = 0;
    std::size_t queue = 0;
    consumer from; // until it is settled
    std::shared_ptr<const delivery> message;
    std::string id;
};

/// The deliveries that a worker holds, by the numbers that the desk has given them. Most leave in
/// the order in which they came, which costs neither a search nor an allocation.
/// *Lifetimes*: a reference is valid until something is forgotten.
/// *Thread safety*: none.
class hand {
  public:
    /// Numbers must grow.
    const taken_task& add(taken_task&& task) {
        bytes_ += task.message->size();
        return tasks_.emplace_back(std::move(task));
    }
    /// *Errors*: throws std::out_of_range.
    taken_task& at(scheduling::delivery_number number);
    /// Does nothing if it is not here.
    void forget(scheduling::delivery_number number);

    /// True if the channel has no earlier delivery that is unsettled.
    bool is_first(scheduling::delivery_number number, proto::channel_id of) const;
    std::size_t bytes() const { return bytes_; }

  private:
    taken_task* find(scheduling::delivery_number number);

    std::deque<taken_task> tasks_; // one without a message is a gap
    std::size_t gap_count_ = 0;
    std::size_t bytes_ = 0;
};

} // namespace taskwire::tools::worker
