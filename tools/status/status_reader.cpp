#include <status/status_reader.hpp>

#include <broker/pause_marker.hpp>
#include <task_format/format.hpp>
#include <task_format/usual_retry_times.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace taskwire::tools::status {

namespace {

constexpr std::chrono::milliseconds recount_pause{20};

error not_found() {
    return error(failure{make_error_code(reply_code::not_found)});
}

std::uint64_t count_unexplained(const queue_status& of) {
    return of.other_consumers().value_or(0) + of.silent_workers.value_or(0);
}

void add_note(queue_status& of, std::string text) {
    if (std::ranges::count(of.notes, text) == 0)
        of.notes.push_back(std::move(text));
}

/// Workers that poll a queue would notice if it had no leader.
bool is_vouched_for(const queue_status& of) {
    return !of.workers.empty() && std::ranges::none_of(of.workers, [](const worker_report& each) {
        return each.is_queue_unavailable ||
               (each.consumers > 0 && each.running + each.prefetched == 0);
    });
}

std::set<std::string> retry_queues_of(const queue_status& of,
                                      std::vector<std::chrono::milliseconds> times,
                                      const broker_version& version) {
    std::set<std::string> result;
    for (const std::chrono::milliseconds time : with_delay_queue_times(std::move(times))) {
        result.insert(retry_queue_name(of.queue, time));
        if (needs_high_priority_retry_queues(version))
            result.insert(retry_queue_name(of.queue, time, retry_priority::high));
    }
    return result;
}

} // namespace

reader_options with_usual_retries(reader_options options) {
    std::ranges::copy(usual_retry_times(), std::back_inserter(options.retries.times));
    return options;
}

status_reader::status_reader(connection_pool& pool, reader_options options)
    : options_(std::move(options)), by_(pool), caller_(pool) {}

void status_reader::close() {
    by_.close();
    caller_.close();
}

asio::awaitable<void> status_reader::rest() {
    co_await caller_.disconnect();
    co_await by_.disconnect();
}

std::string status_reader::failed_queue_for(const std::string& queue) const {
    return options_.failed_queue.empty() ? failed_queue_of(queue) : options_.failed_queue;
}

asio::awaitable<std::vector<queue_status>> status_reader::read(std::vector<std::string> queues,
                                                               rigor how) {
    if (how == rigor::exhaustive)
        refresh();
    const broker_version version = co_await by_.version();
    std::vector<queue_status> result(queues.size());
    std::vector<queue_status*> all;
    for (std::size_t at = 0; at < queues.size(); ++at) {
        result[at].queue = std::move(queues[at]);
        co_await read_pause_of(result[at]);
        all.push_back(&result[at]);
    }
    co_await find_workers(all, how);
    for (queue_status& each : result) {
        if (std::ranges::any_of(each.workers, &worker_report::is_paused) &&
            refusals_.suspect(pause_marker_of(each.queue)))
            co_await read_pause_of(each);
        learn_from(each);
        each.is_partial = options_.after_roll_call && !options_.after_roll_call(each);
        if (each.is_partial)
            continue;
        if (!each.problem || (options_.counts_leftovers && each.state == queue_state::missing))
            co_await count_other_tasks(each, version, how);
    }
    co_return result;
}

/// Workers create the failed queue and the retry queues as they need them, in the order of --retry.
void status_reader::learn_from(const queue_status& of) {
    history& known = histories_[of.queue];
    const std::uint64_t retried = of.sum(&worker_report::retried);
    const std::uint64_t failed = of.sum(&worker_report::failed);
    if (failed > 0 && failed != known.failed)
        refusals_.suspect(failed_queue_for(of.queue));
    for (const worker_report& each : of.workers) {
        known.retry_times.insert(each.retry_delays.begin(), each.retry_delays.end());
        if (options_.follows_workers) {
            if (!each.failed_queue.empty())
                known.failed_queues.insert(each.failed_queue);
            for (const std::string& name : each.lease_queues)
                if (is_lease_of(of.queue, name))
                    known.lease_queues.insert(name);
        }
        if (each.retried == 0 || retried == known.retried)
            continue;
        for (const std::chrono::milliseconds time : each.retry_delays)
            if (refusals_.suspect(retry_queue_name(of.queue, time)))
                break;
    }
    known.unexplained = count_unexplained(of);
    known.retried = retried;
    known.failed = failed;
}

