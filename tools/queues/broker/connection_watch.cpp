#include <queues/broker/connection_watch.hpp>

#include <common/units/duration.hpp>
#include <queues/broker/queues.hpp>

#include <taskwire/printable.hpp>

#include <asio/post.hpp>

#include <format>
#include <optional>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::chrono::seconds queue_pause{1};

/// Describes the cause of an outage in one clause, which does not repeat "connection lost".
std::string explain_outage(const close_reason& why, const advice_context& context) {
    if (why.code == asio::error::eof || why.code == errc::connection_lost)
        return (why.endpoint.empty() ? context.hosts : why.endpoint) + " has disconnected";
    return advise(why, context).problem;
}

} // namespace

connection_watch::connection_watch(const strand& executor, reporter& say, advice_context context,
                                   reconnect_choice reconnect)
    : strand_(executor),
      say_(say),
      context_(std::move(context)),
      wait_max_(reconnect.at_most),
      changed_(executor) {}

void connection_watch::on_event(const any_client_event& event) {
    std::visit([this](const auto& each) { on(each); }, event);
}

void connection_watch::on_opened() {
    is_connected_ = true;
    is_told_ = false;
}

void connection_watch::on_ended() {
    is_connected_ = false;
    has_ended_ = true;
    changed_.now();
}

void connection_watch::on(const client_event::lost& event) {
    ++loss_count_;
    silent_queues_.clear();
    advice_context lost_host = context_; // name only the lost host; the others were not tried yet
    lost_host.hosts = event.why.endpoint;
    refusal_ = explain_outage(event.why, lost_host);
    is_connected_ = false;
    // An unavailable queue can itself cause the disconnect. It was already reported, so do not warn
    // a second time.
    is_told_ = is_told_ || is_quiet_ || has_unavailable_queue();
    if (!std::exchange(is_told_, true))
        say_.warning(std::format("connection lost: {}; trying again{}", refusal_, for_how_long()));
}

void connection_watch::on(const client_event::waiting& event) {
    const std::string problem = explain_outage(event.why, context_);
    const bool is_new_refusal =
        proto::is_fatal(event.why.code) && std::exchange(refusal_, problem) != problem;
    const bool is_first_attempt = !is_told_ && loss_count_ == 0;
    if (!std::exchange(is_told_, true) || (is_new_refusal && !is_quiet_))
        say_.warning(std::format("{}; trying again{}", problem, for_how_long()));
    else
        say_.detail(std::format("{}; next attempt in {}", problem, format_duration(event.pause)));
    if (const std::string remedy = advise(event.why, context_).remedy;
        is_first_attempt && !remedy.empty())
        say_.info(remedy);
}

void connection_watch::on(const client_event::recovered& event) {
    is_connected_ = true;
    is_told_ = false;
    changed_.now();
    const std::string news = std::format("reconnected after {}", format_duration(event.outage));
    if (is_quiet_ || has_unavailable_queue())
        say_.detail(news);
    else
        say_.info(news);
    say_.detail(std::format("connected to {}", event.endpoint));
    for (const auto* refused : {&event.failures, &event.refused_for_now})
        for (const auto& each : *refused)
            say_.detail(std::format("{}: {}", each.what, describe(each.why)));
    for (const auto& each : event.refused_for_now)
        report_if_silent(each);
    is_binding_given_up_ = false;
    binding_problem_ = explain_bindings(event.refused_for_now);
    if (!binding_problem_.empty())
        say_.warning(std::format("{}; trying again for {}", binding_problem_,
                                 spell_duration(proto::recovery_options{}.retry_refused_for)));
    if (const std::string problem = explain_bindings(event.failures); !problem.empty())
        give_up_binding(problem);
}

