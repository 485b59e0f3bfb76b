#pragma once

#include <span>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools {

/// Opens /dev/null on those of the descriptors 0 to 2 that are closed. Otherwise our own files get
/// their numbers, and what is meant for stdout goes into one of them.
void open_standard_descriptors();

/// True if one of them was closed before the call above: nobody sees what we write there, and what
/// we read ends at once.
bool was_closed(int descriptor);

/// True for pipes, sockets and terminals: epoll can wait for them. It refuses regular files and
/// most devices, which are always ready.
bool is_pollable(int descriptor);

/// A guard that remembers a descriptor's status flags and puts them back. O_NONBLOCK belongs to the
/// open file, which our parent shares: a shell misbehaves if we leave its terminal non-blocking.
class status_flags_guard {
  public:
    explicit status_flags_guard(int descriptor);
    status_flags_guard(const status_flags_guard&) = delete;
    status_flags_guard& operator=(const status_flags_guard&) = delete;
    ~status_flags_guard();

  private:
    int descriptor_;
    int flags_;
};

/// Closes all descriptors from `first` on. Async-signal-safe, for a new process before exec.
void close_descriptors_from(int first);

/// Writes everything, and waits if it must. Errors: returns false, with errno set.
bool write_all(int descriptor, std::string_view content);

/// Waits for input, and returns what it has put into `buffer`: nothing at the end of the input, or
/// if it has set `fault`.
std::string_view read_some(int descriptor, std::span<char> buffer, std::error_code& fault);

/// Reads a whole file. Errors: returns its error; errc::file_too_large above `size_max` bytes.
std::error_code read_file(const std::string& path, std::size_t size_max, std::string& out);

} // namespace taskwire::tools
