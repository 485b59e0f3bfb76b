#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <taskwire/detail/test_broker/link.hpp>
#include <taskwire/detail/test_broker/refusal.hpp>
#include <taskwire/detail/test_broker/virtual_host.hpp>

namespace taskwire::detail::test_broker {

inline constexpr std::string_view direct_reply_to = "amq.rabbitmq.reply-to";

/// The broker's side of an open channel. Its destructor requeues unacknowledged messages.
///
/// *Errors*: throws `refusal`.
class channel {
  public:
    channel(std::uint16_t number, link& client, virtual_host& host, fault_plan& faults)
        : number_(number), client_(client), host_(host), faults_(faults) {}
    channel(const channel&) = delete;
    channel& operator=(const channel&) = delete;
    ~channel();

    void on_method(const spec::any_method& method);
    void on_content(const frame& part);
    /// Ends a consumer without a reply.
    void cancel(std::string_view consumer_tag);
    /// Declares a queue without a reply.
    const queue& declare(spec::queue::declare method);

  private:
    /// A message whose content is still arriving.
    struct incoming_message {
        message item;
        bool is_mandatory = false;
        std::uint64_t body_size = 0;
    };
    /// A queue cancels its consumers before it is deleted, so `source` stays valid.
    struct subscription {
        queue* source;
        std::shared_ptr<subscriber> consumer;
    };
    struct unsettled_delivery {
        queue_entry entry;
        std::weak_ptr<queue> source;
        std::shared_ptr<subscriber> consumer; ///< null after basic.get
    };
    enum class disposition { acknowledge, discard, requeue };
    struct settlement {
        disposition action;
        bool is_failure = false; ///< counts towards the delivery limit
    };

    template <class Method>
    void handle(const Method&) {
        throw missing_feature{std::string{Method::name}};
    }

    // channel.cpp
    void handle(const spec::exchange::declare& method);
    void handle(const spec::exchange::delete_& method);
    void handle(const spec::exchange::bind& method);
    void handle(const spec::exchange::unbind& method);
    void handle(const spec::queue::declare& method);
    void handle(const spec::queue::bind& method);
    void handle(const spec::queue::unbind& method);
    void handle(const spec::queue::purge& method);
    void handle(spec::queue::delete_ method);
    void handle(const spec::confirm::select& method);
    void handle(const spec::basic::publish& method);
    void publish(message item, bool is_mandatory);
    /// An empty name stands for the queue that this channel has declared last.
    std::string_view resolve(std::string_view name) const {
        return name.empty() ? last_queue_ : name;
    }
    queue& find_queue(std::string_view name) const { return host_.access(resolve(name), &client_); }

    // channel_consuming.cpp
    void handle(const spec::basic::qos& method);
    void handle(const spec::basic::consume& method);
    void handle(const spec::basic::cancel& method);
    void handle(const spec::basic::get& method);
    void handle(const spec::basic::ack& method);
    void handle(const spec::basic::nack& method);
    void handle(const spec::basic::reject& method);
    queue& add_reply_queue(const spec::basic::consume& method);
    subscriber make_subscriber(queue& source, const std::string& tag,
                               const spec::basic::consume& method);
    void await_settlement(queue& source, queue_entry entry, std::shared_ptr<subscriber> consumer);
    void settle(std::uint64_t tag, bool is_multiple, settlement kind);
    static void settle(unsettled_delivery& delivered, settlement kind);

    std::uint16_t number_;
    link& client_;
    virtual_host& host_;
    fault_plan& faults_;
    std::string last_queue_;
    std::string reply_queue_; ///< the queue that implements direct reply-to

    std::optional<incoming_message> incoming_;
    bool has_confirms_ = false;
    std::uint64_t last_publish_tag_ = 0;

    std::map<std::string, subscription, std::less<>> consumers_;
    std::map<std::uint64_t, unsettled_delivery> unsettled_;
    std::uint64_t last_delivery_tag_ = 0;
    std::uint16_t prefetch_count_ = 0; ///< for the next consumers
};

} // namespace taskwire::detail::test_broker
