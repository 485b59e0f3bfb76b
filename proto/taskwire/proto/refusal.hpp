#pragma once

#include <span>
#include <string_view>
#include <system_error>

#include <taskwire/error.hpp>
#include <taskwire/proto/event.hpp>

namespace taskwire::proto {

/// Is this error of a login or an opening expected to last? These are refused logins (403) and
/// virtual hosts (530), no common login mechanism, and values that cannot be sent.
bool is_fatal(std::error_code why);

/// May a broker refuse this login only for a while? Its authentication backend can be down, or the
/// virtual host starting. Before the first success, wrong credentials are likelier.
bool may_pass_at_login(const close_reason& why, bool has_logged_in);

/// What a broker answers for a queue that is there although nobody answers for it now: its node is
/// down or restarts, its process has ended, or it has no leader.
struct away_answer {
    reply_code code;
    std::string_view words; ///< in the reply's text
};

/// All such answers. What tells a queue that is away from one that is gone goes by them.
std::span<const away_answer> away_answers();

/// Is it one of `away_answers`?
bool is_away_answer(const close_reason& why);

/// May a broker refuse this declaration, binding or consumer only for a while? Until it notices
/// that a connection is lost, it locks that connection's exclusive queues (405) and the queues of
/// its exclusive consumers (403). A queue can be away; RabbitMQ 4 may say so after a minute only,
/// so that the request times out before.
bool may_pass_when_restoring(const close_reason& why);

/// Was a message refused before it was sent, because it cannot be sent as it is?
bool is_invalid_message(std::error_code why);

/// Was a channel closed because the token of its connection has expired? RabbitMQ 4.3 closes the
/// connection instead.
bool is_token_expired(const close_reason& why);

/// Has a close timed out while the broker may have had acknowledgements left to read?
bool has_unread_acknowledgements(const close_reason& why);

/// Did the broker end the connection because of a method that we sent? The same method would end
/// the next one, too.
bool is_blamed_on_us(const close_reason& why);

} // namespace taskwire::proto
