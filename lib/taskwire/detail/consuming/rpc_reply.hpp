#pragma once

#include <cstddef>
#include <string_view>

#include <taskwire/failure.hpp>
#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

/// What the asynchronous and the blocking RPC server have in common.
namespace taskwire::detail {

class channel_core;

/// No broker is expected to refuse a reply of this size. Units: bytes.
inline constexpr std::size_t safe_reply_size = std::size_t{64} * 1024;

/// The properties that a handler has set. They refer to `answer`.
spec::basic::properties properties_of(const response& answer);

/// Publishes a reply without a confirm. A closed channel is not reported as a failure, because the
/// broker redelivers the request.
failure publish_reply(channel_core& channel, const delivery& request, response answer);

/// The reply that makes a call fail with errc::call_failed and this text.
response error_response(std::string_view text);

/// True for a redelivered request with a direct reply-to. Such a request is settled before its
/// reply is sent, because the previous reply may have closed the connection: RabbitMQ 3.10 closes
/// it for an address that it cannot decode. A direct reply is at-most-once anyway.
/// *Source*: RabbitMQ 3.10, rabbit_direct_reply_to.erl, decode_reply_to_v2.
bool is_repeated_direct_request(const delivery& request);

} // namespace taskwire::detail
