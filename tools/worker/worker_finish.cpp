#include <worker/worker.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

namespace taskwire::tools::worker {

namespace {

/// How long a worker that was told to end waits for a reader who takes nothing.
constexpr std::chrono::seconds reader_time_max{3};

} // namespace

void worker::watch_reader() {
    read_until_ = out_.written();
    call_after(drain_over_, reader_time_max, &worker::on_reader_time_over);
}

/// No task is done before its output is read.
void worker::on_reader_time_over() {
    if (out_.pending() == 0 || out_.written() != read_until_)
        return watch_reader();
    status_.on_fault(to_int(exit_code::temporary));
    say_.warning("nobody reads stdout: tasks whose output is unread go back to the queue");
    give_up();
}

/// Ends in order: the output is written, and the acknowledgements have reached the broker.
asio::awaitable<void> worker::finish() {
    bool is_written = false;
    out_.when_written([this, &is_written] {
        is_written = true;
        changed_.now();
    });
    while (!is_written && tasks().drained() != desk::drain_state::given_up &&
           state_ == state::working) {
        co_await changed_.wait();
    }
    state_ = state::closing;
    out_.close();
    idle_.stop();
    time_over_.cancel();
    drain_over_.cancel();
    settle_over_.cancel();
    lookout_.on_closing();
    next_check_.cancel();
    co_await close();
    say_.line().erase();
}

asio::awaitable<void> worker::close() {
    if (is_silent_)
        client_.close(asio::detached); // soon ends what waits for an answer
    co_await crew_.close();
    if (watch_.is_connected() && !is_silent_ && tasks().drained() != desk::drain_state::given_up)
        co_await check_rungs(); // for the last time
    co_await crew_.end_leases();
    co_await carrier_.rest();
    if (client_) {
        std::error_code lost; // fail() has told
        co_await client_.close(asio::redirect_error(asio::use_awaitable, lost));
    }
}

} // namespace taskwire::tools::worker
