#pragma once

#include <broker/message_id.hpp>
#include <console/reporter.hpp>
#include <failed/copies.hpp>
#include <failed/queue_reader.hpp>

#include <taskwire/client.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::failed {

/// The part that gives tasks back to the failed queue. Looking costs no task, whatever its policies
/// say. Up to RabbitMQ 4.2 each return is a failed delivery, and at a limit that no client can
/// ask for the queue drops the task. So a copy takes its place, at the end of the queue, and the
/// original goes once the copy is there. Tasks themselves go back where that is no failure, unless
/// more are to be read than may be held.
/// *Lifetimes*: the reader, the copies and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class returner {
  public:
    /// `remedy`: how to have a policy that loses no task.
    returner(client on, queue_reader& from, carrier& copies, reporter& say, std::string queue,
             std::string remedy);

    /// Call it when the reader is open. `count_max`: so many are read at most; 0: no limit.
    asio::awaitable<void> prepare(std::uint64_t count_max);

    /// True if this run has put the task there, so that all before it have been seen.
    bool has_copied(const delivery& task) const;
    void add(read_task task);
    /// Call it when the reader is full.
    asio::awaitable<void> make_room();
    /// True if the order stays only if all other tasks are added, too, and they are few.
    bool needs_the_rest() const;
    /// Call it when the reader has no surplus. What could not be replaced is kept in the reader.
    asio::awaitable<void> finish();
    /// Gives back the tasks themselves: for an end by a failure.
    void keep_all();

  private:
    asio::awaitable<void> replace_all();
    asio::awaitable<bool> replace(std::vector<read_task> group);
    asio::awaitable<bool> copy(const std::vector<read_task>& group, std::size_t end);
    asio::awaitable<std::uint32_t> count_dropped(std::optional<std::uint32_t> before);
    asio::awaitable<void> remove_copies();
    void settle(const std::vector<read_task>& group);

    client client_;
    queue_reader& reader_;
    carrier& copies_;
    reporter& say_;
    std::string queue_;
    std::string remedy_;
    uuid_source new_ids_;
    std::string mark_; // of this run's copies
    std::vector<read_task> tasks_;
    bool is_counted_ = true;      // a return, as a failed delivery
    bool is_long_ = false;        // the queue: not all of it can be held
    bool can_replace_ = true;     // as far as we know
    std::vector<bool> is_copied_; // of a group, each task in turn
    bool has_replaced_ = false;
};

} // namespace taskwire::tools::failed
