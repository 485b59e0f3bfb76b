#include <commands/producer/producer.hpp>

#include <queues/broker/errors.hpp>

#include <asio/co_spawn.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::producer {

namespace {

/// How long the producer waits for its output to be read after a signal or --wait-timeout.
constexpr std::chrono::seconds reader_patience{2};
constexpr std::chrono::seconds plain_interval{5};

result_order result_order_of(const producer_options& options) {
    if (!options.waits)
        return result_order::none;
    return options.keeps_order ? result_order::input : result_order::arrival;
}

} // namespace

producer::producer(asio::io_context& io, const producer_options& options, const connect_options& to,
                   reporter& says)
    : options_(options),
      says_(says),
      context_(make_advice_context(says.tool(), to, options.queue)),
      io_(io),
      strand_(asio::make_strand(asio::any_io_executor{io_.get_executor()})),
      pool_(strand_, to, options.shared, says),
      signals_(strand_),
      changed_(strand_),
      progress_(strand_, says),
      input_(strand_, options, to.protocol.frame_max, says),
      ledger_(result_order_of(options),
              [this](const tracked_task& task, bool is_done) {
                  if (is_done && output_)
                      output_->write(print_line(options_.print, task));
                  rejects_.settle(task, is_done);
              }),
      watch_(strand_, says, context_, options.shared.reconnect.value_or(reconnect_default)),
      messages_(defaults_of(options),
                [this](auto time, auto priority) {
                    return target_.high_priority().choose(time, priority);
                }),
      doubtful_(pool_, watch_, options.queue,
                {[this](const auto& task, auto found, auto next) { on_found(task, found, next); },
                 [this](const error& why) { on_lost(advise(why, context_)); },
                 [this] { return change_channel(); }}) {
    pool_.on_blocked(purpose::main, [this](bool blocked, std::string_view reason) {
        blocked_ = blocked;
        says_.warning(describe_blocked(blocked, reason));
        changed_.now();
    });
    if (options.waits) {
        results_.emplace(
            strand_, options, pool_, says, ledger_,
            result_collector::handlers{[this] { changed_.now(); }, [this] { stop(); }});
    }
}

int producer::run() {
    if (!options_.rejects.empty()) {
        rejects_.open(options_, strand_,
                      {[this](std::error_code why, const std::string& remedy) {
                           report_.on_rejects_failure(why.message(), remedy);
                           changed_.now();
                       },
                       [this] { changed_.now(); }});
    }
    signals_.start([this](int number) { on_signal(number); });
    asio::co_spawn(strand_, work(), [this](const std::exception_ptr& fault) {
        signals_.stop();
        progress_.stop();
        pool_.close();
        says_.line().detach();
        rejects_.detach();
        if (output_)
            output_->detach();
        if (results_)
            results_->stop();
        if (fault)
            std::rethrow_exception(fault);
    });
    try {
        io_.run();
    } catch (...) {
        finish(); // even after bad_alloc, save the unconfirmed tasks in --rejects
        throw;
    }
    return finish();
}

asio::awaitable<void> producer::work() {
    try {
        client_ = co_await pool_.open_client(purpose::main, make_client_options());
        watch_.on_opened();
        client_.wait_closed([this](const close_reason& why) { on_closed(why); });
        says_.detail(std::format("connected to {} as '{}', vhost '{}'", pool_.latest_host(),
                                 context_.user, context_.vhost));
        std::function<asio::awaitable<void>()> prepare = [this] { return find_target(); };
        co_await watch_.repeat_until_done(std::move(prepare));
        if (!report_.has_failed() && !publisher_)
            co_await open_publisher();
    } catch (const error& fault) {
        if (link_ == link_state::needed)
            report_.fail(advise(fault, context_));
    }
    if (results_ && !report_.has_failed() && !input_.is_stopped()) {
        const std::optional<advice> obstacle = co_await results_->replies().open();
        if (obstacle)
            report_.fail(*obstacle);
        else
            co_await results_->prepare();
    }
    if (!report_.has_failed() && !input_.is_stopped()) {
        co_await publish_input();
        co_await await_end();
    }
    link_ = link_state::released;
    report_.on_published();
    if (!report_.has_failed() && !input_.is_stopped() && watch_.is_connected())
        co_await target_.check_for_moved_tasks(client_, ledger_.counts().confirmed);
    if (!shares_connection())
        pool_.close(purpose::main);
    if (results_)
        co_await await_results(*results_);
    if (rejects_.is_open())
        co_await save_rest();
}

