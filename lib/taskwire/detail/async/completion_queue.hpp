#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include <taskwire/asio.hpp>
#include <taskwire/detail/async/callback.hpp>
#include <taskwire/detail/async/records.hpp>
#include <taskwire/proto/ring.hpp>
#include <taskwire/types.hpp>

namespace taskwire::detail {

/// The monotonic clock as of the last tick of the system, some milliseconds ago: ten times cheaper
/// to read than the exact one, and on the same scale.
time_point coarse_now();
inline time_point now() {
    return std::chrono::steady_clock::now();
}
/// `never` if the clock does not reach so far.
time_point deadline_after(std::chrono::milliseconds time);

/// Is the executor the strand itself?
bool is_same(const asio::any_io_executor& one, const strand& other);

/// Large enough for the start of an operation, which holds the operation's completion callback.
using strand_call = sized_callback<384>;
/// `asio::dispatch` and `asio::post`, compiled once. Asio's templates make some sixty functions for
/// each type of handler, which every source that starts an operation would compile again.
void dispatch_to(const strand& home, strand_call call);
void post_to(const strand& home, strand_call call);

class session;

/// The next steps of a session that a `shared_loop` takes itself, for less than Asio would cost.
struct errands {
    std::shared_ptr<session> turn;
    std::shared_ptr<session> read;
};

/// Completion handlers that are due, in order: those of a strand, and those to be posted elsewhere.
///
/// It saves an `asio::post` for each handler: those of the strand wait here and run together, at
/// the end of the session's turn or, outside of a turn, in one posted call. So they never run
/// inside the call that started them, nor inside a state transition, and small ones need no
/// allocation.
/// *Lifetimes*: shared by all that hold waiting handlers.
/// *Thread safety*: everything but `get_strand` and `on_strand` only on the strand.
class completion_queue : public std::enable_shared_from_this<completion_queue> {
  public:
    explicit completion_queue(const strand& executor) : strand_(executor) {}

    /// For the executor itself if it is a strand, else for a new strand on it.
    static std::shared_ptr<completion_queue> on(const asio::any_io_executor& executor);

    const strand& get_strand() const { return strand_; }
    bool on_strand() const { return strand_.running_in_this_thread(); }
    /// They are here since the same cores share them, for as long.
    detail::records& records() { return records_; }
    /// Null unless a `shared_loop` runs the strand.
    errands* get_errands() const { return errands_; }
    void leave_errands_in(errands& place) { errands_ = &place; }

    /// Any thread counts here each operation that it has passed to the strand.
    std::atomic<std::uint64_t> dispatch_count = 0;

    /// Queues a function, to be called soon.
    template <class Function>
    void push(Function&& function) {
        due_->extend().emplace(std::forward<Function>(function));
        if (!held_ && !posted_)
            post();
    }

    /// While one exists, handlers wait for `run`; those left at its end are posted.
    class turn {
      public:
        explicit turn(completion_queue& of) : queue_(of) {
            queue_.held_ = true;
            queue_.began_ = coarse_now();
        }
        turn(const turn&) = delete;
        turn& operator=(const turn&) = delete;
        ~turn() {
            queue_.held_ = false;
            if (!queue_.is_empty() && !queue_.posted_)
                queue_.post();
        }

      private:
        completion_queue& queue_;
    };

    /// Calls what is due, in a turn; leaves the rest when the turn has taken long.
    /// *Errors*: passes a handler's exception on; the others stay due.
    void run();

    /// False when the present turn has taken long. Then a coroutine must suspend even if it need
    /// not wait, or nothing is read and written any more.
    bool may_go_on() const { return coarse_now() == began_; }

  private:
    class runner;
    using handler_ring = proto::ring<callback<>>;

    void post();
    bool is_empty() const { return called_->empty() && due_->empty(); }

    strand strand_;
    std::array<handler_ring, 2> handlers_;
    handler_ring* called_ = &handlers_[0]; ///< the next ones, called in their place
    handler_ring* due_ = &handlers_[1];    ///< those behind them
    time_point began_{};                   ///< the present turn, or the last one
    errands* errands_ = nullptr;
    bool held_ = false;
    bool posted_ = false;
    detail::records records_;
};

} // namespace taskwire::detail
