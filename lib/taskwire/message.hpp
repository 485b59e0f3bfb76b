#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <taskwire/detail/async/body_pool.hpp>
#include <taskwire/lifetime.hpp>
#include <taskwire/printed_fields.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/spec.gen.hpp>

namespace taskwire {
class delivery;
namespace detail {
class consumer_core;
/// What a handler is called for: a batch, or a single delivery.
using delivery_span = std::span<const delivery>;
/// When its consumer has received it.
inline time_point arrival_of(const delivery& message);
inline void set_arrival(delivery& message, time_point arrival);
template <class Method>
struct reply_of;
} // namespace detail

/// The values of the property `delivery_mode`. A message without one is published as `persistent`.
namespace delivery_mode {
/// Publishes the message without this property. The broker treats that as `transient`.
inline constexpr std::uint8_t omitted = 0;
inline constexpr std::uint8_t transient = 1;
inline constexpr std::uint8_t persistent = 2; ///< a durable queue keeps it through a restart
} // namespace delivery_mode

/// What is needed to settle a delivery: its tag and its channel.
struct delivery_id {
    proto::channel_id channel;
    std::uint64_t delivery_tag = 0;
    friend constexpr bool operator==(delivery_id, delivery_id) = default;
};

namespace detail::no_adl {
/// The members of a delivery that own nothing. As a base class, a move copies them in one block.
/// Its own namespace keeps the functions of `detail` out of argument-dependent lookup.
struct delivery_fields {
    const char* address_ = nullptr; ///< of `bytes_`; a move leaves it, and the next, in place
    const char* body_address_ = nullptr;
    std::size_t body_size_ = 0;
    std::uint32_t property_list_size_ = 0;
    std::uint8_t consumer_tag_size_ = 0;
    std::uint8_t exchange_size_ = 0;
    std::uint8_t routing_key_size_ = 0;
    bool redelivered_ = false;
    std::uint64_t delivery_tag_ = 0;
    proto::channel_id channel_{};
    time_point received_at_{}; ///< by its consumer
    errc headers_fault_{};
};
} // namespace detail::no_adl

/// A message from a consumer or from basic.get. It owns its bytes, in one block, or in two when the
/// body is large.
///
/// *Lifetimes*: its views live as long as it does, also when it is moved. A moved-from delivery
/// still shows the same bytes for as long as their new owner lives, so one call can take both its
/// `body()` and the delivery itself.
class TASKWIRE_OWNER delivery : private detail::no_adl::delivery_fields {
  public:
    delivery() = default;
    /// The properties are those of `message.property_list`, or `message.properties` if that list is
    /// empty. In a test, `testing::make_delivery` is shorter.
    /// *Errors*: throws std::system_error with errc::string_too_long for an oversized property.
    delivery(proto::channel_id channel, const spec::basic::deliver& method,
             const proto::content& message);
    delivery(proto::channel_id channel, const spec::basic::get_ok& method,
             const proto::content& message);

