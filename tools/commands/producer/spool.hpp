#pragma once

#include <common/io/unique_fd.hpp>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace taskwire::tools::producer {

/// An append-only store. The newest entries are in memory, and older ones in a temporary file
/// without a name, which is created only when it is needed.
/// *Errors*: if the file cannot be written, entries stay in memory, and fault() says why.
class spool {
  public:
    using position = std::uint64_t;

    explicit spool(std::size_t memory_max = std::size_t{4} << 20U) : memory_max_(memory_max) {}

    position append(std::initializer_list<std::string_view> parts);
    /// Returns the parts of the entry that append() stored at `offset`.
    /// *Errors*: throws std::system_error.
    std::vector<std::string> read(position offset) const;
    /// Frees the entries before `first_needed`. The freed entries must not be read again.
    void release(position first_needed);

    position end() const { return memory_at_ + memory_.size(); }
    std::error_code fault() const { return fault_; }

  private:
    std::string read_bytes(position offset, std::size_t size) const;
    void spill();

    std::size_t memory_max_;
    std::string memory_;
    /// The position of the first byte of memory_. Earlier entries are in the file, where an entry's
    /// position is its file offset.
    position memory_at_ = 0;
    position released_ = 0;
    position freed_ = 0; // the file's disk space before this position has been freed
    unique_fd file_;
    std::error_code fault_;
};

} // namespace taskwire::tools::producer
