// The part of client_core that tells a program what has happened.
#include <taskwire/detail/recovery/client_core.hpp>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

void log_refusals(completion_queue& to, log_level level, const std::string& verdict,
                  const std::vector<client_event::recovered::failure>& refusals) {
    for (const auto& each : refusals)
        log(to, level, verdict + each.what + ": " + describe(each.why));
}

void log_event(completion_queue&, const client_event::lost&) {} // the session has logged it

void log_event(completion_queue& to, const client_event::waiting& event) {
    log(to, log_level::info, "next attempt in " + std::to_string(event.pause.count()) + " ms");
}

void log_event(completion_queue& to, const client_event::recovered& event) {
    log(to, log_level::info, "restored after " + std::to_string(event.outage.count()) + " ms");
    log_refusals(to, log_level::warning, "refused for now: ", event.refused_for_now);
    log_refusals(to, log_level::error, "not restored: ", event.failures);
}

void log_event(completion_queue& to, const client_event::completed& event) {
    for (const std::string& binding : event.rebound)
        log(to, log_level::info, "restored: " + binding);
    log_refusals(to, log_level::error, "not restored: ", event.failures);
}

/// The text that follows the first of `count` items: " (and 2 more)".
std::string mention_others(std::size_t count) {
    return count == 1 ? "" : " (and " + std::to_string(count - 1) + " more)";
}

/// What an event reports as given up, in one line; empty if nothing is.
template <class Event>
std::string summarize_failures(const Event& event, bool follows_deletion) {
    if constexpr (requires { event.failures; }) {
        if (!event.failures.empty()) {
            const auto& first = event.failures.front();
            const std::string cause = follows_deletion ? "a queue's deletion" : "a reconnect";
            return "not restored after " + cause + ": " + first.what + ": " + describe(first.why) +
                   mention_others(event.failures.size());
        }
    }
    return {};
}

} // namespace

/// For problems that no call reports: a program without callbacks would never learn of them.
void client_core::print_if_unobserved(std::string_view line) const {
    if (!line.empty() && !options_.on_event && !options_.connect.on_log)
        print_to_stderr(line);
}

void client_core::execute(const restoration_action::warn_of_interruptions& action) {
    print_if_unobserved("recovery keeps losing its connection: " + describe(action.reason));
}

void client_core::execute(const restoration_action::warn_of_outage& action) {
    has_warned_of_outage_ = true;
    print_if_unobserved("disconnected for " + std::to_string(action.length.count()) +
                        " s, and still trying: " + describe(action.reason));
}

void client_core::execute(const restoration_action::warn_of_unguarded& action) {
    const auto text = "without write permission on the auto-delete exchange '" + action.exchange +
                      "', RabbitMQ can corrupt it during a reconnect; grant that permission, or "
                      "use an exchange that is not auto-delete";
    log(*queue_, action.has_failed ? log_level::error : log_level::warning, text);
    if (action.has_failed && !std::exchange(has_printed_unguarded_, true))
        print_if_unobserved(text);
}

void client_core::warn_of_deletion(const std::string& queue) const {
    const auto text =
        "queue '" + queue + "' was deleted, so messages may be missing; declaring it again";
    log(*queue_, log_level::warning, text);
    if (!options_.connect.on_log) // even with `on_event`, because no event reports a deletion
        print_to_stderr(text);
}

/// The event goes through the completion queue, so that it follows any deliveries of the lost
/// connection that are still queued there.
void client_core::execute(restoration_action::report& action) {
    any_client_event& event = action.event;
    if (auto* recovered = std::get_if<client_event::recovered>(&event)) {
        recovered->endpoint = to_string(options_.connect.endpoints[restoration_.endpoint()]);
        ++queue_->records().counted.reconnects;
        if (std::exchange(has_warned_of_outage_, false))
            print_if_unobserved(
                "connected again after " +
                std::to_string(
                    std::chrono::round<std::chrono::seconds>(recovered->outage).count()) +
                " s");
    }
    std::visit(
        [this](const auto& each) {
            log_event(*queue_, each);
            print_if_unobserved(summarize_failures(each, restoration_.has_healed()));
        },
        event);
    if (const auto* waiting = std::get_if<client_event::waiting>(&event);
        waiting != nullptr && !std::exchange(has_first_result_, true))
        print_if_unobserved("not connected yet, and still trying: " + describe(waiting->why));
    if (const auto* completed = std::get_if<client_event::completed>(&event);
        completed != nullptr && !completed->rebound.empty())
        print_if_unobserved("restored: " + completed->rebound.front() +
                            mention_others(completed->rebound.size()));
    if (options_.on_event)
        queue_->push([self = shared_from_this(), event = std::move(event)] {
            self->options_.on_event(event);
        });
}

counters client_core::read_counters() const {
    return session_ ? session_->read_counters() : counters{};
}

void client_core::queue_name(std::string_view declared,
                             callback<const failure&, std::string> done) const {
    if (!is_connected() || !restoration_.recovery().is_established())
        return done(not_connected(), {});
    done({}, restoration_.topology().present_name(declared));
}

} // namespace taskwire::detail
