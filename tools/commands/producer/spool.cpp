#include <commands/producer/spool.hpp>

#include <common/io/descriptor.hpp>
#include <common/process/temporary_folder.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <tuple>

namespace taskwire::tools::producer {

namespace {

// Each entry, and each part of an entry, is stored with a size prefix of this many bytes.
constexpr std::size_t prefix_size = sizeof(std::size_t);

void append_size(std::string& out, std::size_t size) {
    out.resize(out.size() + prefix_size);
    std::memcpy(&out[out.size() - prefix_size], &size, prefix_size);
}

std::size_t size_at(std::string_view bytes) {
    std::size_t size = 0;
    std::memcpy(&size, bytes.data(), prefix_size);
    return size;
}

} // namespace

spool::position spool::append(std::initializer_list<std::string_view> parts) {
    const position offset = end();
    std::size_t size = 0;
    for (const std::string_view each : parts)
        size += prefix_size + each.size();
    append_size(memory_, size);
    for (const std::string_view each : parts) {
        append_size(memory_, each.size());
        memory_ += each;
    }
    if (memory_.size() > memory_max_ && !fault_)
        spill();
    return offset;
}

std::vector<std::string> spool::read(position offset) const {
    const std::string entry =
        read_bytes(offset + prefix_size, size_at(read_bytes(offset, prefix_size)));
    std::vector<std::string> parts;
    for (std::string_view rest = entry; !rest.empty();) {
        parts.emplace_back(rest.substr(prefix_size, size_at(rest)));
        rest.remove_prefix(prefix_size + parts.back().size());
    }
    return parts;
}

std::string spool::read_bytes(position offset, std::size_t size) const {
    if (offset >= memory_at_)
        return memory_.substr(offset - memory_at_, size);
    std::string bytes(size, '\0');
    const ssize_t got = ::pread(file_.get(), bytes.data(), size, static_cast<off_t>(offset));
    if (got != static_cast<ssize_t>(size))
        throw std::system_error(got < 0 ? errno : EIO, std::generic_category(),
                                "cannot read the temporary file of --wait");
    return bytes;
}

void spool::release(position first_needed) {
    released_ = first_needed;
    const position unused_end = std::min(released_, memory_at_);
    if (!file_ || unused_end - freed_ < memory_max_)
        return;
    // If the file system cannot punch holes, the space is freed only at the end of the run.
    std::ignore = ::fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                              static_cast<off_t>(freed_), static_cast<off_t>(unused_end - freed_));
    freed_ = unused_end;
}

void spool::spill() {
    if (released_ > memory_at_) {
        memory_.erase(0, released_ - memory_at_);
        memory_at_ = released_;
    }
    if (memory_.size() <= memory_max_ / 2)
        return;
    if (!file_) {
        std::string path = temporary_folder() + "/taskwire-results.XXXXXX";
        file_.reset(::mkostemp(path.data(), O_CLOEXEC));
        if (file_)
            ::unlink(path.c_str());
    }
    if (!file_ || ::lseek(file_.get(), static_cast<off_t>(memory_at_), SEEK_SET) < 0 ||
        !write_all(file_.get(), memory_)) {
        fault_ = {errno, std::generic_category()};
        return;
    }
    memory_at_ += memory_.size();
    memory_.clear();
}

} // namespace taskwire::tools::producer
