#include <commands/producer/rejects_file.hpp>

#include <common/cli/usage_error.hpp>
#include <common/io/descriptor.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <format>
#include <utility>

namespace taskwire::tools::producer {

namespace {

constexpr std::chrono::seconds last_patience{1}; // with a reader, when the run is over
constexpr int inherited_max = 256;               // descriptors

/// A task of that file could be the file itself.
bool is_input(const producer_options& options, const std::string& path) {
    std::error_code missing;
    if (!std::filesystem::is_regular_file(path, missing))
        return false;
    if (options.input == input_kind::standard_input)
        return std::filesystem::equivalent(path, "/proc/self/fd/0", missing);
    return std::any_of(options.files.begin(), options.files.end(), [&](const std::string& file) {
        return std::filesystem::equivalent(path, file, missing);
    });
}

/// A descriptor of ours that writes to this regular file already, as /dev/stderr and redirections
/// do: another one would write over what it writes. -1 if there is none.
int find_writer(const struct stat& file) {
    for (int ours = STDOUT_FILENO; ours < inherited_max; ++ours) {
        struct stat status{};
        if (::fstat(ours, &status) == 0 && status.st_dev == file.st_dev &&
            status.st_ino == file.st_ino && (::fcntl(ours, F_GETFL) & O_ACCMODE) != O_RDONLY)
            return ours;
    }
    return -1;
}

/// Nothing if `path` is a regular file of its own, or is to be one.
std::optional<unique_fd> open_stream(const std::string& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0)
        return std::nullopt;
    if (!S_ISREG(status.st_mode))
        return unique_fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    const int writer = find_writer(status);
    if (writer < 0)
        return std::nullopt;
    return unique_fd(::fcntl(writer, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
}

} // namespace

void rejects_file::open(const producer_options& options, const asio::any_io_executor& executor,
                        handlers tell) {
    const std::string& path = options.rejects;
    if (is_input(options, path))
        throw usage_error(std::format("--rejects: {} is also the input", path));
    tell_ = std::move(tell);
    is_from_pipe_ = options.input == input_kind::standard_input && is_pollable(STDIN_FILENO);
    std::error_code fault;
    try {
        if (auto stream = open_stream(path)) {
            file_ = std::move(*stream);
            fault = std::error_code(file_ ? 0 : errno, std::generic_category());
        } else {
            kept_.emplace(path);
        }
    } catch (const std::system_error& why) {
        fault = why.code();
    }
    if (fault)
        throw usage_error(std::format("--rejects: cannot write {}: {}", path, fault.message()),
                          exit_code::no_input);
    if (kept_)
        return;
    to_.emplace(executor, file_.get());
    to_->on_failure([this](std::error_code why) { tell_.on_failure(why, {}); });
    to_->on_taken(tell_.on_taken);
}

void rejects_file::hold(const record_batch& batch) {
    if (batch.unparsed.empty() || !batch.preamble.empty() || !batch.records.empty()) {
        if (kept_)
            kept_->take_back(kept_->added() - unparsed_.size());
        unparsed_.clear();
    }
    hold_records(batch);
    if (is_from_pipe_ && batch.unparsed.size() > unparsed_.size())
        hold_unparsed(batch);
}

void rejects_file::hold_unparsed(const record_batch& batch) {
    std::string lines(batch.unparsed.substr(unparsed_.size()));
    if (!lines.ends_with('\n') && !lines.ends_with('\r'))
        lines += '\n'; // the old content of FILE may follow
    std::error_code fault = full_;
    if (kept_ && !fault)
        fault = kept_->read(batch.unparsed_at + unparsed_.size(), lines);
    if (!fault)
        unparsed_ += lines;
    else if (batch.fault) // otherwise the lines come again
        tell_.on_failure(fault, {});
}

void rejects_file::hold_records(const record_batch& batch) {
    if (to_)
        preamble_ += batch.preamble;
    if (kept_ && !full_ && !batch.preamble.empty()) {
        full_ = kept_->read_preamble(batch.preamble);
        used_ = kept_->added();
    }
    if (!kept_ || full_ || batch.records.empty())
        return;
    const record& first = batch.records.front();
    const record& last = batch.records.back();
    const std::uint64_t size = last.at + last.framed.size() - first.at;
    shift_ = kept_->added() - first.at;
    full_ = kept_->read(first.at, {first.framed.data(), size});
}

void rejects_file::remember(const record& from, tracked_task& task) {
    if (kept_ && !full_) {
        used_ = end_of(from);
        task.held_begin = begin_of(from);
        task.held_end = used_;
    } else if (is_open()) {
        task.rejected = from.framed;
    }
}

void rejects_file::settle(const tracked_task& task, bool is_confirmed) {
    if (kept_ && task.held_end > 0)
        kept_->settle(task.held_begin, task.held_end, !is_confirmed);
    else if (!is_confirmed && !task.rejected.empty())
        append(task.rejected);
}

void rejects_file::append(std::string_view task) {
    write_to_stream(task);
    if (!kept_)
        return;
    if (const std::error_code fault = kept_->append(task))
        lose_task(fault);
    used_ = kept_->added();
}

void rejects_file::write_to_stream(std::string_view bytes) {
    if (!to_)
        return;
    if (!preamble_.empty())
        to_->write(std::exchange(preamble_, {}));
    to_->write(bytes);
}

void rejects_file::lose_task(std::error_code why) {
    if (lost_++ == 0)
        tell_.on_failure(why, {});
}

void rejects_file::settle_piece(const record& piece) {
    write_to_stream(piece.framed);
    if (!kept_)
        return;
    if (piece.begins && !full_)
        unfinished_ = begin_of(piece);
    if (full_ && unfinished_) {
        kept_->take_back(*unfinished_);
        unfinished_.reset();
    }
    if (!piece.ends)
        return;
    if (!unfinished_)
        return lose_task(full_);
    used_ = end_of(piece);
    kept_->settle(*unfinished_, used_, true);
    unfinished_.reset();
}

void rejects_file::detach() {
    if (to_)
        to_->detach();
}

void rejects_file::finish(bool needs_old) {
    if (!unparsed_.empty())
        write_to_stream(unparsed_);
    if (to_)
        to_->finish(last_patience);
    if (!kept_)
        return;
    kept_->take_back(unfinished_.value_or(is_from_pipe_ ? kept_->added() : used_));
    if (const std::error_code fault = kept_->finish(needs_old))
        tell_.on_failure(fault, kept_->name().empty()
                                    ? std::string()
                                    : "the unconfirmed tasks are in " + kept_->name());
}

} // namespace taskwire::tools::producer
