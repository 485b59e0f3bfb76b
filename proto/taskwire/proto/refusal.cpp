#include <taskwire/proto/refusal.hpp>

#include <algorithm>
#include <array>

namespace taskwire::proto {
namespace {

/// Sources: RabbitMQ 3.10.8, 4.0.5 and 4.3.5; all three where no version is named.
constexpr std::array known_away_answers{
    // rabbit_amqqueue.erl, priv_absent/4. In its order: `nodedown`, `stopped` (4.0 and later say so
    // when the node was stopped in order), `crashed`, `timeout`, `alive`.
    away_answer{reply_code::not_found, "is down or inaccessible"},
    away_answer{reply_code::not_found, "process is stopped by supervisor"},
    away_answer{reply_code::not_found, "has crashed and failed to restart"},
    away_answer{reply_code::not_found, "due to timeout"},
    away_answer{reply_code::not_found, "may be stopping or being demoted"},
    // A quorum queue that loses its leader meanwhile. rabbit_channel.erl, basic.consume, 3.10.8 and
    // 4.0.5; rabbit_quorum_queue.erl, consume_error/2, 4.3.5.
    away_answer{reply_code::internal_error, "timeout occurred during consume operation"},
    away_answer{reply_code::internal_error, "timed out consuming from quorum"},
    away_answer{reply_code::internal_error, "failed consuming from quorum"},
    // A classic queue whose process ends meanwhile. rabbit_classic_queue.erl, consume/3, 4.3.5.
    away_answer{reply_code::internal_error, "failed consuming from classic"},
    // rabbit_channel.erl, basic.get: the same.
    away_answer{reply_code::internal_error, "Cannot get a message from queue"},
    // The metadata store has no majority. rabbit_channel.erl, binding_action/4;
    // rabbit_amqqueue_process.erl, init_it2/3; rabbit_quorum_queue.erl, start_cluster/1; 4.0.5 and
    // 4.3.5.
    away_answer{reply_code::internal_error, "binding due to timeout"},
    away_answer{reply_code::internal_error, "metadata store operation timed out"},
    // The same for an exchange. rabbit_channel.erl, exchange.declare; 4.3.
    away_answer{reply_code::internal_error, "because the operation timed out"},
    // The same for a deletion. rabbit_amqqueue.erl, delete_with/6; rabbit_channel.erl,
    // exchange.delete; 4.3.5.
    away_answer{reply_code::internal_error, "from the metadata store timed out"},
    away_answer{reply_code::internal_error, "failed to delete exchange"},
    // A node that should host a new queue does not answer. rabbit_quorum_queue.erl,
    // declare_queue_error/4; rabbit_classic_queue.erl, declare/2; 4.3.5. The refusal of a queue
    // type, which lasts, starts like the second, but has the type behind the two quotes.
    away_answer{reply_code::internal_error, "Cannot declare quorum queue"},
    away_answer{reply_code::internal_error, "'' on node '"},
    // A stream. rabbit_channel.erl, basic.consume, 3.10.8 and 4.0.5; rabbit_stream_queue.erl,
    // consume/3, 4.3.5.
    away_answer{reply_code::resource_error, "does not have a running local replica"},
    away_answer{reply_code::precondition_failed, "does not have a running replica"},
};

/// The code alone does not tell whether a refusal lasts. Source: RabbitMQ 3.10 to 4.3,
/// rabbit_reader.erl, rabbit_channel.erl.
bool says(const close_reason& why, std::string_view words) {
    return why.by_peer && why.text.find(words) != std::string::npos;
}

} // namespace

bool is_fatal(std::error_code why) {
    constexpr std::array ours{
        errc::login_refused,   errc::no_common_mechanism, errc::credentials_contain_nul,
        errc::string_too_long, errc::name_refused,        errc::header_exceeds_frame_max,
    };
    constexpr std::array theirs{reply_code::access_refused, reply_code::not_allowed};
    const auto is_why = [&](auto code) { return why == code; };
    return std::any_of(ours.begin(), ours.end(), is_why) ||
           std::any_of(theirs.begin(), theirs.end(), is_why);
}

bool may_pass_at_login(const close_reason& why, bool has_logged_in) {
    if (why.code == reply_code::not_allowed)
        return has_logged_in || says(why, "connection limit");
    return has_logged_in &&
           (why.code == errc::login_refused || why.code == reply_code::access_refused);
}

std::span<const away_answer> away_answers() {
    return known_away_answers;
}

/// A text that is too long is cut, and ends in dots; the words may stand behind a long name. Of a
/// queue that is gone it says "no queue" before the name.
bool is_away_answer(const close_reason& why) {
    if (why.by_peer && why.code == reply_code::not_found && why.text.ends_with("..."))
        return !says(why, " - no ");
    return std::any_of(
        known_away_answers.begin(), known_away_answers.end(),
        [&](const away_answer& each) { return why.code == each.code && says(why, each.words); });
}

bool may_pass_when_restoring(const close_reason& why) {
    if (why.code == reply_code::access_refused)
        return says(why, "in exclusive use");
    return why.code == reply_code::resource_locked || why.code == errc::request_timed_out ||
           is_away_answer(why);
}

bool is_invalid_message(std::error_code why) {
    constexpr std::array faults{
        errc::string_too_long,   errc::name_refused,       errc::header_exceeds_frame_max,
        errc::number_not_finite, errc::invalid_expiration, errc::malformed_table,
        errc::table_too_deep,    errc::unknown_field_kind,
    };
    return std::ranges::any_of(faults, [&](errc each) { return why == each; });
}

bool has_unread_acknowledgements(const close_reason& why) {
    return why.code == errc::close_timed_out && why.method == spec::basic::ack::id;
}

/// Long names can push the backend's own words out of the text.
bool is_token_expired(const close_reason& why) {
    return why.code == reply_code::access_refused &&
           (says(why, "token has expired") || (says(why, "backend") && why.text.ends_with("...")));
}

bool is_blamed_on_us(const close_reason& why) {
    return why.by_peer && why.method != method_id{};
}

} // namespace taskwire::proto
