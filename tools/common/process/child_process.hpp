#pragma once

#include <common/io/unique_fd.hpp>
#include <common/process/child.hpp>
#include <common/process/command_clock.hpp>
#include <common/process/descendants.hpp>
#include <common/process/output_pipe.hpp>
#include <common/process/spawn.hpp>

#include <taskwire/proto/growing_pause.hpp>

#include <asio/posix/stream_descriptor.hpp>

#include <chrono>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace taskwire::tools {

/// The state of a child. It outlives the child object while operations are in progress.
class child::process {
  public:
    using clock = command_clock;
    using descriptor = asio::posix::stream_descriptor;

    process(const asio::any_io_executor& executor, child_spec spec, done_handler done)
        : executor_(executor),
          spec_(std::move(spec)),
          done_(std::move(done)),
          pidfd_(executor),
          out_(executor),
          err_(executor),
          exit_timer_(executor),
          stop_timer_(executor),
          wait_timer_(executor) {}
    process(const process&) = delete;
    process& operator=(const process&) = delete;
    ~process();

    void begin(const std::shared_ptr<process>& self);
    void abandon();
    void terminate();
    void read_on();
    void drain(output_stream which);
    bool running() const { return stage_ != stage::finished; }
    pid_t pid() const { return pid_; }
    /// Returns false if a process of the session belongs to another user.
    bool send(int signal) const;

  private:
    enum class stage {
        running,
        lingering, // it has ended, the rest of its terminated session has not
        exited,    // its output may still come
        finished,  // the done handler was called
        abandoned, // by the caller
    };
    enum class stopping { no, asked, timed_out };

    /// True while the system cannot give its process id to another process.
    bool is_uncollected() const { return pid_ > 0 && !collected_; }
    bool is_complete() const {
        return stage_ == stage::exited && !out_.is_open() && !err_.is_open();
    }
    system_failure start_process();
    void await_exit();
    void look_for_exit();
    void await_timeout();
    void await_output(output_pipe& pipe);
    void await_session();
    void await_pipes();
    void on_exit();
    output_stream stream_of(const output_pipe& pipe) const {
        return &pipe == &out_ ? output_stream::standard_output : output_stream::standard_error;
    }
    output_pipe::sink sink_of(const output_pipe& pipe);
    void leave(output_pipe& pipe);
    void finish_if_complete();
    void end_session();
    void collect();
    void explain_exec_failure(int error);
    void end_by(int signal);
    void tell_of(child_notice what);
    void tell();

    asio::any_io_executor executor_;
    child_spec spec_;
    done_handler done_;
    std::weak_ptr<process> self_; // locked by each operation's handler
    descriptor pidfd_;
    unique_fd exec_error_;
    output_pipe out_;
    output_pipe err_;
    std::vector<output_pipe*> unread_; // until read_on()
    command_timer exit_timer_;         // to the next look for its exit, without a pidfd
    proto::growing_pause exit_interval_{std::chrono::milliseconds{1},
                                        std::chrono::milliseconds{100}};
    command_timer stop_timer_; // to TERM, then to KILL
    command_timer wait_timer_; // after the exit: for the session, then the pipes
    proto::growing_pause poll_interval_{std::chrono::milliseconds{10},
                                        std::chrono::milliseconds{300}};
    clock::time_point started_at_;
    clock::time_point killed_at_ = clock::time_point::max();
    pid_t pid_ = 0;
    stage stage_ = stage::running;
    stopping stopping_ = stopping::no;
    bool collected_ = false;
    std::set<child_notice> told_;
    child_result result_;
};

} // namespace taskwire::tools
