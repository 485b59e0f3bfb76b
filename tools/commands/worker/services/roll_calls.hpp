#pragma once

#include <commands/worker/services/roll_call_responder.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace taskwire::tools::worker {

/// The worker's responders, one for each queue. They give up their queues or channels if tasks need
/// them at a broker limit, and listen again once the broker has channels to spare.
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
    /// See roll_call_responder.
    void stop_listening();
    /// `spare_count_max` is how many channels the broker's limit leaves beyond those needed for
    /// tasks.
    void give_up_channels(std::uint64_t spare_count_max);

  private:
    asio::awaitable<bool> give_up_a_queue();
    void set_channels_allowed(bool are_allowed);

    const service_context& context_;
    std::deque<roll_call_responder> responders_;
    bool awaits_channels_ = false;
};

} // namespace taskwire::tools::worker
