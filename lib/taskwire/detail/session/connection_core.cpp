#include <taskwire/detail/session/connection_core.hpp>

#include <taskwire/detail/async/delivery_hold.hpp>
#include <taskwire/detail/async/pending_copies.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

std::shared_ptr<connection_core> connection_core::make(const asio::any_io_executor& executor,
                                                       const connect_options& options) {
    const auto queue = completion_queue::on(executor);
    queue->records().configure(options);
    return std::make_shared<session>(queue, options);
}

session& connection_core::behind() {
    return static_cast<session&>(*this);
}

table_view connection_core::server_properties() const {
    return static_cast<const session&>(*this).machine().server_properties().view();
}

counters connection_core::read_counters() const {
    return static_cast<const session&>(*this).read_counters();
}

void connection_core::start(operation_id operation, close_callback opened) {
    warn_of_unknown_parameters(queue(), behind().options());
    behind().start(operation, std::move(opened));
}

void connection_core::cancel(operation_id operation) {
    if (!delivery_hold::of(*queue_).cancel(operation))
        behind().cancel(operation);
}

void connection_core::open_channel(operation_id operation, channel_callback done) {
    behind().open_channel(operation, std::move(done));
}

void connection_core::request(proto::channel_id where, proto::encoded_method method,
                              operation_id operation, reply_callback done) {
    behind().request(where, std::move(method), operation, std::move(done));
}

/// The caller waits for the end itself, so a cancellation leaves the close running.
void connection_core::close(operation_id operation, close_callback done) {
    const auto copies = queue_->records().copies.lock();
    if (!copies)
        return behind().close(operation, std::move(done));
    behind().report_close(operation, std::move(done));
    copies->flush([self = behind().shared_from_this()] { self->close(0, {}); });
}

void connection_core::wait_closed(operation_id operation, close_callback done) {
    behind().wait_closed(operation, std::move(done));
}

} // namespace taskwire::detail