    std::string_view consumer_tag() const& TASKWIRE_LIFETIMEBOUND {
        return part(0, consumer_tag_size_);
    }
    std::uint64_t delivery_tag() const { return delivery_tag_; }
    bool redelivered() const { return redelivered_; }
    /// How often it was delivered before and returned after a failure, as quorum queues count it
    /// (x-delivery-count); 0 when the broker does not say.
    std::uint64_t delivery_count() const { return count("x-delivery-count"); }
    /// The same for returns of every kind (x-acquired-count, RabbitMQ 4.3).
    std::uint64_t acquired_count() const { return count("x-acquired-count"); }
    /// Its place in the stream that it comes from (x-stream-offset). A message that was copied from
    /// a stream to a queue of another type may have kept it.
    std::optional<std::uint64_t> stream_offset() const { return number("x-stream-offset"); }
    std::string_view exchange() const& TASKWIRE_LIFETIMEBOUND {
        return part(consumer_tag_size_, exchange_size_);
    }
    std::string_view routing_key() const& TASKWIRE_LIFETIMEBOUND {
        return part(std::size_t{consumer_tag_size_} + exchange_size_, routing_key_size_);
    }
    spec::basic::properties properties() const& TASKWIRE_LIFETIMEBOUND;
    /// Empty if it has none.
    table_view headers() const& TASKWIRE_LIFETIMEBOUND;
    /// Why a part of its headers cannot be read; none if all can. A value that nests deeper than
    /// `protocol.table_depth_max`, or is broken inside, is then a byte array among the headers: the
    /// message can be published again with all that it has.
    std::error_code headers_fault() const { return headers_fault_; }
    std::string_view body() const& TASKWIRE_LIFETIMEBOUND { return {body_address_, body_size_}; }
    /// The same body as bytes.
    std::span<const std::uint8_t> body_bytes() const& TASKWIRE_LIFETIMEBOUND {
        return {reinterpret_cast<const std::uint8_t*>(body().data()), body_size_};
    }
    /// Bytes of names, properties and body together.
    std::size_t size() const { return properties_at() + property_list_size_ + body_size_; }

    /// A temporary delivery returns copies in place of views.
    std::string consumer_tag() const&& { return std::string{consumer_tag()}; }
    std::string exchange() const&& { return std::string{exchange()}; }
    std::string routing_key() const&& { return std::string{routing_key()}; }
    spec::basic::properties properties() const&&;
    table headers() const&& { return table{headers()}; }
    std::string body() const&& { return std::string{body()}; }
    std::vector<std::uint8_t> body_bytes() const&&;

    /// The channel on which it can be settled: on any other it is `stale`.
    proto::channel_id channel() const { return channel_; }
    delivery_id id() const { return {channel_, delivery_tag_}; }
    /// The id is enough to settle a delivery whose bytes were freed.
    operator delivery_id() const { return id(); }

    /// A copy with bytes of its own. It has the same id, so settle only one of the two.
    [[nodiscard]] delivery clone() const;

  private:
    friend detail::consumer_core;
    friend time_point detail::arrival_of(const delivery& message);
    friend void detail::set_arrival(delivery& message, time_point arrival);
    friend detail::reply_of<spec::basic::get>;

    delivery(proto::channel_id channel, const spec::basic::deliver& method,
             const proto::content& message, const detail::body_pool& pool);
    delivery(proto::channel_id channel, const spec::basic::get_ok& method,
             const proto::content& message, const detail::body_pool& pool);

    void keep(std::string_view consumer_tag, std::string_view exchange,
              std::string_view routing_key, const proto::content& message,
              const detail::body_pool& pool);
    void encode_and_keep(std::string_view consumer_tag, std::string_view exchange,
                         std::string_view routing_key, const proto::content& message);

    std::optional<std::uint64_t> number(std::string_view header) const;
    std::uint64_t count(std::string_view header) const { return number(header).value_or(0); }
    std::size_t properties_at() const {
        return std::size_t{consumer_tag_size_} + exchange_size_ + routing_key_size_;
    }
    std::string_view part(std::size_t at, std::size_t size) const { return {address_ + at, size}; }

    std::unique_ptr<char[]> bytes_;     ///< consumer tag, exchange, routing key, properties, body
    detail::pooled_body::pointer body_; ///< the body, unless it is in `bytes_`
};

inline time_point detail::arrival_of(const delivery& message) {
    return message.received_at_;
}

inline void detail::set_arrival(delivery& message, time_point arrival) {
    message.received_at_ = arrival;
}

/// The result of `basic.get`.
struct got {
    bool empty = true;
    delivery message;                ///< when not empty
    std::uint32_t message_count = 0; ///< ready messages left in the queue
    got() = default;
    got(delivery from, std::uint32_t left)
        : empty(false), message(std::move(from)), message_count(left) {}
};

} // namespace taskwire
