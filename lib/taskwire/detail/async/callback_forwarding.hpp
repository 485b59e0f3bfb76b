#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include <taskwire/client_options.hpp>
#include <taskwire/detail/async/callback_host.hpp>

/// What a blocking client and a `loop_client` share to run the callbacks of `client_options` on
/// another thread than the connection's.
namespace taskwire::detail {

/// Visits the callbacks that are set, and that the connection does not wait for.
template <class Visitor>
void for_each_notification(client_options& options, const Visitor& visitor) {
    const auto visit = [&visitor](auto& function) {
        if (function)
            visitor(function);
    };
    visit(options.on_event);
    visit(options.connect.on_log);
    visit(options.connect.on_blocked);
    visit(options.connect.on_connected);
}

/// The type in which a callback's argument is stored until the callback runs.
template <class Argument>
using stored = std::conditional_t<std::is_same_v<Argument, std::string_view>, std::string,
                                  std::remove_cvref_t<Argument>>;

/// Replaces a callback by one that passes the call to `queue.post_notification`.
template <class Queue, class... Arguments>
void post_calls_of(std::function<void(Arguments...)>& function, Queue& queue) {
    auto original = std::make_shared<std::function<void(Arguments...)>>(std::move(function));
    function = [original = std::move(original), &queue](Arguments... arguments) {
        queue.post_notification([original, copies = std::tuple<stored<Arguments>...>{
                                               arguments...}] { std::apply(*original, copies); });
    };
}

/// Calls the provider, and then `answer(fault, login)`. If the provider throws, the connection
/// attempt fails, and the exception is passed on for the program.
template <class Answer>
void call_provider(const callback_host::credentials_provider& provider, proto::credentials& login,
                   const Answer& answer) {
    std::error_code fault;
    try {
        fault = provider(login);
    } catch (...) {
        answer(make_error_code(std::errc::operation_canceled), login);
        throw;
    }
    answer(fault, login);
}

} // namespace taskwire::detail