void connection_watch::on(const client_event::completed& event) {
    if (event.failures.empty() && event.consumers > 0)
        for (const std::string& queue : silent_queues_)
            say_.info(std::format("queue '{}' is back", queue));
    silent_queues_.clear();
    for (const auto& each : event.failures)
        say_.detail(std::format("{}: {}", each.what, describe(each.why)));
    if (const std::string problem = explain_bindings(event.failures); !problem.empty())
        give_up_binding(problem);
    if (!is_binding_given_up_ && !std::exchange(binding_problem_, {}).empty())
        say_.info("--bind is restored");
}

void connection_watch::report_if_silent(const client_event::recovered::failure& refusal) {
    constexpr std::string_view prefix = "basic.consume ";
    if (!refusal.what.starts_with(prefix) || refusal.why.code != errc::request_timed_out)
        return;
    const std::string queue = refusal.what.substr(prefix.size());
    if (silent_queues_.insert(queue).second)
        say_.warning(std::format("queue '{}' does not answer; its node may be down", queue));
}

/// Explains the first refusal of a binding; "" if there is none. A queue that is unavailable keeps
/// its bindings, and is reported elsewhere.
std::string connection_watch::explain_bindings(
    std::span<const client_event::recovered::failure> refusals) const {
    for (const auto& each : refusals)
        if (each.what.starts_with("queue.bind") && !is_away(to_error(each.why)))
            return "cannot restore --bind: " + printable(advise(each.why, context_).problem);
    return {};
}

void connection_watch::give_up_binding(const std::string& problem) {
    is_binding_given_up_ = true;
    binding_problem_ = problem;
    say_.error(problem, std::format("fix that, then restart {}; until then the queue may miss "
                                    "messages from the exchange",
                                    context_.tool));
}

std::string connection_watch::for_how_long() const {
    return wait_max_ ? " for " + spell_duration(*wait_max_) : "";
}

bool connection_watch::may_await_queue(const error& refusal, const std::string& queue) {
    const auto now = std::chrono::steady_clock::now();
    const auto [since, is_new] = away_since_.emplace(queue, now);
    if (is_new) {
        advice_context about = context_;
        about.queue = queue.empty() ? context_.queue : queue;
        if (wait_max_ != std::chrono::milliseconds::zero())
            say_.warning(
                std::format("{}; trying again{}", advise(refusal, about).problem, for_how_long()));
    }
    return !wait_max_ || now - since->second < *wait_max_;
}

void connection_watch::on_queue_back(const std::string& queue) {
    if (away_since_.erase(queue) > 0)
        say_.info(std::format("queue '{}' is back", queue.empty() ? context_.queue : queue));
}

asio::awaitable<void>
connection_watch::repeat_until_done(std::function<asio::awaitable<void>()> prepare,
                                    std::string_view queue) {
    co_await await_answer(std::move(prepare), queue);
    on_queue_back(std::string(queue));
}

asio::awaitable<void> connection_watch::await_answer(std::function<asio::awaitable<void>()> ask,
                                                     std::string_view queue) {
    while (true) {
        // NOLINTNEXTLINE(clang-analyzer-deadcode.DeadStores): it is read behind the catch
        const std::uint64_t losses_before = loss_count_;
        std::optional<error> fault;
        try {
            co_await ask();
            co_return;
        } catch (const error& thrown) {
            fault.emplace(thrown);
        }
        // The client may learn of the loss a moment after `ask` does.
        co_await asio::post(strand_, asio::use_awaitable);
        if (loss_count_ == losses_before) {
            // If the broker closes the connection, the client reports the loss only once the socket
            // has closed.
            const bool is_closing = !has_ended_ && (fault->code() == errc::connection_lost ||
                                                    fault->code() == reply_code::connection_forced);
            if (!is_closing && (!is_away(*fault) || !may_await_queue(*fault, std::string(queue))))
                throw *fault;
            co_await changed_.wait_for(queue_pause);
            continue;
        }
        if (!co_await reconnected())
            throw *fault;
    }
}

asio::awaitable<bool> connection_watch::reconnected() {
    while (!is_connected_ && !has_ended_)
        co_await changed_.wait();
    co_return is_connected_;
}

} // namespace taskwire::tools
