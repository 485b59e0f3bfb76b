#include <queues/stats/status_reader.hpp>

#include <common/task_format/format.hpp>
#include <queues/broker/pause_marker.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace taskwire::tools::stats {

namespace {

constexpr std::chrono::milliseconds recount_pause{20};
/// How often to look for a missing roll-call queue, which the first worker creates. The broker logs
/// an error for each check that finds no such queue.
constexpr std::chrono::seconds first_worker_interval{9};
constexpr std::chrono::seconds listing_interval{5};

} // namespace

status_reader::status_reader(connection_pool& pool, reader_options options)
    : options_(std::move(options)),
      control_(pool),
      locator_(control_, options_.answer_time),
      caller_(pool),
      held_back_(pool.executor()) {
    if (auto address = management::resolve_api(options_.api_url, pool.broker()))
        api_.emplace(pool, *std::move(address));
}

void status_reader::close() {
    control_.close();
    caller_.close();
    held_back_.cancel();
    if (api_)
        api_->cancel();
}

asio::awaitable<void> status_reader::rest() {
    co_await caller_.disconnect();
    co_await control_.disconnect();
}

std::string status_reader::failed_queue_for(const std::string& queue) const {
    return options_.failed_queue.empty() ? failed_queue_of(queue) : options_.failed_queue;
}

asio::awaitable<std::vector<queue_status>> status_reader::read(std::vector<std::string> queues,
                                                               rigor effort) {
    facts_ = co_await control_.facts();
    answers_.clear();
    const bool reads_all = queues.empty();
    prefixes_ = reads_all ? std::vector<std::string>(1) : queues;
    if (effort >= rigor::proven || clock::now() >= listing_due_)
        co_await update_listing();
    queue_lengths held_back; // counted first, because these tasks go on to become ready
    if (reads_all) {
        effort = rigor::light; // basic.get could fetch another application's message
        queues = co_await find_all_queues();
    } else if (api_) {
        held_back = co_await count_held_back(*api_, queues, effort);
    }
    std::vector<queue_status> result(queues.size());
    std::vector<queue_status*> all;
    for (std::size_t index = 0; index < queues.size(); ++index) {
        result[index].held_back = held_back[queues[index]];
        result[index].held_back_failed = held_back[failed_queue_for(queues[index])];
        result[index].queue = std::move(queues[index]);
        co_await read_pause_of(result[index]);
        all.push_back(&result[index]);
    }
    if (effort == rigor::exhaustive)
        refusals_.clear();
    co_await find_workers(all, effort);
    for (queue_status& each : result) {
        if (std::ranges::any_of(each.workers, &worker_report::is_paused) &&
            each.is_paused != true) {
            refusals_.suspect(pause_marker_of(each.queue));
            co_await read_pause_of(each);
        }
        if (!each.problem && !reads_all)
            co_await require_listed(each.queue);
        learn_from(each);
        each.is_partial = options_.after_roll_call && !options_.after_roll_call(each);
        if (each.is_partial)
            continue;
        if (!each.problem || (options_.counts_leftovers && each.state == queue_state::missing))
            co_await count_other_tasks(each, effort);
    }
    if (reads_all) // some queues may have been deleted since the listing
        std::erase_if(result,
                      [](const queue_status& each) { return each.state == queue_state::missing; });
    co_return result;
}

/// Records the queues that the workers report. Workers create the failed queue and the retry queues
/// on demand, the latter in the order of --retry. So if their counters have changed, the next queue
/// that was missing is checked again. With a delay that is not round, any queue can be the next.
void status_reader::learn_from(const queue_status& status) {
    history& known = histories_[status.queue];
    const std::uint64_t retried = status.sum(&worker_report::retried);
    const std::uint64_t failed = status.sum(&worker_report::failed);
    if (failed > 0 && failed != known.failed)
        refusals_.suspect(failed_queue_for(status.queue));
    for (const worker_report& each : status.workers) {
        known.names = name_source::workers;
        for (const std::string& name : retry_queues_of(status.queue, each.retry_delays, facts_))
            known.timer_queues.insert(name);
        for (const std::string& name : each.lease_queues)
            if (is_lease_of(status.queue, name))
                known.timer_queues.insert(name);
        if (options_.follows_workers && !each.failed_queue.empty())
            known.failed_queues.insert(each.failed_queue);
        if (each.retried == 0 || retried == known.retried)
            continue;
        const bool are_round = std::ranges::all_of(each.retry_delays, is_round_delay);
        for (const auto time : are_round ? each.retry_delays : retry_queue_times(each.retry_delays))
            if (refusals_.suspect(retry_queue_name(status.queue, time)) && are_round)
                break;
    }
    known.unexplained = status.unexplained_count();
    known.retried = retried;
    known.failed = failed;
}

