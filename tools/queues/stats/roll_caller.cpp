#include <queues/stats/roll_caller.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace taskwire::tools::stats {

namespace {

constexpr int round_count_max = 5;
/// Roll calls pause this long after an alarm. The broker keeps a blocked connection even after the
/// client has closed it, so a short-lived command must avoid leaving a second blocked connection
/// behind.
constexpr std::chrono::seconds alarm_pause{10};

bool is_complete(const roll_call& call) {
    return call.refusal || call.is_unroutable || call.answers.size() >= call.listener_count;
}

} // namespace

/// The broker delivers the questions to the listeners round-robin, so each listener gets one. If
/// another client's questions come in between, some listeners get two and some none. The roll call
/// is then repeated.
asio::awaitable<void> roll_caller::ask(std::span<roll_call> calls,
                                       std::chrono::milliseconds time_max) {
    if (std::ranges::all_of(calls, is_complete) || std::chrono::steady_clock::now() < silent_until_)
        co_return;
    try {
        co_await open();
    } catch (const error& fault) {
        for (roll_call& each : calls)
            each.refusal.emplace(fault);
    }
    const auto end = std::chrono::steady_clock::now() + time_max;
    for (int round = 0; round < round_count_max && time_max.count() > 0; ++round) {
        for (roll_call& each : calls)
            if (!is_complete(each))
                send_questions(each, time_max);
        while (open_count_ > 0)
            co_await answered_.wait();
        time_max =
            std::chrono::floor<std::chrono::milliseconds>(end - std::chrono::steady_clock::now());
    }
    was_blocked_ = pool_.is_blocked(use_);
    if (pool_.is_blocked(purpose::control)) {
        use_ = purpose::roll_call;
        silent_until_ = std::chrono::steady_clock::now() + alarm_pause;
        rpc_ = {};
        co_await pool_.disconnect(purpose::control);
    }
}

asio::awaitable<void> roll_caller::open() {
    if (rpc_ && !rpc_.reason())
        co_return;
    rpc_ = {};
    const connection_ptr connection = co_await pool_.connection_for(use_);
    if (connection->plain)
        rpc_ = co_await rpc_client::open(connection->plain);
    else
        rpc_ = co_await rpc_client::open(connection->recovering);
}

void roll_caller::send_questions(roll_call& call, std::chrono::milliseconds time_max) {
    const auto on_answer = [this, &call](std::error_code fault, const delivery& answer) {
        --open_count_;
        answered_.now();
        call.is_unroutable = call.is_unroutable || fault == reply_code::no_route;
        const bool is_missed = fault == errc::call_timed_out || fault == reply_code::no_route;
        if (fault && !is_missed) {
            const std::optional<close_reason> reason = rpc_ ? rpc_.reason() : std::nullopt;
            call.refusal.emplace(
                failure{fault, reason ? std::make_shared<close_reason>(*reason) : nullptr});
        }
        auto report = fault ? std::nullopt : parse_report(answer.body());
        if (report && std::ranges::count(call.answers, report->id, &worker_report::id) == 0)
            call.answers.push_back(*std::move(report));
    };
    for (std::size_t each = 0; rpc_ && each < call.listener_count; ++each) {
        ++open_count_;
        rpc_.call_within(time_max, {.routing_key = call.address},
                         {.delivery_mode = delivery_mode::omitted}, std::string_view(call.question),
                         on_answer);
    }
}

asio::awaitable<void> roll_caller::disconnect() {
    rpc_ = {};
    return pool_.disconnect(purpose::roll_call);
}

void roll_caller::close() {
    rpc_ = {};
    pool_.close(purpose::roll_call);
}

} // namespace taskwire::tools::stats
