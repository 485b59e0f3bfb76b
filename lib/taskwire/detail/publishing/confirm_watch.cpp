#include <taskwire/detail/publishing/confirm_watch.hpp>

#include <utility>

#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

void confirm_watch::on_connected(const std::shared_ptr<session>& connection, std::size_t host) {
    session_ = connection;
    detector_.on_connected(host);
}

/// The node gets half of `confirm_timeout` to confirm, which leaves the other half for the next
/// host.
void confirm_watch::on_published(const session& connection, proto::channel_id channel,
                                 std::uint64_t sequence,
                                 std::chrono::milliseconds confirm_timeout) {
    detector_.on_published(
        {.channel = channel,
         .sequence = sequence,
         .end_offset = connection.written_bytes() + connection.machine().queued_bytes(),
         .patience = proto::saturating_cast(confirm_timeout) / 2});
    schedule_check();
}

void confirm_watch::on_settled(const proto::event::settled& settled) {
    detector_.on_settled(settled);
    schedule_check();
}

/// A pending check would keep the io_context running after the client has closed.
void confirm_watch::on_channel_closed(proto::channel_id channel) {
    detector_.on_channel_closed(channel);
    if (!detector_.is_waiting())
        timer_.cancel();
}

void confirm_watch::schedule_check() {
    if (is_scheduled_ || !detector_.is_waiting())
        return;
    timer_.expires_after(detector_.check_interval());
    timer_.async_wait([weak = weak_from_this()](std::error_code) {
        if (const auto self = weak.lock())
            self->check();
    });
    is_scheduled_ = true;
}

void confirm_watch::check() {
    is_scheduled_ = false;
    const auto connection = session_.lock();
    if (!connection || connection->has_ended())
        return;
    const bool is_held_up = connection->machine().blocked() || !connection->is_reading();
    const bool is_frozen = connection->machine().peer_quiet_since(now()) != never;
    if (detector_.on_check({connection->written_bytes(), is_held_up, is_frozen}, now()))
        connection->drop(errc::confirms_missed);
    else
        schedule_check();
}

} // namespace taskwire::detail
