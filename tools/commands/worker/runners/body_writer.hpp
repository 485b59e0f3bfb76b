#pragma once

#include <common/io/output.hpp>

#include <taskwire/message.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Writes the bodies of tasks to stdout, and reports the slots of those that are written. It writes
/// in pieces, so that a slow reader costs no second copy. Small bodies share one write.
/// *Lifetimes*: the output is borrowed; it must outlive that output's run.
/// *Thread safety*: none; everything on the output's executor.
class body_writer {
  public:
    using written_function = std::function<void(const std::vector<std::size_t>&)>;

    /// `as_json`: whole tasks instead of their bodies; see append_task_line.
    body_writer(output& out, char terminator, written_function on_written, bool as_json = false)
        : out_(out),
          terminator_(terminator),
          as_json_(as_json),
          on_written_(std::move(on_written)) {}

    void write(std::size_t slot, const std::shared_ptr<const delivery>& message);
    /// Nobody waits for the slot's body any longer. If a part is written, the rest still follows.
    /// Returns false if the slot has no body.
    bool forget(std::size_t slot);

  private:
    static constexpr std::size_t forgotten = std::numeric_limits<std::size_t>::max();

    struct waiting_body {
        std::size_t slot;
        std::shared_ptr<const delivery> message;
    };
    /// The output has all of it.
    struct passed_body {
        std::size_t slot;
        std::uint64_t end; // its position there
    };

    bool pass(std::size_t slot, const delivery& message);
    void await_output();
    void on_written();

    output& out_;
    char terminator_;
    bool as_json_;
    written_function on_written_;
    std::deque<waiting_body> waiting_;
    std::deque<passed_body> passed_;
    std::string line_;       // of the first that waits, as JSON
    std::size_t offset_ = 0; // in that one
    bool is_awaiting_ = false;
};

} // namespace taskwire::tools::worker
