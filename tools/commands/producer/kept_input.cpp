#include <commands/producer/kept_input.hpp>

#include <common/io/descriptor.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <span>
#include <tuple>
#include <utility>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t piece_size = std::size_t{64} * 1024;
constexpr std::uint64_t surplus_min = std::uint64_t{256} * 1024; // less is not worth a new file

std::error_code last_fault() {
    return {errno, std::generic_category()};
}

std::uint64_t size_of(const unique_fd& file) {
    struct stat status{};
    return ::fstat(file.get(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

bool cut_to(const unique_fd& file, std::uint64_t size) {
    return ::ftruncate(file.get(), static_cast<off_t>(size)) == 0;
}

/// Returns less at the end of the file.
std::string_view read_at(const unique_fd& file, std::uint64_t at, std::span<char> into) {
    const ssize_t got = ::pread(file.get(), into.data(), into.size(), static_cast<off_t>(at));
    return {into.data(), got > 0 ? static_cast<std::size_t>(got) : 0};
}

std::error_code copy(const unique_fd& from, std::uint64_t begin, std::uint64_t end,
                     const unique_fd& to) {
    std::array<char, piece_size> block; // NOLINT(*-member-init)
    while (begin < end) {
        const std::size_t size = std::min<std::uint64_t>(block.size(), end - begin);
        const std::string_view bytes = read_at(from, begin, std::span(block).first(size));
        if (bytes.empty())
            return std::make_error_code(std::errc::io_error);
        if (!write_all(to.get(), bytes))
            return last_fault();
        begin += bytes.size();
    }
    return {};
}

/// True if `tasks`, which begin at `at`, are what `file` has there, as far as it goes.
bool holds(const unique_fd& file, std::uint64_t at, std::string_view tasks) {
    std::array<char, piece_size> block; // NOLINT(*-member-init)
    while (!tasks.empty()) {
        const std::size_t size = std::min(block.size(), tasks.size());
        const std::string_view bytes = read_at(file, at, std::span(block).first(size));
        if (bytes.empty())
            return true;
        if (!tasks.starts_with(bytes))
            return false;
        tasks.remove_prefix(bytes.size());
        at += bytes.size();
    }
    return true;
}

unique_fd open_nameless() {
    unique_fd made(::memfd_create("unconfirmed", MFD_CLOEXEC));
    std::ignore = ::fcntl(made.get(), F_SETFL, O_APPEND);
    return made;
}

} // namespace

kept_input::kept_input(const std::string& path) : old_(::open(path.c_str(), O_RDWR | O_CLOEXEC)) {
    if (!old_ && errno == ENOENT)
        file_.reset(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0666));
    if (!old_ && !file_)
        throw std::system_error(last_fault());
    path_ = std::filesystem::canonical(path);
    if (file_)
        name_ = path_;
}

std::error_code kept_input::read(std::uint64_t at, std::string_view tasks) {
    is_from_old_ = is_from_old_ && old_ && holds(old_, at, tasks);
    input_end_ = at + tasks.size();
    return add(tasks);
}

bool kept_input::is_fed_again() const {
    return is_from_old_ && old_ &&
           input_end_ <= size_of(old_) + 1; // a line end may have been added
}

std::error_code kept_input::read_preamble(std::string_view bytes) {
    if (const std::error_code fault = read(preamble_size_, bytes))
        return fault;
    parts_.settle(preamble_size_, preamble_size_ + bytes.size(), true);
    preamble_size_ += bytes.size();
    return {};
}

std::error_code kept_input::append(std::string_view task) {
    const std::uint64_t begin = parts_.added();
    if (const std::error_code fault = add(task))
        return fault;
    parts_.settle(begin, parts_.added(), true);
    return {};
}

std::error_code kept_input::add(std::string_view tasks) {
    if (!file_)
        file_ = open_beside(".unconfirmed.XXXXXX", name_);
    if (!file_) { // FILE may be written, but not its folder
        name_.clear();
        file_ = open_nameless();
    }
    if (!write_all(file_.get(), tasks)) {
        const std::error_code fault = last_fault();
        cut_to(file_, parts_.size());
        return fault;
    }
    parts_.add(tasks.size());
    return {};
}

void kept_input::settle(std::uint64_t begin, std::uint64_t end, bool is_kept) {
    parts_.settle(begin, end, is_kept);
    const std::uint64_t surplus = parts_.surplus();
    if (surplus > 0 && !is_cramped_ &&
        (parts_.is_surplus_at_end() || surplus >= std::max(surplus_min, parts_.needed())))
        is_cramped_ = static_cast<bool>(shorten());
}

void kept_input::take_back(std::uint64_t from) {
    if (from == parts_.added())
        return;
    input_end_ -= parts_.added() - from;
    parts_.take_back(from);
    cut_to(file_, parts_.size());
}

std::error_code kept_input::finish(bool needs_old) {
    if (!file_)
        return needs_old || cut_to(old_, 0) ? std::error_code{} : last_fault();
    const bool has_rest = old_ && needs_old;
    if (const std::error_code fault = has_rest ? rewrite(true) : shorten())
        return fault;
    if (preamble_size_ > 0 && size_of(file_) == preamble_size_ && !cut_to(file_, 0))
        return last_fault();
    return old_ ? replace_old() : std::error_code{};
}

std::error_code kept_input::shorten() {
    if (parts_.surplus() == 0)
        return {};
    if (!parts_.is_surplus_at_end()) {
        if (const std::error_code fault = rewrite(false))
            return fault;
    } else if (!cut_to(file_, parts_.needed())) {
        return last_fault();
    }
    parts_.on_shortened();
    return {};
}

/// `with_old`: what FILE holds and was not read from it follows.
std::error_code kept_input::rewrite(bool with_old) {
    std::string name;
    unique_fd next = name_.empty() ? open_nameless() : open_beside(".tmp.XXXXXX", name);
    if (!next)
        return last_fault();
    std::error_code fault;
    for (const auto& [begin, end] : parts_.parts())
        if (!fault)
            fault = copy(file_, begin, end, next);
    if (!fault && with_old)
        fault = copy(old_, is_from_old_ ? input_end_ : 0, size_of(old_), next);
    if (!fault && !name.empty() && ::rename(name.c_str(), name_.c_str()) != 0)
        fault = last_fault();
    if (!fault)
        file_ = std::move(next);
    else if (!name.empty())
        ::unlink(name.c_str());
    return fault;
}

/// Opens a new file beside FILE, with its owner and rights.
unique_fd kept_input::open_beside(const char* ending, std::string& name) const {
    name = path_ + ending;
    unique_fd made(::mkostemp(name.data(), O_APPEND | O_CLOEXEC));
    struct stat like{};
    if (made && ::fstat(old_ ? old_.get() : file_.get(), &like) == 0) {
        std::ignore = ::fchown(made.get(), like.st_uid, like.st_gid); // only root may do that
        std::ignore = ::fchmod(made.get(), like.st_mode);
    }
    return made;
}

std::error_code kept_input::replace_old() {
    if (!name_.empty() && ::rename(name_.c_str(), path_.c_str()) == 0) {
        name_ = path_;
        return {};
    }
    // A file that is mounted by itself, or whose folder is not ours, can only be written anew.
    if (!cut_to(old_, 0))
        return last_fault();
    const std::error_code fault = copy(file_, 0, size_of(file_), old_);
    if (fault)
        cut_to(old_, 0);
    else if (!name_.empty())
        ::unlink(name_.c_str());
    return fault;
}

} // namespace taskwire::tools::producer
