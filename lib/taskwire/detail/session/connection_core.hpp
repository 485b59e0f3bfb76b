#pragma once

#include <memory>

#include <taskwire/connect_options.hpp>
#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/final_reason.hpp>
#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::detail {

class session;

/// A connection as its handles see it: the base of every `session`, to which it forwards. No public
/// header includes `session.hpp`, so programs see neither the protocol's machine nor changes to it.
///
/// *Thread safety*: everything but `get_strand`, `server_properties` and `facts` only on the
/// strand.
class connection_core {
  public:
    static std::shared_ptr<connection_core> make(const asio::any_io_executor& executor,
                                                 const connect_options& options);
    connection_core(const connection_core&) = delete;
    connection_core& operator=(const connection_core&) = delete;

    const strand& get_strand() const { return queue_->get_strand(); }
    /// The queue for completions of this connection and of all on it.
    completion_queue& queue() const { return *queue_; }
    const final_reason& why_ended() const { return why_ended_; }
    counters read_counters() const;
    /// The broker's properties and facts do not change once the connection is open.
    table_view server_properties() const;
    const broker_facts& facts() const { return facts_; }

    /// Connects, logs in, opens; `opened` is called once.
    void start(operation_id operation, close_callback opened);
    /// Stops waiting for an operation of this connection.
    void cancel(operation_id operation);
    void open_channel(operation_id operation, channel_callback done);
    void request(proto::channel_id where, proto::encoded_method method, operation_id operation,
                 reply_callback done);
    void close(operation_id operation, close_callback done);
    /// The last handle is gone.
    void release(const std::shared_ptr<void>& /*held*/) { close(0, {}); }
    /// Calls back with the reason once the connection has ended.
    void wait_closed(operation_id operation, close_callback done);

  private:
    friend session;
    explicit connection_core(std::shared_ptr<completion_queue> queue) : queue_(std::move(queue)) {}
    ~connection_core() = default;
    session& behind();

    std::shared_ptr<completion_queue> queue_;
    final_reason why_ended_;
    broker_facts facts_;
};

} // namespace taskwire::detail