/// If the broker cannot be reached at the start, the address is probably wrong: the producer waits
/// for it only if --reconnect was given.
client_options producer::make_client_options() {
    const auto reconnect = options_.shared.reconnect.value_or(reconnect_default);
    client_options result;
    result.recovery.reconnect_for = reconnect.at_most;
    if (!options_.shared.reconnect)
        result.recovery.start_for = std::chrono::milliseconds::zero();
    // Stay on a silent node if the reply queue is classic. That queue lives on this node, and the
    // tasks that are published again would still name it in reply_to. Each of those tasks would
    // occupy a worker's slot for as long as its reply cannot be confirmed.
    result.leave_silent_node = !options_.waits || options_.reply_queue_type == queue_type::quorum;
    result.on_event = [this](const any_client_event& event) {
        if (const auto* lost = std::get_if<client_event::lost>(&event)) {
            blocked_ = false; // the broker blocks the next connection if the alarm lasts
            if (results_ && !shares_connection() && lost->why.code == errc::confirms_missed)
                results_->replies().leave_host(lost->why.endpoint);
        }
        if (shares_connection())
            results_->replies().on_event(event);
        if (!shares_connection() || link_ != link_state::released)
            watch_.on_event(event);
        changed_.now();
    };
    return result;
}

/// Called before the input is read: a typo in a name must not consume or lose tasks.
asio::awaitable<void> producer::find_target() {
    if (!target_.needs_set_up()) {
        co_await open_publisher();
        const publisher opened = std::exchange(publisher_, {});
        if (co_await target_.is_found_by(opened)) {
            publisher_ = opened;
            co_return;
        }
    }
    co_await target_.set_up(client_);
}

asio::awaitable<void> producer::open_publisher() {
    publisher_options limits;
    limits.unconfirmed_count_max = options_.window_count;
    limits.unconfirmed_bytes_max = options_.window_bytes;
    // After a lost connection, the whole window may have to wait to be published again.
    limits.waiting_count_max = options_.window_count;
    limits.waiting_bytes_max = options_.window_bytes;
    limits.confirm_timeout = options_.confirm_timeout;
    limits.on_loss = on_loss::publish_again;
    limits.report_unread_failures = false;
    publisher_ = co_await client_.open_publisher(limits);
}

/// Replaces the publisher's channel. The outstanding confirms are awaited first, because the broker
/// drops the confirms of a channel that closes.
asio::awaitable<void> producer::change_channel() {
    co_await publisher_.drain();
    co_await open_publisher();
}

asio::awaitable<void> producer::publish_input() {
    if (results_) {
        results_->start();
    } else if (options_.print != print_choice::none) {
        output_.emplace(strand_, STDOUT_FILENO);
        output_->on_taken([this] { changed_.now(); });
        output_->on_failure([this](std::error_code why) {
            // Publishing the tasks matters more than printing their ids, so a closed pipe is no
            // error.
            if (why == std::errc::broken_pipe)
                says_.warning("the reader of stdout has gone away; publishing continues");
            else
                report_.on_output_failure("stdout", why.message());
            changed_.now();
        });
    }
    const std::optional<std::uint64_t> total = input_.count_tasks();
    report_.on_started(total);
    progress_.start({options_.shared.progress == progress_choice::plain, plain_interval},
                    [this, total](std::size_t width) {
                        if (results_)
                            return results_->is_waiting() ? results_->render_progress(total, width)
                                                          : "";
                        return link_ == link_state::released
                                   ? ""
                                   : report_.render_progress(watch_.is_connected(), width);
                    });
    const std::optional<advice> obstacle = co_await input_.run(make_sink());
    if (obstacle)
        report_.fail(*obstacle);
}

task_sink producer::make_sink() {
    task_sink sink{.take = [this](input_task& task) { take(task); },
                   .has_room = [this](const input_task& task) { return has_room(task); },
                   .await_room = [this](const input_task& task) { return await_room(task); }};
    if (rejects_.is_open()) {
        sink.take_piece = [this](const record& piece) { return take_piece(piece); };
        sink.start_batch = [this](const record_batch& batch) { rejects_.hold(batch); };
        sink.keeps_unsent = true;
        sink.rewrites_input = [this] { return rejects_.is_fed_again(); };
    }
    return sink;
}

