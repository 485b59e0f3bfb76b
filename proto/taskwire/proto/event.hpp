#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <variant>

#include <taskwire/enum_name.hpp>
#include <taskwire/error.hpp>
#include <taskwire/proto/buffers.hpp>
#include <taskwire/spec.gen.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// Identifies a request until its one reply or failure. Unique within a connection.
using request_id = std::uint64_t;

/// A channel's number and epoch.
///
/// Numbers are used again, epochs never, not even by a later connection of the same client: an
/// acknowledgement that carries an old epoch cannot reach a new channel.
struct channel_id {
    std::uint16_t number = 0;
    std::uint64_t epoch = 0;
    friend constexpr bool operator==(channel_id, channel_id) = default;
};

/// What a `close_reason` has closed.
enum class close_scope : std::uint8_t {
    none,       ///< only an operation has failed, or a consumer was cancelled
    channel,    ///< one channel; the connection is not affected
    connection, ///< the connection with all its channels, or an attempt to connect
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(taskwire::detail::name_tag, close_scope value);

/// Why a channel or a connection died.
struct close_reason {
    std::error_code code; ///< reply_code, errc, or the transport's; none: we closed it
    std::string text;     ///< the broker's text, or ours
    bool by_peer = false;
    method_id method{}; ///< the method that the closing side blames; {0, 0}: none
    /// "host:port" of the connection, or of the last attempt. The machines leave it empty.
    std::string endpoint{};
    close_scope scope = close_scope::none; ///< whether the channel or the connection has closed
};

/// A message's properties and body, as delivered, returned or got.
///
/// *Lifetimes*: views live until the next `poll()`.
struct content {
    spec::basic::properties properties;
    std::string_view property_list; ///< the same properties in wire form, flags first
    std::string_view body;
    /// The memory of a body that has its own: move it away to keep the body without a copy. nullptr
    /// when other bytes are in the same memory.
    byte_buffer* body_memory = nullptr;
    /// Why a part of the headers cannot be read; errc{}: all can. A value that nests deeper than
    /// `table_depth_max`, or is broken inside, is a byte array then, and can be published again.
    errc headers_fault{};
};

/// What `connection::poll()` reports. Views live until the next `poll()`.
namespace event {

/// The connection is open; the negotiated values are known.
struct opened {};

/// A request was answered. `arguments` are those of the answering method, already validated.
struct reply {
    channel_id channel;
    request_id request = 0;
    method_id method{};
    std::string_view arguments;
    const content* message = nullptr; ///< of basic.get-ok only
};

/// A request ends without an answer.
struct failed {
    channel_id channel;
    request_id request = 0;
    std::error_code code;
    std::string_view text{}; ///< what is wrong with the request itself, if anything
    /// The peer closed the connection because of this request, and would do so again.
    bool is_cause = false;
};

/// A message for a consumer.
struct delivery {
    channel_id channel;
    spec::basic::deliver method;
    const content* message = nullptr;
};

/// A mandatory publish found no queue. Its confirm is still to come.
struct returned {
    channel_id channel;
    std::uint64_t sequence = 0; ///< of the publish; 0 when it is not known
    spec::basic::return_ method;
    const content* message = nullptr;
};

/// The broker confirmed (or, `nacked`, refused) all publishes from `first` to `last`.
struct settled {
    channel_id channel;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    bool nacked = false;
};

/// The broker ended a consumer: queue deleted, leader lost, permission lost.
struct consumer_cancelled {
    channel_id channel;
    std::string_view consumer_tag;
};

/// The broker asks to pause or resume publishing on a channel.
struct flow {
    channel_id channel;
    bool active = true;
};

/// The broker reads nothing more of this connection until `unblocked`.
struct blocked {
    std::string_view reason;
};
struct unblocked {};

/// The last event of a channel; `reason` lives until the next `poll()`.
struct channel_closed {
    channel_id channel;
    const close_reason* reason = nullptr;
};

/// The last event of a connection, except the failures of requests made after it.
struct closed {
    const close_reason* reason = nullptr;
};

} // namespace event

using any_event =
    std::variant<std::monostate, event::opened, event::reply, event::failed, event::delivery,
                 event::returned, event::settled, event::consumer_cancelled, event::flow,
                 event::blocked, event::unblocked, event::channel_closed, event::closed>;
static_assert(std::is_trivially_destructible_v<any_event>, "each poll replaces one");

} // namespace taskwire::proto
