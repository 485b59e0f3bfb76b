#include <taskwire/detail/consuming/rpc_reply.hpp>

#include <taskwire/detail/session/publish_defaults.hpp>

namespace taskwire::detail {

response error_response(std::string_view text) {
    constexpr std::size_t text_size_max = 1'024; // so that the reply fits the smallest frame
    response result;
    result.headers.append(call_error_header, text.substr(0, text_size_max));
    return result;
}

bool is_repeated_direct_request(const delivery& request) {
    return request.redelivered() &&
           is_direct_reply_address(request.properties().reply_to.value_or(""));
}

} // namespace taskwire::detail
