#include <commands/cancel/cancel_call.hpp>

#include <common/cli/usage_error.hpp>
#include <queues/broker/queues.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::admin {

namespace {

constexpr std::size_t part_size_max = std::size_t{64} << 10U;
constexpr std::chrono::seconds renewal_interval{1};
constexpr std::chrono::seconds renewal_margin{8};
constexpr std::chrono::milliseconds settle_pause{20};
/// How long announce() waits for the workers. This exceeds the default of a worker's --kill-after,
/// so that a cancelled command has time to end.
constexpr std::chrono::seconds settle_time_max{30};

std::size_t size_in_request(const nlohmann::ordered_json& value) {
    try {
        if (const std::size_t size = value.dump().size() + 1; size <= part_size_max)
            return size;
    } catch (const nlohmann::ordered_json::type_error&) {
        throw usage_error("the selection must be valid UTF-8");
    }
    throw usage_error("the selection has an id or filters of more than 64 KiB");
}

/// Splits a selection into parts that fit a request. Each part has all filters and some of the ids.
std::vector<task_selection> split_selection(task_selection selection) {
    task_selection::name_set ids;
    if (selection.ids)
        ids.swap(*selection.ids);
    std::vector<task_selection> parts(1, selection);
    const std::size_t filter_size = size_in_request(to_json(selection));
    std::size_t size = filter_size;
    for (const std::string& id : ids) {
        if (size > part_size_max) {
            parts.push_back(selection);
            size = filter_size;
        }
        size += size_in_request(id);
        if (auto& part_ids = parts.back().ids)
            part_ids->insert(id);
    }
    return parts;
}

} // namespace

cancel_call::cancel_call(session& session, stats::roll_call_locator& locator, std::string queue,
                         const task_selection& selection, std::chrono::milliseconds answer_time,
                         task_handler on_found)
    : session_(session),
      locator_(locator),
      queue_(std::move(queue)),
      answer_time_(answer_time),
      on_found_(std::move(on_found)),
      parts_(split_selection(selection)),
      request_{.id = uuid_source().next(),
               .lifetime = renewal_margin + 2 * answer_time,
               .part_count = parts_.size()},
      caller_(session.pool()),
      closed_(session.executor()) {}

asio::awaitable<void> cancel_call::announce(cancel_mode mode) {
    const async_mutex::guard lock = co_await roll_call_mutex_.lock();
    request_.mode = mode;
    const auto deadline = std::chrono::steady_clock::now() + settle_time_max;
    const auto is_done = [this](const auto& each) { return is_settled(each.second.progress); };
    wake_up pause(session_.executor());
    co_await ask();
    while (!std::ranges::all_of(workers_, is_done) && !is_hurried_ &&
           std::chrono::steady_clock::now() < deadline) {
        co_await pause.wait_for(settle_pause);
        co_await ask();
    }
}

asio::awaitable<void> cancel_call::await_deliveries() {
    constexpr std::chrono::milliseconds quiet_time{250};
    constexpr std::chrono::seconds time_max{5};
    const async_mutex::guard lock = co_await roll_call_mutex_.lock();
    const auto deadline = std::chrono::steady_clock::now() + time_max;
    const auto is_quiet = [](const auto& each) {
        return each.second.progress.found.empty() && each.second.progress.ending == 0;
    };
    wake_up pause(session_.executor());
    while (!workers_.empty() && !is_hurried_ && std::chrono::steady_clock::now() < deadline) {
        co_await pause.wait_for(quiet_time);
        co_await ask();
        if (std::ranges::all_of(workers_, is_quiet))
            break;
    }
}

asio::awaitable<void> cancel_call::keep_alive() {
    while (!is_closed_) {
        co_await closed_.wait_for(next_part() < parts_.size() ? settle_pause : renewal_interval);
        const async_mutex::guard lock = co_await roll_call_mutex_.lock();
        try {
            if (!is_closed_ && request_.mode == cancel_mode::cancel)
                co_await ask();
        } catch (const error& fault) { // a lasting error also makes announce() fail
            session_.log().detail(fault.what());
        }
    }
}