// --- the management API

asio::awaitable<void> status_reader::update_listing() {
    if (!api_)
        co_return;
    listing_ = co_await vhost_listing::read(*api_, prefixes_);
    listing_due_ = clock::now() + listing_interval;
}

/// Returns all work queues in the listing. If there are many queues to count, their counts are also
/// read in parallel, and stored in `answers_`.
asio::awaitable<std::vector<std::string>> status_reader::find_all_queues() {
    constexpr std::size_t many = 20;
    const std::vector<std::string> result = listing_.work_queues();
    std::vector<std::string> counted = result;
    for (const std::string& each : result) {
        std::ranges::copy(listing_.timer_queues_of(each), std::back_inserter(counted));
        counted.push_back(failed_queue_for(each));
    }
    std::erase_if(counted, [this](const std::string& name) {
        return listing_.lacks_queue(name) || refusals_.find(name, clock::now()) != nullptr;
    });
    if (counted.size() >= many)
        answers_ = co_await survey_in_parallel(control_, counted, proof::none);
    co_return result;
}

asio::awaitable<queue_lengths> status_reader::count_held_back(management::api& api,
                                                              std::vector<std::string> queues,
                                                              rigor effort) {
    std::vector<std::string> names = queues;
    for (const std::string& each : queues)
        names.push_back(failed_queue_for(each));
    const std::vector<std::string> delaying =
        co_await held_back_.select(api, facts_, listing_.find(names));
    if (!delaying.empty() && (options_.awaits_statistics || effort == rigor::exhaustive)) {
        co_await held_back_.await_statistics();
        co_await update_listing();
    }
    queue_lengths result;
    for (const std::string& each : delaying) {
        const std::uint64_t length = co_await api.count_held_back(each);
        result[each] = length;
    }
    co_return result;
}

/// Throws if the API does not list a queue that exists. The API then belongs to another broker, and
/// its listing would hide all retry queues.
asio::awaitable<void> status_reader::require_listed(std::string queue) {
    if (listing_.lacks_queue(queue)) // the queue may be newer than the listing
        co_await update_listing();
    if (api_ && listing_.lacks_queue(queue))
        throw api_->other_broker(queue);
}

// --- the pause and the roll call

asio::awaitable<void> status_reader::read_pause_of(queue_status& status) {
    const std::string marker = pause_marker_of(status.queue);
    std::optional<error> refusal;
    // The listing may be out of date, so it is trusted only until workers have answered. After
    // that, the pause marker is checked over AMQP.
    if (listing_.lacks_exchange(marker) && status.workers.empty()) {
        refusal.emplace(refusal_cache::not_found());
    } else if (const error* known = refusals_.find(marker, clock::now())) {
        refusal.emplace(*known);
    } else {
        try {
            if (!co_await read_pause(control_, status.queue))
                refusal.emplace(refusal_cache::not_found());
        } catch (const error& fault) {
            refusal.emplace(fault);
        }
        if (refusal && is_channel_error(*refusal))
            refusals_.add(marker, *refusal, clock::now());
        else
            refusals_.erase(marker);
    }
    if (!refusal || refusal->code() == reply_code::not_found)
        status.is_paused = !refusal;
    else
        status.add_note("cannot check for a pause: " + advise_on(*refusal, status.queue).problem);
}

