// The texts of the client's enumerations and of an outcome, for `to_string` and `operator<<`.
#include <ostream>

#include <taskwire/consumer_options.hpp>
#include <taskwire/log.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/queue_type.hpp>
#include <taskwire/run_options.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire {

std::string detail::printed_outcome::text() const {
    std::string line = to_string(outcome_->status());
    return outcome_->text().empty() ? line : line.append(": ").append(outcome_->text());
}

std::string to_string(detail::printed_outcome printed) {
    return printed.text();
}

std::ostream& operator<<(std::ostream& stream, detail::printed_outcome printed) {
    return stream << to_string(printed);
}

std::string_view name_of(detail::name_tag /*tag*/, log_level value) {
    return to_string(value);
}

std::string_view name_of(detail::name_tag /*tag*/, on_cancel value) {
    return detail::name_at(value, {"end", "consume_again", "declare_again"});
}

std::string_view name_of(detail::name_tag /*tag*/, on_overflow value) {
    return detail::name_at(value, {"close_channel", "stop_reading"});
}

std::string_view name_of(detail::name_tag /*tag*/, on_close value) {
    return detail::name_at(value, {"automatic", "keep_attempts", "keep_order", "plain"});
}

std::string_view name_of(detail::name_tag /*tag*/, queue_type value) {
    return detail::name_at(value, {"quorum", "classic"});
}

std::string_view name_of(detail::name_tag /*tag*/, on_throw value) {
    return detail::name_at(value, {"requeue", "reject", "requeue_uncounted"});
}

std::string_view name_of(detail::name_tag /*tag*/, on_drain value) {
    return detail::name_at(value, {"finish_received", "finish_started"});
}

std::string_view name_of(detail::name_tag /*tag*/, settle_result value) {
    return detail::name_at(value, {"sent", "unknown", "stale"});
}

} // namespace taskwire
