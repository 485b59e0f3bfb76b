#pragma once

#include <cstdint>
#include <vector>

namespace taskwire::tools::producer {

/// The parts of a file that are still needed. Tasks are added at its end; later, in the same
/// order, each is settled: it is kept, or surplus. To shorten the file, write parts() into a new
/// one, and call on_shortened().
class kept_parts {
  public:
    struct part {
        std::uint64_t begin = 0; // offsets in the file
        std::uint64_t end = 0;
    };

    void add(std::uint64_t size) { added_ += size; }
    /// Takes back what was added from there on. Nothing of it is settled.
    void take_back(std::uint64_t from) { added_ = from; }
    /// `begin` and `end` count all bytes that were added, whether the file has them or not.
    void settle(std::uint64_t begin, std::uint64_t end, bool is_kept);
    void on_shortened();

    std::uint64_t added() const { return added_; }
    std::uint64_t size() const { return added_ - dropped_; } // of the file
    std::uint64_t surplus() const { return settled_ - kept_; }
    std::uint64_t needed() const { return size() - surplus(); }
    std::vector<part> parts() const;
    /// True if the file only has to be cut to the size needed().
    bool is_surplus_at_end() const;

  private:
    std::vector<part> settled_parts_; // in order, none touches the next
    std::uint64_t kept_ = 0;          // bytes in them
    std::uint64_t settled_ = 0;       // offset in the file
    std::uint64_t added_ = 0;
    std::uint64_t dropped_ = 0; // of these
};

} // namespace taskwire::tools::producer
