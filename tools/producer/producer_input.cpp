#include <producer/producer.hpp>

#include <producer/listed_tasks.hpp>
#include <producer/record_count.hpp>

#include <asio/buffer.hpp>
#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <unistd.h>

#include <vector>

/// Reading the input, and publishing it within the window.
namespace taskwire::tools::producer {

namespace {

constexpr std::size_t chunk_size = std::size_t{64} * 1024;
constexpr std::size_t congestion_size = std::size_t{1} << 20U; // of output: then reading pauses

} // namespace

asio::awaitable<void> producer::publish_input() {
    if (results_) {
        results_->start();
    } else if (options_.print != print_choice::none) {
        output_.emplace(strand_, STDOUT_FILENO);
        output_->on_failure([this](std::error_code why) { on_stdout_failure(why); });
        output_->on_taken([this] { changed_.now(); });
    }
    started_ = clock::now();
    const bool reads_stdin = options_.input == input_kind::standard_input;
    if (!reads_stdin)
        total_ = count_listed_tasks(options_);
    else if (says_.line().enabled())
        total_ = count_records(STDIN_FILENO, options_.reading);
    show_progress();
    return reads_stdin ? publish_stdin() : publish_listed_tasks();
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

asio::awaitable<void> producer::publish_listed_tasks() {
    for (std::uint64_t number = 1; number <= count_listed_tasks(options_); ++number) {
        // A regular file is always ready: let signals and confirms have their turn.
        if (options_.input == input_kind::files)
            co_await asio::post(strand_, asio::use_awaitable);
        if (is_stopped())
            co_return;
        listed_task next = load_listed_task(options_, number);
        if (!next.fault.empty()) {
            refuse(next.fault, std::move(next.task));
            continue;
        }
        if (is_full(next.body.size()))
            co_await await_room(next.body.size());
        if (is_stopped())
            co_return;
        submit(std::move(next.body), std::move(next.task));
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
        const more_input more = is_stopped() ? more_input::abandoned : more_after(size);
        const record_batch& batch = reader.read({chunk.data(), size}, more);
        is_stdin_read_ = more == more_input::none && !batch.fault;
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
        size = read_some(STDIN_FILENO, chunk, fault).size();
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

} // namespace taskwire::tools::producer
