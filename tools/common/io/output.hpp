#pragma once

#include <common/io/unique_fd.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools {

/// Data on its way to a descriptor: stdout, stderr, a file of the user's.
/// A slow reader must not keep us from answering the broker's heartbeats, so pipes, sockets and
/// terminals are written without waiting, and the rest follows when the reader is ready. Files are
/// always ready.
/// *Lifetimes*: the descriptor is borrowed; the object must outlive the run of its event loop.
/// *Thread safety*: none; everything on the executor.
/// *Errors*: the first one goes to on_failure; from then on all data is thrown away, and
/// when_written() calls nobody back.
class output {
  public:
    /// Without an event loop at first: data that is not taken at once waits for the next flush().
    explicit output(int descriptor);
    output(const asio::any_io_executor& executor, int descriptor) : output(descriptor) {
        attach(executor);
    }
    output(const output&) = delete;
    output& operator=(const output&) = delete;
    ~output() { detach(); }

    void attach(const asio::any_io_executor& executor);
    /// The event loop may end without it.
    void detach();

    void on_failure(std::function<void(std::error_code)> handler) {
        failure_handler_ = std::move(handler);
    }
    /// Called before anything is written: a redrawn line on the same terminal must be erased first.
    void before_write(std::function<void()> handler) { write_handler_ = std::move(handler); }
    /// Called with the bytes of each write. It must not use this object.
    void after_write(std::function<void(std::string_view)> handler) {
        written_handler_ = std::move(handler);
    }

    /// Ends each write to a pipe or socket with a line, so that a reader never finds half a line
    /// after our exit. The system guarantees that for lines of up to PIPE_BUF bytes.
    void write_whole_lines() { writes_whole_lines_ = true; }

    /// Called whenever the reader has taken some data.
    void on_taken(std::function<void()> handler) { taken_handler_ = std::move(handler); }

    /// Collects what is passed at about the same time, and writes it in one call.
    void write(std::string_view bytes);
    void write_at_once(std::string_view bytes);

    /// Bytes passed so far, bytes taken so far, and the difference.
    std::uint64_t queued() const { return queued_; }
    std::uint64_t written() const { return written_; }
    std::uint64_t pending() const { return buffer_.size() - taken_; }
    std::string_view unwritten() const { return std::string_view(buffer_).substr(taken_); }
    bool is_closed() const { return stage_ == stage::closed; }

    /// Calls back, later, once all data passed until now has been taken.
    void when_written(std::function<void()> handler);

    /// Writes as much as is taken without waiting.
    void flush();
    /// Writes the rest, without an event loop, at the program's end. Gives up when the reader takes
    /// nothing for `patience`; never, if that is negative.
    void finish(std::chrono::milliseconds patience);
    /// Keeps only the first `size` bytes of unwritten(). Not while when_written() waits.
    void truncate(std::size_t size);
    /// Throws away all data that has not been taken, and all that follows.
    void close();

  private:
    enum class stage { idle, scheduled, waiting, closed };
    struct waiter {
        std::uint64_t position;
        std::function<void()> handler;
    };

    void schedule();
    void on_turn(std::uint64_t queued_before);
    void await_reader();
    ssize_t write_some();
    void fail(int error);
    void call_waiters();

    int descriptor_;
    unique_fd own_;          // what can be waited for
    bool is_shared_ = false; // own_ may block: others share its file description
    bool writes_whole_lines_ = false;
    asio::any_io_executor executor_;
    std::optional<asio::posix::stream_descriptor> reader_; // own_, as the event loop sees it
    stage stage_ = stage::idle;
    std::string buffer_;
    std::size_t taken_ = 0; // of buffer_
    std::uint64_t queued_ = 0;
    std::uint64_t written_ = 0;
    std::deque<waiter> waiters_;
    std::function<void(std::error_code)> failure_handler_;
    std::function<void()> write_handler_;
    std::function<void(std::string_view)> written_handler_;
    std::function<void()> taken_handler_;
};

} // namespace taskwire::tools
