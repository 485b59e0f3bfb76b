#include <taskwire/message.hpp>

#include <algorithm>
#include <string>

#include <taskwire/wire.hpp>

namespace taskwire {
namespace {

/// Smaller bodies are copied: that is cheaper than new memory for the next body. Units: bytes.
constexpr std::size_t body_copied_max = std::size_t{4} * 1024;

/// For properties that were validated when they were received.
struct trusting_decoder : wire::decoder {
    void table_property(int flag, std::string_view, std::optional<shared_table>& fields) {
        if (is_present(flag))
            fields.emplace(table_view::of_validated(in.longstr()));
    }
};

/// The same for properties that outlive their list.
struct copying_decoder : wire::decoder {
    void shortstr_property(int flag, std::string_view, std::optional<shared_string>& text,
                           const wire::string_rule&) {
        if (is_present(flag))
            text = std::string{in.shortstr()};
    }
    void table_property(int flag, std::string_view, std::optional<shared_table>& fields) {
        if (is_present(flag))
            fields = taskwire::table{table_view::of_validated(in.longstr())};
    }
};

/// Inlined, so that a caller pays only for the properties that it uses.
template <class Decoder = trusting_decoder>
TASKWIRE_INLINE spec::basic::properties decode_validated(std::string_view list) {
    spec::basic::properties result;
    wire::reader in{list};
    if (!list.empty())
        wire::decode_properties(in, result, Decoder{{in}});
    return result;
}

bool has_properties(const proto::content& message) {
    return message.properties != spec::basic::properties{};
}

/// Null if the body is small enough to share the block of the names and properties.
detail::pooled_body::pointer separate_body(const proto::content& message,
                                           const detail::body_pool& pool) {
    const auto size = message.body.size();
    if (auto* const memory = message.body_memory;
        memory != nullptr && memory->size() == size && proto::block_pool::suits(*memory, size))
        return pool.adopt(std::move(*memory));
    return size < proto::block_pool::block_size_min ? nullptr : pool.copy(message.body);
}

} // namespace

delivery::delivery(proto::channel_id channel, const spec::basic::deliver& method,
                   const proto::content& message)
    : delivery(channel, method, message, {}) {}

delivery::delivery(proto::channel_id channel, const spec::basic::get_ok& method,
                   const proto::content& message)
    : delivery(channel, method, message, {}) {}

delivery::delivery(proto::channel_id channel, const spec::basic::deliver& method,
                   const proto::content& message, const detail::body_pool& pool)
    : delivery_fields{.redelivered_ = method.redelivered,
                      .delivery_tag_ = method.delivery_tag,
                      .channel_ = channel} {
    keep(method.consumer_tag, method.exchange, method.routing_key, message, pool);
}

delivery::delivery(proto::channel_id channel, const spec::basic::get_ok& method,
                   const proto::content& message, const detail::body_pool& pool)
    : delivery_fields{.redelivered_ = method.redelivered,
                      .delivery_tag_ = method.delivery_tag,
                      .channel_ = channel} {
    keep({}, method.exchange, method.routing_key, message, pool);
}

/// The names are short strings of the protocol, so their sizes fit an octet.
void delivery::keep(std::string_view consumer_tag, std::string_view exchange,
                    std::string_view routing_key, const proto::content& message,
                    const detail::body_pool& pool) {
    // A received list has at least its flags, so only a program's own content gets here.
    if (message.property_list.empty() && has_properties(message)) [[unlikely]]
        return encode_and_keep(consumer_tag, exchange, routing_key, message);
    consumer_tag_size_ = static_cast<std::uint8_t>(consumer_tag.size());
    exchange_size_ = static_cast<std::uint8_t>(exchange.size());
    routing_key_size_ = static_cast<std::uint8_t>(routing_key.size());
    property_list_size_ = static_cast<std::uint32_t>(message.property_list.size());
    headers_fault_ = message.headers_fault;
    body_size_ = message.body.size();
    if (body_size_ > body_copied_max)
        body_ = separate_body(message, pool);
    const auto body = body_ ? std::string_view{} : message.body;
    bytes_ =
        std::make_unique_for_overwrite<char[]>(properties_at() + property_list_size_ + body.size());
    char* to = bytes_.get();
    const auto append = [&to](std::string_view part) {
        to = std::copy(part.begin(), part.end(), to);
    };
    append(consumer_tag);
    append(exchange);
    append(routing_key);
    append(message.property_list);
    address_ = bytes_.get();
    body_address_ = body_ ? body_->block.data() : to;
    append(body);
}

void delivery::encode_and_keep(std::string_view consumer_tag, std::string_view exchange,
                               std::string_view routing_key, const proto::content& message) {
    const auto measured = wire::measure(message.properties);
    if (measured.fault != errc{})
        throw std::system_error{measured.fault, std::string{measured.culprit}};
    std::string list(sizeof(std::uint16_t) + measured.size, '\0'); // the flags come first
    wire::encode_properties(list.data(), message.properties);
    proto::content encoded = message;
    encoded.property_list = list;
    keep(consumer_tag, exchange, routing_key, encoded, {});
}

delivery delivery::clone() const {
    if (!bytes_) // default-constructed, or moved from
        return {};
    proto::content content;
    content.property_list = part(properties_at(), property_list_size_);
    content.body = body();
    content.headers_fault = headers_fault_;
    delivery copy{channel_,
                  spec::basic::deliver{consumer_tag(), delivery_tag_, redelivered_, exchange(),
                                       routing_key()},
                  content};
    copy.received_at_ = received_at_;
    return copy;
}

/// nullopt also when it is negative.
std::optional<std::uint64_t> delivery::number(std::string_view header) const {
    const auto found = headers().find(header);
    const auto value = found ? found->as_integer().value_or(-1) : -1;
    return value < 0 ? std::nullopt : std::optional{static_cast<std::uint64_t>(value)};
}

spec::basic::properties delivery::properties() const& {
    return decode_validated(part(properties_at(), property_list_size_));
}

spec::basic::properties delivery::properties() const&& {
    return decode_validated<copying_decoder>(part(properties_at(), property_list_size_));
}

std::vector<std::uint8_t> delivery::body_bytes() const&& {
    return {std::from_range, body_bytes()};
}

table_view delivery::headers() const& {
    const auto list = part(properties_at(), property_list_size_);
    return decode_validated(list).headers.value_or(table_view{});
}

} // namespace taskwire
