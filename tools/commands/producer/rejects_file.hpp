#pragma once

#include <commands/producer/kept_input.hpp>
#include <commands/producer/options.hpp>
#include <commands/producer/tracked_task.hpp>
#include <common/input/record.hpp>
#include <common/io/output.hpp>
#include <common/io/unique_fd.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools::producer {

/// FILE of --rejects. A regular file has the tasks that were read from stdin before they are sent;
/// kept_input tells what it holds when. Anything else, such as a pipe, gets the tasks that were not
/// confirmed, in input order, when that is known.
/// *Use*: hold() each batch of records, remember() each task of it, and settle() all in that order.
class rejects_file {
  public:
    struct handlers {
        /// Not for each task that is lost. `remedy` can be empty.
        std::function<void(std::error_code, const std::string& remedy)> on_failure;
        /// A pipe's reader has taken some data.
        std::function<void()> on_taken;
    };

    /// *Errors*: throws usage_error, also if FILE is the input.
    void open(const producer_options& options, const asio::any_io_executor& executor,
              handlers tell);
    bool is_open() const { return to_ || kept_; }

    /// True if the pipe has given what FILE held before, so FILE also keeps what was not read.
    bool is_fed_again() const { return is_from_pipe_ && kept_ && kept_->is_fed_again(); }

    /// A preamble, such as a CSV header, is kept if any task is. Unparsed lines from a pipe are
    /// kept until a later batch has parsed them.
    void hold(const record_batch& batch);
    void remember(const record& from, tracked_task& task);
    void settle(const tracked_task& task, bool is_confirmed);
    /// A piece of a record that is too large for memory. All earlier tasks must be settled.
    void settle_piece(const record& piece);

    /// Bytes that a pipe's reader has not taken.
    std::uint64_t pending() const { return to_ ? to_->pending() : 0; }
    /// Tasks that could not be written.
    std::uint64_t lost() const { return lost_; }

    /// The event loop may end without it.
    void detach();
    /// Removes a record whose end never came: nobody must get half a task.
    /// `needs_old`: what FILE held before may not have been read to its end.
    void finish(bool needs_old);

  private:
    void hold_records(const record_batch& batch);
    void hold_unparsed(const record_batch& batch);
    void append(std::string_view task);
    void write_to_stream(std::string_view bytes);
    void lose_task(std::error_code why);
    std::uint64_t begin_of(const record& what) const { return what.at + shift_; }
    std::uint64_t end_of(const record& what) const { return begin_of(what) + what.framed.size(); }

    handlers tell_;
    bool is_from_pipe_ = false;
    std::string preamble_; // for a stream, until the first task follows it
    std::string unparsed_; // the end of kept_; a stream gets it in finish()
    unique_fd file_;
    std::optional<output> to_;
    std::optional<kept_input> kept_;
    std::error_code full_;                    // why kept_ does not hold the batch
    std::uint64_t shift_ = 0;                 // from a place in the input to one in kept_
    std::uint64_t used_ = 0;                  // end of the last record that became a task
    std::optional<std::uint64_t> unfinished_; // where a record begins whose end is still to come
    std::uint64_t lost_ = 0;
};

} // namespace taskwire::tools::producer
