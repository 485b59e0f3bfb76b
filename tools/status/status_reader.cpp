#include <status/status_reader.hpp>

#include <broker/pause_marker.hpp>
#include <broker/queue_stats.hpp>
#include <task_format/delay.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace taskwire::tools::status {

namespace {

constexpr std::chrono::seconds missing_time{5};

void add_note(queue_status& of, std::string text) {
    if (std::ranges::count(of.notes, text) == 0)
        of.notes.push_back(std::move(text));
}

/// A quorum queue without a leader reports zeros, and only basic.get tells the difference. But that
/// could catch a task that is just arriving, so it is left out where polling workers vouch for the
/// queue.
bool is_vouched_for(const queue_status& of) {
    return !of.workers.empty() && std::ranges::none_of(of.workers, [](const worker_report& each) {
        return each.is_queue_unavailable || each.consumers > 0;
    });
}

std::vector<std::string> retry_queues_of(const queue_status& of, const retry_delays& given,
                                         const broker_version& version) {
    std::vector<std::chrono::milliseconds> times = given.times;
    for (const worker_report& each : of.workers)
        times.insert(times.end(), each.retry_delays.begin(), each.retry_delays.end());
    std::vector<std::string> result;
    for (const std::chrono::milliseconds time : with_delay_queue_times(std::move(times))) {
        result.push_back(retry_queue_name(of.queue, time));
        if (needs_high_priority_retry_queues(version))
            result.push_back(retry_queue_name(of.queue, time, retry_priority::high));
    }
    return result;
}

} // namespace

status_reader::status_reader(const strand& executor, const connect_options& to,
                             reader_options options)
    : options_(std::move(options)), by_(executor, to), caller_(executor, to) {}

void status_reader::close() {
    by_.close();
    caller_.close();
}

std::string status_reader::failed_queue_for(const std::string& queue) const {
    return options_.failed_queue.empty() ? failed_queue_of(queue) : options_.failed_queue;
}

asio::awaitable<std::vector<queue_status>> status_reader::read(std::vector<std::string> queues) {
    const broker_version version = co_await by_.version();
    std::vector<queue_status> result;
    std::vector<roll_call> calls;
    for (std::string& name : queues) {
        queue_status& added = result.emplace_back();
        added.queue = std::move(name);
        co_await read_pause_of(added);
        roll_call call = co_await prepare_roll_call(added);
        calls.push_back(std::move(call));
    }
    co_await caller_.ask(calls, options_.answer_time);
    for (std::size_t at = 0; at < result.size(); ++at) {
        queue_status& each = result[at];
        add_answers(each, std::move(calls[at]));
        const bool is_news = std::ranges::any_of(each.workers, &worker_report::is_paused) &&
                             missing_until_.erase(pause_marker_of(each.queue)) > 0;
        if (is_news)
            co_await read_pause_of(each);
        co_await count_tasks(each, version);
    }
    co_return result;
}

// --- the pause and the roll call

asio::awaitable<void> status_reader::read_pause_of(queue_status& of) {
    const std::string marker = pause_marker_of(of.queue);
    if (is_known_as_missing(marker)) {
        of.is_paused = false;
        co_return;
    }
    try {
        of.is_paused = co_await read_pause(by_, of.queue);
        if (of.is_paused == false)
            missing_until_[marker] = clock::now() + missing_time;
    } catch (const error& fault) {
        add_note(of, "cannot check for a pause: " + advise_on(fault, of.queue).problem);
    }
}

asio::awaitable<roll_call> status_reader::prepare_roll_call(queue_status& of) {
    roll_call call{.address = roll_call_queue_of(of.queue), .is_paused = of.is_paused};
    try {
        const queue_answer answer = co_await ask_for(call.address, false);
        if (const auto* counts = std::get_if<queue_counts>(&answer))
            call.listener_count = counts->consumers;
    } catch (const error& fault) {
        call.refusal.emplace(fault);
    }
    co_return call;
}

void status_reader::add_answers(queue_status& of, roll_call call) const {
    of.workers = std::move(call.answers);
    std::ranges::sort(of.workers, {}, [](const worker_report& each) {
        return std::tie(each.host, each.pid, each.id);
    });
    if (call.refusal)
        add_note(of, "cannot ask the workers: " + advise_on(*call.refusal, of.queue).problem);
    else
        of.silent_workers = call.listener_count - std::min(call.listener_count, of.workers.size());
}

// --- the broker's counts

asio::awaitable<void> status_reader::count_tasks(queue_status& of, broker_version version) {
    missing_until_.erase(of.queue);
    try {
        const queue_answer answer = co_await ask_for(of.queue, !is_vouched_for(of));
        if (const auto* counts = std::get_if<queue_counts>(&answer)) {
            of.ready = counts->ready;
            of.consumers = counts->consumers;
        } else if (const auto* none = std::get_if<no_count>(&answer)) {
            of.state = queue_state::unavailable;
            of.problem = {none->why, {}, exit_code::unavailable};
        } else {
            of.state = queue_state::missing;
            of.problem = {fmt::format("queue '{}' does not exist", of.queue),
                          "check the name, and the vhost in the URL", exit_code::configuration};
        }
    } catch (const error& fault) {
        const bool is_refused = fault.code() == reply_code::access_refused;
        of.state = is_refused ? queue_state::forbidden : queue_state::unavailable;
        of.problem = advise_on(fault, of.queue);
    }
    if (of.problem)
        co_return;
    // Tasks arrive in the other queues all the time while somebody works.
    const bool needs_proof = of.consumers == 0U && of.workers.empty();
    of.failed = co_await count_in(failed_queue_for(of.queue), needs_proof, of);
    of.waiting = 0;
    for (const std::string& name : retry_queues_of(of, options_.retries, version)) {
        const count found = co_await count_in(name, needs_proof, of);
        if (!found) {
            of.waiting.reset();
            break;
        }
        of.waiting = of.waiting.value_or(0) + *found;
        if (!is_known_as_missing(name))
            of.retry_queues.push_back(name);
    }
}

asio::awaitable<count> status_reader::count_in(std::string queue, bool needs_proof,
                                               queue_status& of) {
    try {
        const queue_answer answer = co_await ask_for(queue, needs_proof);
        if (const auto* counts = std::get_if<queue_counts>(&answer))
            co_return counts->ready;
        if (std::holds_alternative<no_such_queue>(answer))
            co_return 0;
        add_note(of, std::get<no_count>(answer).why);
    } catch (const error& fault) {
        add_note(of, advise_on(fault, queue).problem);
    }
    co_return std::nullopt;
}

asio::awaitable<queue_answer> status_reader::ask_for(std::string queue, bool needs_proof) {
    queue_answer answer = no_such_queue{};
    if (is_known_as_missing(queue))
        co_return answer;
    try {
        if (needs_proof && queue.size() <= short_string_size_max)
            answer = co_await survey(by_, queue);
        else if (queue.size() <= short_string_size_max)
            answer = co_await read_queue_counts(by_, queue);
    } catch (const error& fault) {
        if (fault.code() != reply_code::not_found || is_away(fault))
            throw;
    }
    if (std::holds_alternative<no_such_queue>(answer))
        missing_until_[queue] = clock::now() + missing_time;
    co_return answer;
}

bool status_reader::is_known_as_missing(const std::string& name) const {
    const auto found = missing_until_.find(name);
    return found != missing_until_.end() && clock::now() < found->second;
}

advice status_reader::advise_on(const error& fault, const std::string& queue) const {
    return advise(fault, make_advice_context({}, by_.broker(), queue));
}

} // namespace taskwire::tools::status
