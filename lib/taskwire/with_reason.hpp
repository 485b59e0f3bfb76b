#pragma once

#include <type_traits>
#include <utility>

#include <taskwire/toolchain.hpp>

namespace taskwire {

/// The token that `with_reason` returns.
template <class Token>
class with_reason_t {
  public:
    explicit with_reason_t(Token token) : inner(std::move(token)) {}
    Token inner;
};

/// Adapts any completion token: it gets a `failure`, with the broker's text, in place of an error
/// code or an exception. It must be the outermost adapter.
///
///     channel.request(declare, with_reason([](const failure& what, auto reply) { … }));
///     auto [what, reply] = co_await channel.request(declare, with_reason(asio::use_awaitable));
template <class Token>
with_reason_t<std::decay_t<Token>> with_reason(Token&& token) {
    return with_reason_t<std::decay_t<Token>>{std::forward<Token>(token)};
}

} // namespace taskwire
