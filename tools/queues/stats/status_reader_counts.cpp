// How the status reader counts the tasks in a queue, and in its retry, lease and failed queues.
#include <queues/stats/status_reader.hpp>

#include <common/task_format/format.hpp>
#include <common/task_format/lease_markers.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::stats {

namespace {

/// True if the workers' reports suggest that the queue has a leader, so that its counts need no
/// check. Workers that poll a queue would notice if it had no leader; paused ones do not poll.
bool is_vouched_for(const queue_status& status) {
    return !status.workers.empty() &&
           std::ranges::none_of(status.workers, [](const worker_report& each) {
               return each.is_queue_unavailable || each.is_paused ||
                      (each.consumers > 0 && each.running + each.prefetched == 0);
           });
}

/// With rigor::usual, a count of zero is verified only if `is_doubtful`.
proof proof_for(rigor effort, bool is_doubtful) {
    const bool is_needed = effort == rigor::usual ? is_doubtful : effort != rigor::light;
    return is_needed ? proof::without_consumers : proof::none;
}

} // namespace

asio::awaitable<void> status_reader::count_ready_tasks(queue_status& status, rigor effort) {
    status.state = queue_state::available;
    status.problem.reset();
    status.ready = status.consumers = std::nullopt;
    refusals_.suspect(status.queue); // the work queue should exist, so check again soon
    if (!status.workers.empty() && histories_[status.queue].names < name_source::workers)
        refusals_.erase(status.queue); // the first worker has created the queue
    const proof demand =
        effort == rigor::exhaustive ? proof::always : proof_for(effort, !is_vouched_for(status));
    try {
        const queue_answer answer = co_await ask_for(status.queue, demand);
        if (const auto* counts = std::get_if<queue_counts>(&answer)) {
            status.ready = counts->ready;
            status.consumers = counts->consumers;
        } else if (const auto* none = std::get_if<no_count>(&answer)) {
            status.state = queue_state::unavailable;
            status.problem = {none->why, {}, exit_code::unavailable};
        } else {
            status.state = queue_state::missing;
            status.problem = missing_queue(status.queue);
        }
    } catch (const error& fault) {
        const bool is_refused = fault.code() == reply_code::access_refused;
        status.state = is_refused ? queue_state::forbidden : queue_state::unavailable;
        status.problem = advise_on(fault, status.queue);
    }
}

/// True if an unverified count has found no tasks and no consumers, although workers report that
/// they have consumers. Those may have ended since, or the queue's leader is busy or missing.
bool status_reader::is_count_contradicted(const queue_status& status, rigor effort) {
    return effort == rigor::usual && is_vouched_for(status) && status.ready == 0U &&
           status.consumers == 0U && status.sum(&worker_report::consumers) > 0;
}

/// Returns the retry and lease queues whose tasks count as waiting. The lease queue of a running
/// task is left out. If a worker or consumer has not answered, all lease queues are left out,
/// because any of them may belong to a task that it is running.
std::set<std::string> status_reader::timer_queues_of(const queue_status& status, bool guesses) {
    const auto delays =
        guesses ? with_round_delays(options_.retries.times) : options_.retries.times;
    std::set<std::string> result = histories_[status.queue].timer_queues;
    result.merge(listing_.timer_queues_of(status.queue));
    for (const std::string& name : retry_queues_of(status.queue, delays, facts_))
        result.insert(name);
    std::erase_if(result, [&status](const std::string& name) {
        const auto is_renewing = [&name](const worker_report& each) {
            return each.running > 0 && std::ranges::count(each.lease_queues, name) > 0;
        };
        return is_lease_of(status.queue, name) &&
               (!status.silent_workers || status.unexplained_count() > 0 ||
                std::ranges::any_of(status.workers, is_renewing));
    });
    return result;
}

