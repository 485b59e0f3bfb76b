#pragma once

#include <commands/worker/runners/output_shape.hpp>
#include <common/console/redrawn_line.hpp>
#include <common/io/output.hpp>
#include <common/process/child.hpp>
#include <common/process/command_clock.hpp>
#include <common/process/line_merger.hpp>

#include <taskwire/asio.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

/// What commands print, on its way to the worker's stdout and stderr, in whole lines: see
/// line_merger. A long line whose command prints nothing for a while is cut if others wait. A
/// slow reader makes the commands wait, as in a shell's pipe: at most `unread_max` bytes and some
/// 200 KiB for each command are kept.
/// *Lifetimes*: output and line are borrowed. *Thread safety*: none; everything on the strand.
class command_output {
  public:
    static constexpr std::size_t unread_max = std::size_t{1} << 20U;

    /// The output of one command.
    class part : public std::enable_shared_from_this<part> {
      public:
        /// `read_on` is called when may_take() may have become true.
        part(command_output& all, std::function<void()> read_on)
            : all_(all), read_on_(std::move(read_on)) {}
        part(const part&) = delete;
        part& operator=(const part&) = delete;
        ~part() = default;

        bool may_take(output_stream which);
        void take(output_stream which, std::string_view bytes);
        /// No more comes.
        void end();
        /// Calls back once all of stdout has been written; call it after end().
        void when_written(std::function<void()> handler);

      private:
        friend class command_output;

        void feed(output_stream which, std::string_view bytes);
        void on_turn();

        command_output& all_;
        std::function<void()> read_on_;
        std::function<void()> written_; // called after its turn
        line_merger::source_ptr out_;
        line_merger::source_ptr err_;
        output_shape out_shape_;
        output_shape err_shape_;
        bool awaits_room_ = false;
    };

    /// `pause_max`: in a long line, while others wait.
    command_output(const strand& executor, output& out, redrawn_line& err,
                   std::chrono::milliseconds pause_max = std::chrono::seconds{2});

    /// Shows a line of that stream while the command redraws it. Only one command may run at a
    /// time.
    void show_redraws(output_stream stream);

    std::shared_ptr<part> open(std::function<void()> read_on, output_shape out = output_shape(),
                               output_shape err = output_shape());

  private:
    /// One of our two streams.
    struct merged_stream {
        line_merger lines;
        command_timer pause; // of the long line for which others wait
        bool is_watched = false;
    };

    void watch(merged_stream& what, bool has_moved);

    output& out_;
    redrawn_line& status_line_;
    std::chrono::milliseconds pause_max_;
    merged_stream merged_out_;
    merged_stream merged_err_;
};

} // namespace taskwire::tools::worker
