#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/recovery/restoration_actions.hpp>
#include <taskwire/proto/encoded_method.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::detail {

class client_core;
class fetch_saver;

/// The requests of a client: it finds a channel for each, and records what they declare or bind.
///
/// The broker refuses a request by closing its channel, so each concurrent request gets its own.
/// *Lifetimes*: a member of its client. *Thread safety*: only on the strand.
class client_requests {
  public:
    explicit client_requests(client_core& client);

    void request(proto::encoded_method method, operation_id operation, reply_callback done);
    using member_sender =
        std::function<void(channel_core&, proto::encoded_method, operation_id, reply_callback)>;
    /// Sends and records the requests of a publisher or a consumer, on that member's own channel.
    /// Empty after `ignore_members`.
    member_sender sender_for(member_id member);
    void ignore_members() { records_members_ = false; }
    /// Settles what basic.get has brought. Method: ack, nack or reject.
    template <class Method>
    settle_result settle(proto::channel_id channel, const Method& method);
    /// Closes the idle channels if the connection has reached its channel limit.
    void make_room();
    void forget_channels();

    // The requests that wait for the connection; see `client_options::request_wait`.
    void send_waiting();
    void fail_waiting(time_point due_by, const failure& reason);
    bool cancel_waiting(operation_id operation);
    /// Drops their handlers uncalled: the io_context is being destroyed.
    void abandon();

  private:
    /// A channel with a basic.get in flight, or with fetched messages that are not settled yet. It
    /// serves only one queue, because a refused request for another queue would close the channel
    /// and requeue these messages.
    struct getter {
        std::string queue;
        std::shared_ptr<channel_core> channel;
        std::size_t pending_count = 0;
    };
    struct waiting_request {
        proto::encoded_method method;
        operation_id operation = 0;
        reply_callback done;
        time_point deadline;
    };

    void warn_if_ineffective(method_id method);
    void watch_waiting();
    void send(proto::encoded_method method, operation_id operation, reply_callback done);
    void get(proto::encoded_method method, operation_id operation, reply_callback done);
    bool answer_from_saver(const std::string& queue, proto::encoded_method& method,
                           operation_id operation, reply_callback& done);
    bool is_intercepted(const std::string& queue, const proto::event::reply& reply);
    void record(proto::channel_id channel, const proto::encoded_method& method,
                const failure& fault, const proto::event::reply* reply);
    void with_channel(operation_id operation, channel_callback use);
    void put_aside(const std::shared_ptr<channel_core>& used, bool is_sound);
    void leave(const std::shared_ptr<channel_core>& used);
    void leave_getter(proto::channel_id id, bool is_sound);
    void leave_idle_getters();

    client_core& client_;
    std::shared_ptr<channel_core> spare_;     ///< for the next request
    std::map<std::uint64_t, getter> getters_; ///< by the epoch of their channel
    /// By queue; only for those that have delivered a message near its delivery limit.
    std::map<std::string, std::shared_ptr<fetch_saver>> savers_;
    std::deque<waiting_request> waiting_;
    asio::steady_timer timer_;
    bool records_members_ = true;
    bool has_warned_of_qos_ = false;
};

} // namespace taskwire::detail
