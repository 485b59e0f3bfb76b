#pragma once

#include <string_view>

/// The combinations in which RabbitMQ makes a promise impossible, or the program has waived it.
namespace taskwire::test::lives::exempt {

// --- a lost message

inline constexpr std::string_view own_limit = "a queue with a delivery limit of its own discards";
inline constexpr std::string_view opted_out =
    "a program that does not save leaves the limit to the broker";
/// The broker counts a delivery when it leaves the queue, whether or not a client gets it.
inline constexpr std::string_view on_its_way =
    "a last attempt is on its way at a cancel, a close or a cut";
inline constexpr std::string_view unconfirmed_copy =
    "a crash comes before the copy of a last attempt";
/// A dead letter that is already over the delivery limit must still reach the program, and a quorum
/// queue drops such a message whenever it is requeued.
inline constexpr std::string_view dead_letter = "a crash returns a dead letter";

// --- all other promises

/// RabbitMQ drops uncommitted acknowledgements at a close, and the library's wait is best effort.
inline constexpr std::string_view slow_commit = "the commit takes longer than the close waits";
/// The program has opted out of that wait.
inline constexpr std::string_view plain_after_cancel =
    "on_close::plain on a quorum queue after a cancel";
/// The broker takes back whatever it has not seen settled.
inline constexpr std::string_view cut = "a crash or a lost connection drops the last settlements";
/// The broker activates the standby when the subscription ends, whatever the reason.
inline constexpr std::string_view handover =
    "pause, cancel or set_prefetch hands over to the standby";
/// *Source*: RabbitMQ, rabbit_fifo.erl, return_one and take_next_msg.
inline constexpr std::string_view earlier_returns =
    "a quorum queue puts returned messages behind those that were returned earlier";
/// Only a cancel before the close saves that attempt. The library prefers keeping the message to
/// keeping the order.
inline constexpr std::string_view last_attempt =
    "the close would spend the last attempt of a message";
/// The broker's channel requeues each delivery that crosses a cancel, with one command to the queue
/// for each. At the close it drops all pending commands beyond the first 32, including these.
inline constexpr std::string_view crossing = "messages cross the cancel, behind 32 other commands";
/// The same requeue commands also delay what the program settles after its own cancel. The library
/// then has no request whose reply proves the commit, and only a drain waits as a precaution.
inline constexpr std::string_view crossing_own_cancel =
    "a close follows pause or cancel at once, with a prefetch above 32";
/// A stream does not record individual acknowledgements, so its reader restarts at the oldest
/// unsettled message.
inline constexpr std::string_view unsettled_offset =
    "a stream's reader resubscribes while it holds some";
/// No callback runs once that destructor has begun, and the lives share one stderr.
inline constexpr std::string_view no_callback = "the destructor of a loop_client warns on stderr";
/// The queue does not offer its backlog to the standby after a cancel. In 3.10 the next publish
/// then crashes the queue for good, which would disturb other tests of the same broker.
/// *Source*: RabbitMQ, rabbit_amqqueue_process.erl, basic_cancel and attempt_delivery.
inline constexpr std::string_view classic_standby =
    "before 4.0, a cancel beside a standby stalls or crashes a classic queue";

} // namespace taskwire::test::lives::exempt
