#pragma once

#include <commands/worker/services/roll_call_responder.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace taskwire::tools::worker {

/// The worker's roll-call responders, one for each queue. At a broker limit, the responders give up
/// their queues or channels in favour of tasks. They listen again once the broker has channels to
/// spare.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_calls : public service {
  public:
    explicit roll_calls(const service_context& context)
        : service(context.executor), context_(context) {}

    /// Starts the responders and this service, and waits briefly until they listen. `pauses` has
    /// one element for each queue.
    asio::awaitable<void> join(service_group& services, std::deque<pause_watch>& pauses,
                               const monitor& reports, std::string worker_id);
    asio::awaitable<void> run();

    std::size_t size() const { return responders_.size(); }
    /// Call it when the connection is lost; see roll_call_responder::stop_listening().
    void stop_listening();
    /// Closes the responders' channels. `spare_count_max` is how many channels the broker's limit
    /// leaves beyond those needed for tasks.
    void give_up_channels(std::uint64_t spare_count_max);

  private:
    asio::awaitable<bool> give_up_a_queue();
    void set_channels_allowed(bool are_allowed);

    const service_context& context_;
    std::deque<roll_call_responder> responders_;
    bool awaits_channels_ = false;
};

} // namespace taskwire::tools::worker
