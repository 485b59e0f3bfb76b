#include <taskwire/message_properties.hpp>

#include <taskwire/detail/task_format/headers.hpp>

namespace taskwire {

message_properties::message_properties(const spec::basic::properties& source)
    : content_type(source.content_type),
      content_encoding(source.content_encoding),
      headers(source.headers.value_or(table_view{})),
      delivery_mode(source.delivery_mode),
      priority(source.priority),
      correlation_id(source.correlation_id),
      reply_to(source.reply_to),
      expiration(source.expiration),
      message_id(source.message_id),
      timestamp(source.timestamp),
      type(source.type),
      user_id(source.user_id),
      app_id(source.app_id) {}

message_properties message_properties::for_forwarding(const delivery& message) {
    namespace names = detail::task_format;
    message_properties result{message};
    for (const auto name :
         {names::cc_header, names::bcc_header, names::sequence_header,
          names::broker_headers::delivery_count, names::broker_headers::acquired_count,
          std::string_view{"x-stream-offset"}})
        result.headers.erase(name);
    result.user_id.reset();
    return result;
}

message_properties::operator spec::basic::properties() const {
    return {.content_type = content_type,
            .content_encoding = content_encoding,
            .headers = headers.empty() ? std::nullopt : std::optional<shared_table>{headers},
            .delivery_mode = delivery_mode,
            .priority = priority,
            .correlation_id = correlation_id,
            .reply_to = reply_to,
            .expiration = expiration,
            .message_id = message_id,
            .timestamp = timestamp,
            .type = type,
            .user_id = user_id,
            .app_id = app_id};
}

} // namespace taskwire