// --- the pause and the roll call

asio::awaitable<void> status_reader::read_pause_of(queue_status& of) {
    const std::string marker = pause_marker_of(of.queue);
    std::optional<error> refusal;
    if (const error* known = refusals_.find(marker, clock::now())) {
        refusal.emplace(*known);
    } else {
        try {
            const bool is_paused = co_await read_pause(by_, of.queue);
            if (!is_paused)
                refusal.emplace(not_found());
        } catch (const error& fault) {
            refusal.emplace(fault);
        }
        if (refusal && is_channel_error(*refusal))
            refusals_.add(marker, *refusal, clock::now());
        else
            refusals_.erase(marker);
    }
    if (!refusal || refusal->code() == reply_code::not_found)
        of.is_paused = !refusal;
    else
        add_note(of, "cannot check for a pause: " + advise_on(*refusal, of.queue).problem);
}

/// The broker counts consumers at another moment than the workers do. Meanwhile workers start and
/// stop, and a quorum queue counts each fetched task as a consumer. So a new difference is believed
/// only if it lasts.
asio::awaitable<void> status_reader::find_workers(std::vector<queue_status*> queues, rigor how) {
    queues = co_await call_roll(queues, how);
    const auto end = clock::now() + options_.answer_time / 2;
    wake_up pause(co_await asio::this_coro::executor);
    while (!queues.empty() && clock::now() < end) {
        co_await pause.wait_for(recount_pause);
        queues = co_await call_roll(queues, how);
    }
}

/// Returns the queues that should be asked again.
asio::awaitable<std::vector<queue_status*>>
status_reader::call_roll(std::vector<queue_status*> queues, rigor how) {
    std::vector<roll_call> calls;
    for (const queue_status* each : queues) {
        roll_call call = co_await prepare_roll_call(*each);
        calls.push_back(std::move(call));
    }
    co_await caller_.ask(calls, options_.answer_time);
    std::vector<queue_status*> doubtful;
    for (std::size_t at = 0; at < queues.size(); ++at) {
        queue_status& each = *queues[at];
        const bool has_first_worker = calls[at].is_probe && !calls[at].answers.empty();
        if (has_first_worker) {
            refusals_.erase(calls[at].address);
            refusals_.erase(each.queue);
        }
        add_answers(each, std::move(calls[at]));
        co_await count_ready_tasks(each, how);
        if (has_first_worker ||
            (each.silent_workers && count_unexplained(each) > histories_[each.queue].unexplained))
            doubtful.push_back(&each);
    }
    co_return doubtful;
}

/// The broker logs no error when it returns a question, so that checks a missing queue for free.
asio::awaitable<roll_call> status_reader::prepare_roll_call(const queue_status& of) {
    roll_call call{.address = roll_call_queue_of(of.queue), .is_paused = of.is_paused};
    if (!can_probe_ && is_known_as_missing(call.address))
        refusals_.suspect(call.address);
    if (can_probe_ && is_known_as_missing(call.address) &&
        call.address.size() <= short_string_size_max) {
        call.is_probe = true;
        call.listener_count = 1;
        co_return call;
    }
    try {
        const queue_answer answer = co_await ask_for(call.address, false);
        if (const auto* counts = std::get_if<queue_counts>(&answer))
            call.listener_count = counts->consumers;
    } catch (const error& fault) {
        call.refusal.emplace(fault);
    }
    co_return call;
}

void status_reader::add_answers(queue_status& of, roll_call call) {
    of.workers = std::move(call.answers);
    std::ranges::sort(of.workers, {}, [](const worker_report& each) {
        return std::tie(each.host, each.pid, each.id);
    });
    if (call.is_probe && !call.is_unroutable)
        refusals_.suspect(call.address);
    if (call.is_probe || call.is_unroutable)
        call.listener_count = 0;
    of.silent_workers = call.listener_count - std::min(call.listener_count, of.workers.size());
    const bool is_forbidden = call.refusal && call.refusal->code() == reply_code::access_refused;
    can_probe_ = can_probe_ && !(call.is_probe && is_forbidden);
    if (!call.refusal || call.is_probe)
        return;
    of.silent_workers.reset();
    add_note(of, "cannot ask the workers: " + advise_on(*call.refusal, of.queue).problem);
    if (is_forbidden && call.listener_count > 0) // otherwise ask_for() has added it
        refusals_.add(call.address, *call.refusal, clock::now());
}

