#include <producer/producer.hpp>

#include <producer/record_count.hpp>

#include <asio/buffer.hpp>
#include <asio/co_spawn.hpp>
#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::size_t chunk_size = std::size_t{64} * 1024;
constexpr std::size_t congestion_size = std::size_t{1} << 20U; // of output: then reading pauses
constexpr std::chrono::seconds reader_patience{2};             // after INT or TERM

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
        co_await await_results();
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

asio::awaitable<void> producer::publish_input() {
    if (results_) {
        results_->start();
    } else if (options_.print != print_choice::none) {
        output_.emplace(strand_, STDOUT_FILENO);
        output_->on_failure([this](std::error_code why) { on_stdout_failure(why); });
        output_->on_taken([this] { changed_.now(); });
    }
    started_ = clock::now();
    if (options_.input == input_kind::bodies)
        total_ = options_.bodies.size();
    else if (options_.input == input_kind::files)
        total_ = options_.files.size();
    else if (says_.line().enabled())
        total_ = count_records(STDIN_FILENO, options_.reading);
    show_progress();
    switch (options_.input) {
    case input_kind::bodies:
        return publish_bodies();
    case input_kind::files:
        return publish_files();
    case input_kind::standard_input:
        break;
    }
    return publish_stdin();
}

template <class Body>
void producer::submit(Body body, tracked_task task, const task_overrides* overrides) {
    task_message message = messages_.build(
        {.body = body, .line = task.line, .file = task.file, .overrides = overrides},
        std::chrono::system_clock::now());
    last_line_ = task.line;
    task.size = body.size();
    if (message.has_own_route)
        task.routing_key = message.method.routing_key;
    if (options_.print != print_choice::none)
        task.id = message.id;
    const std::string number = results_ ? std::to_string(task.number) : "";
    if (results_) {
        message.properties.reply_to = results_->replies().queue();
        message.properties.correlation_id = number;
    }
    const std::uint64_t key = track(std::move(task));
    publisher_.publish(message.method, message.properties, std::move(body),
                       [this, key](const publish_outcome& outcome) { on_outcome(key, outcome); });
}

asio::awaitable<void> producer::publish_bodies() {
    std::uint64_t number = 0;
    for (const std::string& body : options_.bodies) {
        if (is_stopped())
            co_return;
        ++number;
        tracked_task task{.rejected = add_frame(body, options_.reading.records),
                          .number = number,
                          .line = number};
        if (body.size() > options_.reading.records.size_max) {
            refuse(too_large, std::move(task));
            continue;
        }
        if (is_full(body.size()))
            co_await await_room(body.size());
        if (is_stopped())
            co_return;
        submit(body, std::move(task));
    }
    input_ = input_state::finished;
}

asio::awaitable<void> producer::publish_files() {
    std::uint64_t number = 0;
    for (const std::string& path : options_.files) {
        ++number;
        // A regular file is always ready: let signals and confirms have their turn.
        co_await asio::post(strand_, asio::use_awaitable);
        if (is_stopped())
            co_return;
        tracked_task task{.rejected = path + "\n", .file = path, .number = number, .line = number};
        std::string body;
        if (const auto fault = read_file(path, options_.reading.records.size_max, body)) {
            const bool large = fault == std::errc::file_too_large;
            refuse(large ? too_large : fault.message(), std::move(task));
            continue;
        }
        if (is_full(body.size()))
            co_await await_room(body.size());
        if (is_stopped())
            co_return;
        submit(std::move(body), std::move(task));
    }
    input_ = input_state::finished;
}

asio::awaitable<void> producer::publish_stdin() {
    if (is_pollable(STDIN_FILENO)) {
        stdin_flags_.emplace(STDIN_FILENO);
        stdin_.emplace(strand_, ::dup(STDIN_FILENO));
    }
    input_reader reader(options_.reading);
    std::vector<char> chunk(chunk_size);
    while (!is_stopped()) {
        const std::size_t size = co_await read_stdin(chunk);
        const bool is_at_end = size == 0 && !is_stopped();
        const record_batch& batch = reader.read({chunk.data(), size}, is_at_end);
        is_stdin_read_ = is_at_end && !batch.fault;
        for (const std::string& each : batch.warnings)
            says_.warning(each);
        rejects_.hold(batch);
        co_await publish_records(batch.records);
        if (batch.fault) {
            fail(advise_on_input(*batch.fault, options_.reading));
            stop();
        } else if (size == 0 && !is_stopped()) {
            input_ = input_state::finished;
            co_return;
        }
    }
}