void cancel_call::close() {
    is_closed_ = true;
    closed_.now();
    caller_.close();
}

/// Makes one roll call and records the answers. A part of the selection is sent only after a worker
/// has answered that it lacks that part. The first request therefore holds no selection, and
/// cancels nothing if a broker alarm delivers it late.
asio::awaitable<void> cancel_call::ask() {
    request_.part_number = next_part();
    request_.part.reset();
    if (request_.part_number < parts_.size())
        request_.part = parts_[request_.part_number];
    stats::roll_call call{.address = roll_call_queue_of(queue_),
                          .question = make_cancel_question(request_)};
    try {
        co_await find_listeners(call);
        co_await caller_.ask(std::span(&call, 1), answer_time_);
        if (call.answers.size() < call.listener_count) // a worker may have left meanwhile
            co_await find_listeners(call);
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
        call.refusal.emplace(fault);
    }
    for (auto& [id, worker] : workers_)
        worker.has_answered = false;
    for (const worker_report& each : call.answers)
        add_answer(each);
    problem_.clear();
    if (call.refusal)
        problem_ = "cannot ask the workers: " +
                   advise(*call.refusal, session_.context(call.address)).problem;
    else if (call.answers.size() < call.listener_count)
        problem_ = stats::count_of(call.listener_count - call.answers.size(), "worker") +
                   " did not answer in time (see --within)";
    else if (call.coverage == stats::roll_call_coverage::unknown)
        problem_ = stats::describe_gap(queue_, call.coverage);
    std::erase_if(workers_, [this](const auto& each) {
        const participant& worker = each.second;
        const bool has_left = !worker.has_answered && problem_.empty();
        if (has_left && worker.progress.ending + worker.progress.leaving > 0)
            has_lost_worker_ = true;
        return has_left;
    });
}

asio::awaitable<void> cancel_call::find_listeners(stats::roll_call& call) {
    const stats::roll_call_site site = co_await locator_.locate(queue_);
    call.address = site.address;
    call.listener_count = site.listener_count.value_or(0);
    call.coverage = site.coverage;
}

void cancel_call::add_answer(const worker_report& answer) {
    const std::string name = std::format("{}:{}", answer.host, answer.pid);
    if (!answer.cancel || !answer.cancel->refusal.empty()) {
        refusals_[name] =
            answer.cancel ? answer.cancel->refusal : "it did not understand the request";
        workers_.erase(answer.id);
        return;
    }
    workers_[answer.id] = {name, *answer.cancel};
    for (const found_task& each : answer.cancel->found) {
        ++request_.received[answer.id];
        on_found_(each, name);
    }
}

std::uint64_t cancel_call::next_part() const {
    std::uint64_t result = parts_.size();
    for (const auto& [id, worker] : workers_)
        if (worker.has_answered && request_.mode != cancel_mode::end)
            result = std::min(result, worker.progress.part_count);
    return result;
}

bool cancel_call::is_settled(const cancel_progress& progress) const {
    if (request_.mode == cancel_mode::end)
        return progress.ending == 0 && progress.found.size() < cancel_progress::found_count_max;
    return progress.part_count == parts_.size() && progress.leaving == 0;
}

bool cancel_call::report() const {
    reporter& log = session_.log();
    for (const auto& [name, reason] : refusals_)
        log.important_warning(std::format(
            "worker {} did not take part ({}), so it may still run selected tasks", name, reason));
    if (!problem_.empty())
        log.important_warning(problem_ + "; selected tasks may still run");
    bool are_finished = true;
    for (const auto& [id, worker] : workers_) {
        if (worker.progress.ending == 0 || is_hurried_)
            continue;
        are_finished = false;
        log.error(
            std::format("worker {} is still ending {}", worker.name,
                        stats::count_of(worker.progress.ending, "cancelled task")),
            "a command may be slow to exit, or the failed queue may be full; see the worker's log");
    }
    return are_finished;
}

} // namespace taskwire::tools::admin