/// Runs the roll call, and repeats it briefly while a queue has more unexplained consumers or
/// silent workers than at the last read, or while the workers contradict its count. Such a mismatch
/// is often transient: the consumer count and the answers are taken at different moments, workers
/// start and stop in between, and a quorum queue counts each fetched task as a consumer. A count
/// that stays contradicted is verified.
asio::awaitable<void> status_reader::find_workers(std::vector<queue_status*> queues, rigor effort) {
    queues = co_await call_roll(queues, effort);
    for (const queue_status* each : queues) // a new consumer may be the first worker
        histories_[each->queue].roll_call_due = {};
    if (!queues.empty())
        co_await update_listing();
    const auto end = clock::now() + options_.answer_time / 2;
    wake_up pause(co_await asio::this_coro::executor);
    while (!queues.empty() && clock::now() < end) {
        co_await pause.wait_for(recount_pause);
        queues = co_await call_roll(queues, effort);
    }
    for (queue_status* each : queues)
        if (is_count_contradicted(*each, effort))
            co_await count_ready_tasks(*each, rigor::proven);
}

/// Runs one roll call, and counts the ready tasks. Returns the queues whose roll call should be
/// repeated.
asio::awaitable<std::vector<queue_status*>>
status_reader::call_roll(std::vector<queue_status*> queues, rigor effort) {
    std::vector<roll_call> calls;
    for (const queue_status* each : queues) {
        roll_call call = co_await prepare_roll_call(*each, effort);
        calls.push_back(std::move(call));
    }
    co_await caller_.ask(calls, options_.answer_time);
    std::vector<queue_status*> doubtful;
    for (std::size_t index = 0; index < queues.size(); ++index) {
        queue_status& each = *queues[index];
        add_answers(each, std::move(calls[index]));
        co_await count_ready_tasks(each, effort);
        const bool has_new_unexplained =
            each.silent_workers && each.unexplained_count() > histories_[each.queue].unexplained;
        if (has_new_unexplained || is_count_contradicted(each, effort))
            doubtful.push_back(&each);
    }
    co_return doubtful;
}

asio::awaitable<roll_call> status_reader::prepare_roll_call(const queue_status& status,
                                                            rigor effort) {
    roll_call call{.address = roll_call_queue_of(status.queue),
                   .question = make_question(status.is_paused)};
    if (clock::time_point& due = histories_[status.queue].roll_call_due; clock::now() >= due) {
        due = clock::now() + first_worker_interval;
        if (is_known_as_missing(call.address))
            refusals_.erase(call.address);
    }
    if (is_known_as_missing(call.address))
        co_return call;
    if (const error* known = refusals_.find(call.address, clock::now())) {
        call.refusal.emplace(*known);
        co_return call;
    }
    try {
        const roll_call_site site = co_await locator_.locate(status.queue, effort);
        if (site.is_in_use())
            refusals_.erase(call.address);
        else if (site.coverage == roll_call_coverage::complete)
            refusals_.add(call.address, refusal_cache::not_found(), clock::now());
        call.address = site.address;
        call.listener_count = site.listener_count.value_or(0);
        call.coverage = site.coverage;
    } catch (const error& fault) {
        if (fault.code() == reply_code::access_refused)
            refusals_.add(call.address, fault, clock::now());
        call.refusal.emplace(fault);
    }
    co_return call;
}

void status_reader::add_answers(queue_status& status, roll_call call) {
    status.workers = std::move(call.answers);
    std::ranges::sort(status.workers, {}, [](const worker_report& each) {
        return std::tie(each.host, each.pid, each.id);
    });
    if (call.is_unroutable)
        call.listener_count = 0;
    status.silent_workers =
        call.listener_count - std::min(call.listener_count, status.workers.size());
    status.roll_call_queue = call.address;
    status.coverage = call.coverage;
    status.roll_call_refusal = call.refusal;
    if (call.coverage == roll_call_coverage::unknown) {
        status.silent_workers.reset();
        status.add_note(describe_gap(status.queue, call.coverage));
    }
    const bool is_forbidden = call.refusal && call.refusal->code() == reply_code::access_refused;
    if (!call.refusal)
        return;
    status.silent_workers.reset();
    status.add_note("cannot ask the workers: " + advise_on(*call.refusal, status.queue).problem);
    if (is_forbidden && call.listener_count > 0) // prepare_roll_call() caches other refusals
        refusals_.add(call.address, *call.refusal, clock::now());
}

advice status_reader::advise_on(const error& fault, const std::string& queue) const {
    return advise(fault, make_advice_context({}, control_.broker(), queue));
}

} // namespace taskwire::tools::stats