/// Each batch is in the file of --rejects before any of it is sent.
asio::awaitable<void> producer::publish_records(std::span<const record> batch) {
    for (const record& each : batch) {
        std::optional<bad_record> fault;
        if (!each.too_large && !is_stopped()) {
            fault = check_record(each, options_.reading, json_);
            if (!fault && is_jsonl() && lacks_rung(json_.settings()))
                co_await add_rungs(messages_.start_for(&json_.settings()),
                                   messages_.priority_for(&json_.settings()));
        }
        if (is_full(each.body.size()))
            co_await await_room(each.body.size());
        if (is_stopped() && !rejects_.keeps_unsent())
            co_return;
        is_line_cut_ = !each.ends;
        tracked_task task{.number = each.number, .line = each.line};
        if (each.too_large) {
            if (each.begins)
                refuse(too_large, std::move(task));
            if (rejects_.is_open())
                co_await reject_piece(each);
            continue;
        }
        rejects_.remember(each, task);
        if (is_stopped())
            settle_unsubmitted(std::move(task), task_fate::unsent);
        else if (fault)
            refuse_record(*fault, std::move(task));
        else if (is_jsonl())
            submit(json_.body(), std::move(task), &json_.settings());
        else
            submit(each.body, std::move(task));
    }
}

/// In input order: waits until all earlier tasks are settled.
asio::awaitable<void> producer::reject_piece(const record& piece) {
    while (awaits_confirms() || awaits_results() ||
           (rejects_.pending() >= congestion_size && !is_stopped()))
        co_await changed_.wait();
    if (results_) { // what it has stopped waiting for comes first
        tracker_.abandon();
        results_->abandon();
    }
    rejects_.settle_piece(piece);
}

/// Returns 0 at the end of the input, and when the producer is to stop.
asio::awaitable<std::size_t> producer::read_stdin(std::span<char> chunk) {
    std::error_code fault;
    std::size_t size = 0;
    if (stdin_) {
        size = co_await stdin_->async_read_some(asio::buffer(chunk.data(), chunk.size()),
                                                asio::redirect_error(asio::use_awaitable, fault));
        if (fault == asio::error::eof)
            fault = {};
    } else {
        // A regular file is always ready: let signals and confirms have their turn.
        co_await asio::post(strand_, asio::use_awaitable);
        ssize_t got = 0;
        do
            got = ::read(STDIN_FILENO, chunk.data(), chunk.size());
        while (got < 0 && errno == EINTR);
        if (got < 0)
            fault = {errno, std::system_category()};
        else
            size = static_cast<std::size_t>(got);
    }
    if (fault && !is_stopped()) {
        fail({fmt::format("cannot read stdin: {}", fault.message()), {}, exit_code::no_input});
        stop();
    }
    co_return size;
}

bool producer::is_full(std::size_t size) const {
    if (blocked_ || overdue_ || !doubtful_.is_empty() ||
        (output_ && output_->pending() >= congestion_size) || rejects_.pending() >= congestion_size)
        return true;
    return tracker_.outstanding() > 0 &&
           (tracker_.outstanding() >= options_.window_count ||
            tracker_.outstanding_bytes() + size > options_.window_bytes);
}

asio::awaitable<void> producer::await_room(std::size_t size) {
    while (!is_stopped() && is_full(size))
        co_await changed_.wait();
}

/// Who reads our output may take his time, until we are told to end.
asio::awaitable<void> producer::await_end() {
    while (awaits_confirms() || (is_unread() && signals_.count() == 0))
        co_await changed_.wait();
    const auto patient_until = clock::now() + reader_patience;
    while (is_unread() && clock::now() < patient_until)
        co_await changed_.wait_until(patient_until);
}

asio::awaitable<void> producer::await_results() {
    results_->replies().report_outages();
    while (awaits_results())
        co_await changed_.wait();
    const auto patient_until = clock::now() + reader_patience;
    while (!results_->is_settled() && clock::now() < patient_until)
        co_await changed_.wait_until(patient_until);
    results_->abandon();
    results_->stop_waiting();
    co_await results_->replies().close();
    co_await await_end(); // of a pipe that gets the --rejects
}

/// After a signal the confirms are still awaited, but --wait-timeout bounds the whole run.
bool producer::awaits_confirms() const {
    return tracker_.outstanding() > 0 &&
           (!results_ || results_->is_waiting() || signals_.count() > 0);
}

bool producer::awaits_results() const {
    return results_ && !results_->is_settled() && signals_.count() == 0;
}

} // namespace taskwire::tools::producer
