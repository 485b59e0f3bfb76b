#include <producer/producer.hpp>

#include <asio/co_spawn.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace taskwire::tools::producer {

namespace {

constexpr std::chrono::seconds reader_patience{2}; // after a signal or --wait-timeout

} // namespace

producer::producer(asio::io_context& io, const producer_options& options, const connect_options& to,
                   reporter& says)
    : options_(options),
      to_(to),
      says_(says),
      context_(make_advice_context(says.tool(), to, options.queue)),
      io_(io),
      strand_(asio::make_strand(asio::any_io_executor{io_.get_executor()})),
      signals_(strand_),
      changed_(strand_),
      progress_(strand_, says),
      watch_(strand_, says, context_, options.shared.reconnect.value_or(reconnect_default)),
      messages_(defaults_of(options),
                [this](auto time, auto priority) { return high_priority_.choose(time, priority); }),
      json_(defaults_of(options), to.protocol.frame_max),
      tracker_([this](const tracked_task& task, task_fate fate) { on_settled(task, fate); }),
      doubtful_(strand_, watch_, options.queue,
                {[this](const auto& task, auto found, auto next) { on_found(task, found, next); },
                 [this](const error& why) { on_lost(advise(why, context_)); },
                 [this] { return change_channel(); }}) {
    to_.on_blocked = [this](bool blocked, std::string_view reason) { on_blocked(blocked, reason); };
    if (options.waits) {
        results_.emplace(
            strand_, options, to, says,
            result_collector::handlers{[this](const tracked_task& task, bool has_result) {
                                           rejects_.settle(task, has_result);
                                       },
                                       [this] { changed_.now(); }, [this] { stop(); }});
    }
}

int producer::run() {
    if (!options_.rejects.empty()) {
        rejects_.open(options_, strand_,
                      {[this](std::error_code why, const std::string& remedy) {
                           on_output_failure("the --rejects file", why.message(), remedy);
                       },
                       [this] { changed_.now(); }});
    }
    signals_.start([this](int number) { on_signal(number); });
    asio::co_spawn(strand_, work(), [this](const std::exception_ptr& fault) {
        signals_.stop();
        progress_.stop();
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
        finish(); // out of memory, perhaps: --rejects gets what is not confirmed
        throw;
    }
    return finish();
}

asio::awaitable<void> producer::work() {
    try {
        const auto how = make_client_options();
        client_ = co_await client::open(strand_, how);
        watch_.on_opened();
        client_.wait_closed([this](const close_reason& why) { on_closed(why); });
        says_.detail(fmt::format("connected to {} as '{}', vhost '{}'", context_.hosts,
                                 context_.user, context_.vhost));
        std::function<asio::awaitable<void>()> prepare = [this] { return find_target(); };
        co_await watch_.repeat_until_done(std::move(prepare));
        if (!fault_ && !publisher_)
            co_await open_publisher();
    } catch (const error& fault) {
        if (link_ == link_state::needed)
            fail(advise(fault, context_));
    }
    if (results_ && !fault_ && !is_stopped()) {
        const std::optional<advice> obstacle = co_await results_->replies().open();
        if (obstacle)
            fail(*obstacle);
    }
    if (!fault_ && !is_stopped()) {
        co_await publish_input();
        co_await await_end();
    }
    link_ = link_state::released;
    released_ = clock::now();
    if (!fault_ && !is_stopped() && watch_.is_connected())
        co_await look_for_moved_tasks();
    if (client_) {
        const auto ignored = [](std::error_code) {};
        client_.close(ignored);
    }
    if (results_)
        co_await await_results(*results_);
}

/// If the broker cannot be reached at the start, the address is probably wrong: the producer waits
/// for it only if --reconnect was given.
client_options producer::make_client_options() {
    const auto reconnect = options_.shared.reconnect.value_or(reconnect_default);
    client_options result;
    result.connect = to_;
    result.recovery.reconnect_for = reconnect.at_most;
    if (!options_.shared.reconnect)
        result.recovery.start_for = std::chrono::milliseconds::zero();
    result.on_event = [this](const any_client_event& event) {
        if (std::holds_alternative<client_event::lost>(event))
            blocked_ = false; // the broker tells the next connection again
        watch_.on_event(event);
        changed_.now();
    };
    return result;
}

asio::awaitable<void> producer::open_publisher() {
    publisher_options limits;
    limits.unconfirmed_count_max = options_.window_count;
    limits.unconfirmed_bytes_max = options_.window_bytes;
    limits.waiting_count_max = options_.window_count; // all may have to be published again
    limits.waiting_bytes_max = options_.window_bytes;
    limits.confirm_timeout = options_.confirm_timeout;
    limits.on_loss = on_loss::publish_again;
    publisher_ = co_await client_.open_publisher(limits);
}

/// The broker drops the confirms of a channel that closes, so it has to tell all of them before.
asio::awaitable<void> producer::change_channel() {
    co_await publisher_.drain();
    co_await open_publisher();
}

/// Who reads our output may take his time, until we are told to end.
asio::awaitable<void> producer::await_end() {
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
    while (!results.is_settled() && clock::now() < patient_until())
        co_await changed_.wait_until(patient_until());
    results.abandon();
    results.stop_waiting();
    co_await results.replies().close();
    co_await await_end(); // of a pipe that gets the --rejects
}

/// After a signal the confirms are still awaited, but --wait-timeout bounds the whole run.
bool producer::awaits_confirms() const {
    return tracker_.outstanding() > 0 &&
           (!results_ || results_->is_waiting() || signals_.count() > 0);
}

bool producer::awaits_results() const {
    return results_ && !results_->is_settled() && results_->is_waiting();
}

} // namespace taskwire::tools::producer
