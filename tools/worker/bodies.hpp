#pragma once

#include <scheduler/task_facts.hpp>
#include <io/output.hpp>

#include <taskwire/message.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// What a worker without a command does with tasks: it writes their bodies to stdout, in pieces, so
/// that a slow reader costs no second copy of them. Many small ones share one write.
/// *Lifetimes*: the output is borrowed; it must outlive that output's run.
/// *Thread safety*: none; everything on the output's executor.
class bodies {
  public:
    using written_function = std::function<void(const std::vector<scheduling::delivery_number>&)>;

    /// `as_json`: whole tasks instead of their bodies; see append_task_line.
    bodies(output& out, char terminator, written_function on_written, bool as_json = false)
        : out_(out),
          terminator_(terminator),
          as_json_(as_json),
          on_written_(std::move(on_written)) {}

    void write(scheduling::delivery_number task, const std::shared_ptr<const delivery>& message);
    /// Nobody waits for the task's body any longer. If it has begun, it is written to its end.
    void forget(scheduling::delivery_number task);

  private:
    static constexpr scheduling::delivery_number forgotten = 0;

    struct waiting_body {
        scheduling::delivery_number task;
        std::shared_ptr<const delivery> message;
    };
    /// The output has all of it.
    struct passed_body {
        scheduling::delivery_number task;
        std::uint64_t end; // its position there
    };

    bool pass(scheduling::delivery_number task, const delivery& message);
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
