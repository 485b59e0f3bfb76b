#pragma once

#include <commands/producer/kept_parts.hpp>
#include <common/io/unique_fd.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools::producer {

/// What was read and is not confirmed, in a regular file: the FILE of --rejects.
///
/// If the process is killed, at whatever moment, the disk has
/// - what FILE held before, unchanged: the input may come from it, through any pipe. The new
///   content takes its place when the run ends;
/// - each task that was read and is not confirmed, because it is written before it is sent; also
///   some that were confirmed a moment ago. They are in FILE if there was none, otherwise beside
///   it, in FILE.unconfirmed.XXXXXX;
/// - perhaps FILE.tmp.XXXXXX, an unfinished copy that nobody needs.
/// All tasks are whole: what a full disk does not take to its end is cut off. Only a kill during a
/// write, which takes microseconds, can cut the last one.
///
/// A piece of the input costs one write. A shorter copy is made when the surplus is more than the
/// rest, so each byte is copied about once.
/// *Errors*: a call that returns one has changed nothing.
class kept_input {
  public:
    /// Throws std::system_error.
    explicit kept_input(const std::string& path);

    /// Adds to what precedes the first task. FILE keeps it unless there is nothing else to keep.
    std::error_code read_preamble(std::string_view bytes);
    /// Adds tasks that begin at `at` in the input.
    std::error_code read(std::uint64_t at, std::string_view tasks);
    /// Adds a task that is not confirmed. All others must be settled.
    std::error_code append(std::string_view task);
    /// As kept_parts::settle().
    void settle(std::uint64_t begin, std::uint64_t end, bool is_kept);
    void take_back(std::uint64_t from);
    std::uint64_t added() const { return parts_.added(); }
    /// True if all that was read is the start of what FILE held before.
    bool is_fed_again() const;

    /// Has FILE hold what was not confirmed, and, if it may still be needed, what is left of its
    /// old content: all but what was read from it.
    std::error_code finish(bool needs_old);
    /// The file that has the tasks now; "" if it has no name.
    const std::string& name() const { return name_; }

  private:
    std::error_code add(std::string_view tasks);
    unique_fd open_beside(const char* ending, std::string& name) const;
    std::error_code shorten();
    std::error_code rewrite(bool with_old);
    std::error_code replace_old();

    std::string path_; // of FILE, without symbolic links
    unique_fd old_;    // FILE as it was, if there was one
    unique_fd file_;
    std::string name_; // of file_
    kept_parts parts_; // of file_
    std::uint64_t input_end_ = 0;
    std::uint64_t preamble_size_ = 0;
    bool is_from_old_ = true; // the input is what FILE held, so far
    bool is_cramped_ = false; // there was no room for a shorter copy
};

} // namespace taskwire::tools::producer
