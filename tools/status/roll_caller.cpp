#include <status/roll_caller.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace taskwire::tools::status {

namespace {

constexpr int round_count_max = 5;
constexpr std::chrono::milliseconds roll_call_close_time{200}; // a blocked connection cannot close

bool is_complete(const roll_call& call) {
    return call.refusal || call.is_unroutable || call.answers.size() >= call.listener_count;
}

} // namespace

roll_caller::roll_caller(const strand& executor, connect_options to, carrier& by)
    : strand_(executor), by_(by), to_(std::move(to)), answered_(executor) {
    to_.protocol.connection_name += " (roll call)";
    to_.protocol.close_timeout = roll_call_close_time;
    to_.on_blocked = [state = is_blocked_](bool is_blocked, std::string_view) {
        *state = is_blocked;
    };
}

/// The broker deals the questions to the listeners in turn, so each gets one. If another asker's
/// questions come in between, some get two and some none; then it asks again.
asio::awaitable<void> roll_caller::ask(std::span<roll_call> calls,
                                       std::chrono::milliseconds time_max) {
    if (std::ranges::all_of(calls, is_complete))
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
    co_await review_sharing(calls);
}

asio::awaitable<void> roll_caller::review_sharing(std::span<roll_call> calls) {
    const bool has_silent_workers = std::ranges::any_of(
        calls, [](const roll_call& each) { return !each.is_probe && !is_complete(each); });
    if (shares_ && by_.is_blocked()) {
        shares_ = false;
        has_blocked_carrier_ = true;
        rpc_ = {};
        co_await by_.rest();
    } else if (connection_ && has_silent_workers && !*is_blocked_) {
        shares_ = true;
        rpc_ = {};
        const connection own = std::exchange(connection_, {});
        std::error_code lost;
        co_await own.close(asio::redirect_error(asio::use_awaitable, lost));
    }
}

asio::awaitable<void> roll_caller::open() {
    if (rpc_ && !rpc_.reason())
        co_return;
    rpc_ = {};
    connection_ = {};
    *is_blocked_ = false;
    try {
        if (!shares_)
            connection_ = co_await connection::connect(strand_, to_);
    } catch (const error& fault) {
        if (fault.code() != reply_code::not_allowed)
            throw;
        shares_ = true;
    }
    connection on = connection_;
    if (borrowed_) {
        rpc_ = co_await rpc_client::open(borrowed_);
    } else {
        if (shares_)
            on = co_await by_.share_connection();
        rpc_ = co_await rpc_client::open(on);
    }
    if (is_closed_) { // meanwhile
        close();
        throw error(failure{make_error_code(errc::cancelled)});
    }
}

void roll_caller::send_questions(roll_call& call, std::chrono::milliseconds time_max) {
    const auto on_answer = [this, &call](std::error_code fault, const delivery& answer) {
        --open_count_;
        answered_.now();
        call.is_unroutable = call.is_unroutable || fault == reply_code::no_route;
        const bool is_missed = fault == errc::call_timed_out || fault == reply_code::no_route;
        if (fault && !is_missed) {
            const std::optional<close_reason> why = rpc_ ? rpc_.reason() : std::nullopt;
            call.refusal.emplace(
                failure{fault, why ? std::make_shared<close_reason>(*why) : nullptr});
        }
        auto report = fault ? std::nullopt : parse_report(answer.body());
        if (report && std::ranges::count(call.answers, report->id, &worker_report::id) == 0)
            call.answers.push_back(*std::move(report));
    };
    const std::string question = make_question(call.is_paused);
    for (std::size_t each = 0; rpc_ && each < call.listener_count; ++each) {
        ++open_count_;
        rpc_.call_within(time_max, {.routing_key = call.address}, {}, std::string_view(question),
                         on_answer);
    }
}

void roll_caller::share(client borrowed) {
    borrowed_ = std::move(borrowed);
    has_blocked_carrier_ = false;
    shares_ = true;
    rpc_ = {};
    connection_ = {};
}

void roll_caller::close() {
    is_closed_ = true;
    rpc_ = {};
    if (const connection open = std::exchange(connection_, {}))
        open.close(asio::detached);
}

} // namespace taskwire::tools::status