asio::awaitable<void> status_reader::count_other_tasks(queue_status& status, rigor effort) {
    // While workers are active, tasks keep arriving in the retry and failed queues, and basic.get
    // could fetch one. So rigor::usual verifies zeros only if there is no worker or consumer.
    const bool is_quiet = status.consumers == 0U && status.workers.empty();
    const proof demand = proof_for(effort, is_quiet);
    history& known = histories_[status.queue];
    known.failed_queues.insert(failed_queue_for(status.queue));
    const bool guesses =
        !api_ && (options_.tries_round_delays || (effort >= rigor::proven && !known.has_guessed));
    const std::set<std::string> timers = timer_queues_of(status, guesses);
    std::set<std::string> all = known.failed_queues;
    all.insert(timers.begin(), timers.end());
    const bool checks_markers = options_.tries_round_delays || effort >= rigor::proven ||
                                seen_queues_.contains(marker_queue_of(status.queue));
    if (checks_markers)
        all.insert(marker_queue_of(status.queue));
    co_await ask_ahead(all, demand);
    status.failed = co_await count_all(known.failed_queues, demand, status, status.failed_queues);
    if (status.failed && status.held_back_failed > 0) {
        *status.failed += status.held_back_failed;
        status.failed_queues[failed_queue_for(status.queue)] += status.held_back_failed;
    }
    status.waiting = co_await count_all(timers, demand, status, status.retry_queues);
    if (checks_markers)
        co_await count_lease_markers(status, demand);
    for (const auto& each : status.retry_queues)
        known.timer_queues.insert(each.first);
    if (guesses && status.waiting) {
        // The round delays are tried again on later reads until `has_guessed` is true. It becomes
        // true after the very first guess. After that, only an exhaustive read sets it, because
        // other reads do not ask again for queues that were missing.
        known.has_guessed =
            std::exchange(known.is_first_guess, false) || effort == rigor::exhaustive;
        known.names = std::max(known.names, name_source::round_delays);
    }
    if (status.workers.empty() && (status.ready > 0U || status.waiting > 0U))
        known.has_guessed = false; // a worker can come and go between two reads
    status.names = api_ ? name_source::listing : known.names;
}

asio::awaitable<void> status_reader::count_lease_markers(queue_status& status, proof demand) {
    queue_answer answer;
    try {
        answer = co_await ask_for(marker_queue_of(status.queue), demand);
    } catch (const error& fault) {
        if (fault.code() == reply_code::access_refused) // a user who may not use leases
            co_return;
        answer = no_count{advise_on(fault, marker_queue_of(status.queue)).problem};
    }
    if (const auto* counts = std::get_if<queue_counts>(&answer)) {
        status.lease_markers = count_markers(*counts);
    } else if (const auto* none = std::get_if<no_count>(&answer)) {
        status.add_note(none->why);
        status.waiting.reset();
    }
}

asio::awaitable<count> status_reader::count_all(std::set<std::string> queues, proof demand,
                                                queue_status& status, queue_lengths& found) {
    std::uint64_t total = 0;
    for (const std::string& name : queues) {
        queue_answer answer;
        try {
            answer = co_await ask_for(name, demand);
        } catch (const error& fault) {
            answer = no_count{advise_on(fault, name).problem};
        }
        if (const auto* none = std::get_if<no_count>(&answer)) {
            status.add_note(none->why);
            co_return std::nullopt;
        }
        if (const auto* counts = std::get_if<queue_counts>(&answer)) {
            found[name] = counts->ready;
            total += counts->ready;
        }
    }
    co_return total;
}

asio::awaitable<std::set<std::string>> status_reader::drop_missing(std::set<std::string> queues) {
    co_await ask_ahead(queues, proof::none);
    std::erase_if(queues, [this](const std::string& name) {
        return is_known_as_missing(name) || is_missing_in(answers_, name);
    });
    answers_.clear();
    co_return queues;
}

asio::awaitable<void> status_reader::ask_ahead(std::set<std::string> queues, proof demand) {
    std::vector<std::string> unknown;
    for (const std::string& name : queues) {
        if (is_known_as_missing(name) || answers_.contains(name))
            continue;
        if (refusals_.find(name, clock::now()) != nullptr)
            co_return; // this queue is forbidden, so the others probably are, too
        if (!seen_queues_.contains(name))
            unknown.push_back(name);
    }
    queue_answers found = co_await survey_in_parallel(control_, unknown, demand);
    answers_.merge(found);
}

asio::awaitable<queue_answer> status_reader::ask_for(std::string queue, proof demand) {
    queue_answer answer = no_such_queue{};
    if (is_known_as_missing(queue))
        co_return answer;
    if (const error* known = refusals_.find(queue, clock::now()))
        throw *known;
    try {
        if (answers_.contains(queue))
            answer = answers_.extract(queue).mapped();
        else if (demand != proof::none)
            answer = co_await survey(control_, queue, demand);
        else {
            const auto counts = co_await read_counts(control_, queue);
            if (counts)
                answer = *counts;
        }
    } catch (const error& fault) {
        if (fault.code() == reply_code::access_refused)
            refusals_.add(queue, fault, clock::now());
        throw;
    }
    if (std::holds_alternative<no_such_queue>(answer)) {
        refusals_.add(queue, refusal_cache::not_found(), clock::now());
    } else {
        refusals_.erase(queue);
        seen_queues_.insert(queue);
    }
    co_return answer;
}

bool status_reader::is_known_as_missing(const std::string& name) const {
    // A work queue is always checked over AMQP, even if the listing lacks it.
    if (listing_.lacks_queue(name) && !histories_.contains(name))
        return true;
    const error* const known = refusals_.find(name, clock::now());
    return known != nullptr && known->code() == reply_code::not_found;
}

} // namespace taskwire::tools::stats
