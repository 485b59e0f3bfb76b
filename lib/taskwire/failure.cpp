#include <taskwire/failure.hpp>
#include <taskwire/proto/refusal.hpp>

namespace taskwire {
namespace {

/// What a program can do about the broker's refusal, or "".
/// *Source*: RabbitMQ, rabbit_misc.erl, equivalence_fail/4.
const char* remedy_for(const close_reason& refusal) {
    const bool is_transient =
        refusal.code == reply_code::precondition_failed &&
        refusal.text.find("inequivalent arg 'durable'") != std::string::npos &&
        !refusal.text.ends_with("current is 'true'");
    return is_transient ? "; to use it as it is, declare it with .durable = false" : "";
}

} // namespace

std::string describe(const close_reason& reason) {
    if (!reason.code)
        return "closed";
    if (reason.text.empty())
        return reason.code.message();
    // The broker's text begins with its code's name already.
    if (reason.by_peer && reason.code.category() == reply_category())
        return reason.text + remedy_for(reason);
    const auto message = reason.code.message();
    return message == reason.text ? message : message + ": " + reason.text;
}

std::string describe(const failure& what) {
    if (what.reason && what.reason->code)
        return describe(*what.reason);
    return what.code.message();
}

error::error(const failure& what)
    : std::system_error(what.code),
      reason_(what.reason),
      text_(std::make_shared<const std::string>(describe(what))) {}

std::exception_ptr detail::to_exception(const failure& what) {
    return what ? std::make_exception_ptr(error{what}) : nullptr;
}

failure detail::failure_with(std::error_code code, std::string text) {
    return {code,
            std::make_shared<const close_reason>(close_reason{code, std::move(text), false, {}})};
}

failure detail::close_outcome(const std::shared_ptr<const close_reason>& reason) {
    if (reason && proto::has_unread_acknowledgements(*reason))
        return {reason->code, reason};
    return {};
}

std::string detail::what_of(const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const std::exception& why) {
        return why.what();
    } catch (...) {
        return "an exception that is not a std::exception";
    }
}

bool detail::is_outage(const failure& answer) {
    if (!answer || answer.code == errc::name_refused || answer.code == errc::channels_exhausted)
        return false;
    const close_reason why = reason_of(answer);
    const bool is_refusal = answer.is_cause || why.code == reply_code::access_refused ||
                            why.code == reply_code::not_found ||
                            why.code == reply_code::resource_locked ||
                            why.code == reply_code::precondition_failed;
    return !is_refusal || proto::is_away_answer(why);
}

} // namespace taskwire
