#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

/// One stream of the output of several processes, in which every line is whole, whatever
/// its length. Memory is bounded: a line longer than `held_max` has the stream to itself until it
/// ends. Others whose lines are complete by then wait for their turn, and should feed no more.
/// *Thread safety*: none.
class line_merger {
  public:
    static constexpr std::size_t held_max = std::size_t{64} * 1024;

    /// What the merger holds of one process.
    class source {
      public:
        /// `on_turn` is called whenever the source stops waiting.
        explicit source(std::function<void()> on_turn) : on_turn_(std::move(on_turn)) {}

        /// True while it has lines that cannot be passed on yet.
        bool is_waiting() const { return is_waiting_; }

      private:
        friend class line_merger;

        std::function<void()> on_turn_;
        std::string held_;
        bool is_waiting_ = false;
        bool has_ended_ = false;
    };
    using source_ptr = std::shared_ptr<source>;

    /// A call of `sink` ends inside a line only if that is a long line or a source's last.
    explicit line_merger(std::function<void(std::string_view)> sink) : sink_(std::move(sink)) {}

    /// From now on a line with a carriage return counts as long, so it is passed on as it comes.
    void pass_redraws() { passes_redraws_ = true; }
    bool passes_redraws() const { return passes_redraws_; }

    void feed(const source_ptr& from, std::string_view bytes);
    /// Passes on the last line as it is, with a newline or without.
    void end(const source_ptr& from);

    /// True while a long line keeps others waiting.
    bool is_blocked() const { return !waiting_.empty(); }
    bool is_long(const source_ptr& from) const { return long_ == from; }
    /// Ends the long line by a newline. What still comes of it is a line of its own.
    void cut();

  private:
    void pass_on(const source_ptr& from, std::string_view bytes);
    void pass_on_rest(source& from);
    void await_turn(const source_ptr& from);
    void next_turn();

    std::function<void(std::string_view)> sink_;
    source_ptr long_; // whose line has the stream to itself
    std::deque<source_ptr> waiting_;
    bool passes_redraws_ = false;
};

} // namespace taskwire::tools
