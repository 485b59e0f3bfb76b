#pragma once

#include <taskwire/message.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace taskwire::tools::failed {

/// Decides which messages of a shared failed queue a command leaves alone. A task that has failed
/// in the worker of another queue is always skipped. Dead letters of other queues are skipped if
/// the failed queue counts as shared, which it does if one of the first messages is QUEUE's.
/// Otherwise the command takes them, assuming that the user wants another queue's dead letters.
class ownership {
  public:
    /// The sample is the first `sample_size` messages. With 0, no dead letter is skipped.
    ownership(std::string queue, std::uint64_t sample_size)
        : queue_(std::move(queue)), sample_left_(sample_size) {}

    /// Skips the dead letters of other queues without a sample.
    void assume_shared();
    /// Call it for each message, in order.
    void on_message(const delivery& message);
    /// No more messages come.
    void on_end() { sample_left_ = 0; }

    /// False while the answer of skips() depends on later messages.
    bool can_judge(const delivery& message) const;
    bool skips(const delivery& message) const;
    /// The queue that the message comes from; "" if that is QUEUE, or unknown.
    std::string other_source_of(const delivery& message) const;

  private:
    bool is_own(const delivery& message) const;

    std::string queue_;
    std::uint64_t sample_left_;
    bool is_shared_ = false;
};

} // namespace taskwire::tools::failed