// --- the broker's counts

asio::awaitable<void> status_reader::count_ready_tasks(queue_status& of, rigor how) {
    of.state = queue_state::available;
    of.problem.reset();
    of.ready = of.consumers = std::nullopt;
    refusals_.suspect(of.queue); // the user expects it to exist
    const bool needs_proof = how == rigor::usual ? !is_vouched_for(of) : how != rigor::light;
    try {
        const queue_answer answer = co_await ask_for(of.queue, needs_proof);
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
}

asio::awaitable<void> status_reader::count_other_tasks(queue_status& of, broker_version version,
                                                       rigor how) {
    // Tasks arrive in these queues all the time while somebody works.
    const bool is_quiet = of.consumers == 0U && of.workers.empty();
    const bool needs_proof = how == rigor::usual ? is_quiet : how != rigor::light;
    history& known = histories_[of.queue];
    known.failed_queues.insert(failed_queue_for(of.queue));
    of.failed = co_await count_all(known.failed_queues, needs_proof, of, of.failed_queues);
    std::vector<std::chrono::milliseconds> times = options_.retries.times;
    std::ranges::copy(known.retry_times, std::back_inserter(times));
    // Guessing is slow, and finds only the queues of workers that have not answered.
    const bool is_last = how == rigor::exhaustive;
    const bool guesses =
        options_.last_guesses.empty()
            ? options_.follows_workers && (!known.has_guessed || (is_last && of.workers.empty()))
            : is_last;
    if (guesses) {
        std::ranges::copy(usual_retry_times(), std::back_inserter(times));
        std::ranges::copy(options_.last_guesses, std::back_inserter(times));
    }
    std::set<std::string> waiting = retry_queues_of(of, times, version);
    waiting.insert(known.guessed_queues.begin(), known.guessed_queues.end());
    if (of.sum(&worker_report::running) == 0) // so no worker that has answered renews them
        waiting.insert(known.lease_queues.begin(), known.lease_queues.end());
    of.waiting = co_await count_all(waiting, needs_proof, of, of.retry_queues);
    if (guesses && of.waiting) {
        known.has_guessed = true;
        for (const auto& each : of.retry_queues)
            known.guessed_queues.insert(each.first);
    }
}

asio::awaitable<count> status_reader::count_all(std::set<std::string> queues, bool needs_proof,
                                                queue_status& of, queue_lengths& found) {
    std::uint64_t total = 0;
    for (const std::string& name : queues) {
        const count length = co_await count_in(name, needs_proof, of);
        if (!length)
            co_return std::nullopt;
        total += *length;
        if (!is_known_as_missing(name))
            found[name] = *length;
    }
    co_return total;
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
    if (const error* known = refusals_.find(queue, clock::now()))
        throw *known;
    try {
        if (needs_proof && queue.size() <= short_string_size_max) {
            answer = co_await survey(by_, queue);
        } else {
            const auto counts = co_await read_counts(by_, queue);
            if (counts)
                answer = *counts;
        }
    } catch (const error& fault) {
        if (fault.code() == reply_code::access_refused)
            refusals_.add(queue, fault, clock::now());
        throw;
    }
    if (std::holds_alternative<no_such_queue>(answer))
        refusals_.add(queue, not_found(), clock::now());
    else
        refusals_.erase(queue);
    co_return answer;
}

bool status_reader::is_known_as_missing(const std::string& name) const {
    const error* const known = refusals_.find(name, clock::now());
    return known != nullptr && known->code() == reply_code::not_found;
}

advice status_reader::advise_on(const error& fault, const std::string& queue) const {
    return advise(fault, make_advice_context({}, by_.broker(), queue));
}

} // namespace taskwire::tools::status
