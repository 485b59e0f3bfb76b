#pragma once

#include <browse/queue_reader.hpp>
#include <browse/returner.hpp>
#include <browse/run_marks.hpp>
#include <console/reporter.hpp>
#include <io/end_signals.hpp>
#include <io/wake_up.hpp>

#include <taskwire/client.hpp>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::browse {

/// One pass over the tasks that are in a queue at its start: what `failed`, `peek` and `move`
/// share. Its user takes each task from next(), and either acknowledges it through reader() or
/// keeps it. A lost connection ends the pass.
///
/// The order of calls is connect, open, prepare, find_alarm, start, next…, end_reading, finish.
/// close() must follow in any case.
/// *Lifetimes*: it must outlive its coroutines; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand.
/// *Errors*: throws taskwire::error, except from close().
class queue_pass {
  public:
    queue_pass(const strand& executor, const connect_options& to, reporter& say);

    asio::awaitable<void> connect();
    /// Returns false if there is no such queue.
    asio::awaitable<bool> open(std::string queue);
    /// `remedy`: how to have a policy that loses no task.
    asio::awaitable<void> prepare(keeping_rules rules, std::string remedy);
    /// Describes the alarm that blocks copies, if there is one.
    asio::awaitable<std::optional<std::string>> find_alarm();
    /// From now on a signal stops the reading. `outlet` publishes the tasks that leave the queue,
    /// unless copies() does; it is borrowed.
    void start(carrier* outlet = nullptr);

    /// Nothing when the reading is over.
    asio::awaitable<std::optional<read_task>> next();
    void keep(read_task task) { returner_->add(std::move(task)); }
    /// The remaining tasks are read only if that keeps the order of the queue.
    void skip_rest() { skips_rest_ = true; }
    /// Awaits the outcomes of the user's messages, and keeps the tasks that have come besides.
    asio::awaitable<void> end_reading();
    /// Puts the kept tasks back.
    asio::awaitable<void> finish() { return returner_->finish(); }
    /// Requeues what is still held. The connection stays, for further questions.
    asio::awaitable<void> close();
    asio::awaitable<void> disconnect();

    const client& connection() const { return client_; }
    queue_reader& reader() { return *reader_; }
    returner& kept() { return *returner_; }
    carrier& copies() { return copies_; }
    const run_marks& marks() const { return marks_; }
    bool skips_rest() const { return skips_rest_; }
    /// True if another reader was there at the start, or has copied this one's copies.
    bool has_company() const { return reader_->has_company() || is_chased_; }
    /// The number of the signal that has stopped it; 0 if none has.
    int signal() const { return signal_; }

  private:
    connect_options with_alarm_reports(connect_options to);
    void on_blocked(bool is_blocked, std::string_view reason);
    void on_signal(int number);
    bool take_repeat(read_task& task);
    void show_progress();

    strand strand_;
    reporter& say_;
    client_options how_;
    client client_;
    std::string queue_;
    std::unique_ptr<queue_reader> reader_;
    wake_up probe_changed_;
    std::string alarm_reason_; // as the broker gives it
    carrier copies_;
    carrier* outlet_ = nullptr;
    run_marks marks_;
    std::unique_ptr<returner> returner_;
    end_signals signals_;
    int signal_ = 0;
    bool is_probing_ = false;
    bool is_started_ = false;
    bool skips_rest_ = false;
    bool is_chased_ = false;
};

} // namespace taskwire::tools::browse
