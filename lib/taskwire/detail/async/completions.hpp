#pragma once

#include <memory>
#include <optional>

#include <taskwire/detail/async/callback.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/message.hpp>
#include <taskwire/proto/event.hpp>

/// What the cores' operations call when they end.
namespace taskwire::detail {

class channel_core;
class publisher_core;
class consumer_core;
class rpc_core;

using close_callback = callback<const failure&>;
/// A reply with its views; `nullptr` when the request failed.
using reply_callback = callback<const failure&, const proto::event::reply*>;
using delivery_callback = callback<const failure&, delivery&&>;
using optional_delivery_callback = callback<const failure&, std::optional<delivery>&&>;
using channel_callback = callback<const failure&, std::shared_ptr<channel_core>>;
using publisher_callback = callback<const failure&, std::shared_ptr<publisher_core>>;
using consumer_callback = callback<const failure&, std::shared_ptr<consumer_core>>;

} // namespace taskwire::detail