/// After an early stop, adds the unread input to --rejects, and waits for the reader of that file.
asio::awaitable<void> producer::save_rest() {
    ledger_.abandon_outcomes();
    task_sink sink = make_sink();
    sink.has_room = [this](const input_task&) { return !is_rejects_reader_behind(); };
    sink.await_room = [this](const input_task&) -> asio::awaitable<void> {
        while (is_rejects_reader_behind() && signals_.count() == 0)
            co_await changed_.wait();
    };
    sink.end_batch = [this] {
        if (report_.has_rejects_failed())
            input_.abandon();
    };
    const std::optional<advice> obstacle = co_await input_.feed_rest(std::move(sink));
    // Only print this error. The exit status comes from whatever has stopped the run.
    if (obstacle)
        says_.error(obstacle->problem, obstacle->remedy);
    // After a signal without --wait, work() has already waited `reader_patience` for the reader.
    if (signals_.count() == 0 || results_)
        co_await await_end();
}

/// Waits for the outstanding confirms, and until the output and the rejects have been read. The
/// wait for their readers is unlimited until a signal comes, and then lasts `reader_patience` at
/// most.
asio::awaitable<void> producer::await_end() {
    const auto is_unread = [this] {
        return (output_ && output_->pending() > 0) || rejects_.pending() > 0;
    };
    while (awaits_confirms() || (is_unread() && signals_.count() == 0))
        co_await changed_.wait();
    const auto patient_until = clock::now() + reader_patience;
    while (is_unread() && clock::now() < patient_until)
        co_await changed_.wait_until(patient_until);
}

asio::awaitable<void> producer::await_results(result_collector& results) {
    results.replies().report_outages();
    while (awaits_results())
        co_await changed_.wait();
    const auto given_up_at = clock::now();
    const auto patient_until = [&] {
        return std::max(given_up_at, results.last_read_at()) + reader_patience;
    };
    while (!ledger_.is_settled() && clock::now() < patient_until())
        co_await changed_.wait_until(patient_until());
    ledger_.abandon_results();
    results.stop_waiting();
    co_await results.replies().close();
}

/// After a signal the confirms are still awaited, but --wait-timeout bounds the whole run.
bool producer::awaits_confirms() const {
    return ledger_.outstanding() > 0 &&
           (!results_ || results_->is_waiting() || signals_.count() > 0);
}

bool producer::awaits_results() const {
    return results_ && !ledger_.is_settled() && results_->is_waiting();
}

void producer::on_closed(const close_reason& why) {
    watch_.on_ended();
    if (link_ != link_state::needed)
        return;
    link_ = link_state::lost;
    if (!report_.has_started())
        report_.fail(advise(why, context_));
    else if (!input_.is_finished() || ledger_.outstanding() > 0)
        report_.on_interrupted(advise(why, context_), false);
    stop();
}

void producer::on_signal(int number) {
    input_.abandon();
    stop();
    if (signals_.count() > 1)
        report_.on_second_signal(number);
    if (signals_.count() > 1 || !report_.has_started())
        return io_.stop();
    report_.on_first_signal();
    if (results_)
        results_->stop_waiting();
}

/// Stops reading; outstanding tasks can still be confirmed.
void producer::stop() {
    input_.stop();
    changed_.now();
}

int producer::finish() {
    signals_.release();
    ledger_.abandon_outcomes();
    const result_counts results = results_ ? results_->finish() : result_counts{};
    const char* const nobody = "it is not being read, so the remaining output is lost";
    if (output_) {
        output_->finish(std::chrono::milliseconds::zero());
        if (output_->pending() > 0)
            report_.on_output_failure("stdout", nobody);
    }
    const bool is_fed_again = rejects_.is_fed_again();
    // If the input was not read to its end, the --rejects file keeps its old contents in two cases.
    // The input is a pipe, which may still have been delivering those contents. Or no task was
    // settled, so that nothing would replace them.
    rejects_.finish(!input_.is_all_read() &&
                    (input_.reads_pipe() || ledger_.counts().settled() == 0));
    if (rejects_.pending() > 0)
        report_.on_rejects_failure(nobody);
    if (rejects_.lost() > 0)
        report_.on_lost_rejects(rejects_.lost());
    return report_.finish(input_, results, is_fed_again);
}

} // namespace taskwire::tools::producer
