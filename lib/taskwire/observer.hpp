#pragma once

#include <concepts>
#include <cstddef>
#include <exception>
#include <functional>
#include <memory>
#include <new>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/message.hpp>
#include <taskwire/publish_outcome.hpp>

namespace taskwire {

template <class Result>
class observation;
/// What `observer::on_publish` returns.
using publish_observation = observation<publish_outcome>;
/// What `observer::on_handler` returns. The result is null unless the handler has thrown.
using handler_observation = observation<std::exception_ptr>;

namespace detail {
/// Ends an observation whose operation was destroyed before it had a result.
void end_abandoned(publish_observation& unfinished) noexcept;
void end_abandoned(handler_observation& unfinished) noexcept;
/// Call it in a catch block. It prints the exception, but rethrows that of `pthread_cancel`.
void report_observer_exception();
} // namespace detail

/// A function that gets the result of one publish or one handler call, exactly once. It may be
/// move-only, so it can own a tracing span. It needs no allocation if it captures only a pointer or
/// a time point.
///
/// If an observation is destroyed before `end` is called, its function gets the error
/// `std::errc::operation_canceled`. For a publish, the error comes in an outcome with the status
/// `unknown`. For a handler call, it comes as a `taskwire::error`.
template <class Result>
class observation {
  public:
    /// Ignores the result.
    observation() = default;
    /// Takes the function.
    template <std::invocable<const Result&> Function>
    observation(Function function) : call_(&call<Function>) {
        if constexpr (fits<Function>)
            ::new (static_cast<void*>(place_.bytes)) Function(std::move(function));
        else
            place_.pointer = new Function(std::move(function));
    }
    /// Leaves `other` empty.
    observation(observation&& other) noexcept : call_(other.call_), place_(other.place_) {
        other.call_ = nullptr;
    }
    /// If the current function has not been called yet, it gets `std::errc::operation_canceled`.
    observation& operator=(observation other) noexcept {
        std::swap(call_, other.call_);
        std::swap(place_, other.place_);
        return *this;
    }
    ~observation() {
        if (call_ != nullptr) [[unlikely]]
            detail::end_abandoned(*this);
    }

    /// True until the function is called.
    explicit operator bool() const { return call_ != nullptr; }

    /// Calls the function, and destroys it. Further calls do nothing.
    void end(const Result& result) {
        if (call_ != nullptr)
            std::exchange(call_, nullptr)(place_, result);
    }

  private:
    /// Unlike a `sized_callback`, it moves without an indirect call, and takes only two words.
    union place {
        void* pointer = nullptr;
        std::byte bytes[sizeof(void*)];
    };

    template <class Function>
    static constexpr bool fits =
        sizeof(Function) <= sizeof(place) && std::is_trivially_copy_constructible_v<Function> &&
        std::is_trivially_destructible_v<Function>;

    template <class Function>
    static void call(place stored, const Result& result) {
        try {
            if constexpr (fits<Function>) {
                (*std::launder(reinterpret_cast<Function*>(stored.bytes)))(result);
            } else {
                const std::unique_ptr<Function> owner{static_cast<Function*>(stored.pointer)};
                (*owner)(result);
            }
        } catch (...) {
            detail::report_observer_exception();
        }
    }

    void (*call_)(place, const Result&) = nullptr;
    place place_;
};

/// A message that the program publishes, before it is encoded.
///
/// *Lifetimes*: it and its views live only for the call of `observer::on_publish`.
class observed_publish {
  public:
    /// Refers to its arguments.
    observed_publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                     std::string_view body)
        : method_(method), properties_(properties), body_(body) {}

    /// The exchange and the routing key.
    const spec::basic::publish& method() const { return method_; }
    /// The program's properties, with the headers that were added so far.
    const spec::basic::properties& properties() const { return changed_ ? *changed_ : properties_; }
    /// The headers, if any. `add_header` and `set_header` invalidate this view.
    table_view headers() const { return properties().headers.value_or(table_view{}); }
    /// The body.
    std::string_view body() const { return body_; }

    /// Adds a header, unless the message has one of that name.
    void add_header(std::string_view name, const table_value& value);
    /// Sets a header, and removes all other headers of that name.
    void set_header(std::string_view name, const table_value& value);
    /// True if a header was added.
    bool is_changed() const { return changed_ != nullptr; }
    /// Restores the program's headers.
    void discard_changes() { changed_ = nullptr; }

  private:
    const spec::basic::publish& method_;
    const spec::basic::properties& properties_;
    std::string_view body_;
    std::unique_ptr<spec::basic::properties> changed_;
};

/// A call of a handler that is about to start.
///
/// *Lifetimes*: its views live only for the call of `observer::on_handler`.
struct observed_handler {
    std::span<const delivery> deliveries; ///< one, unless the handler takes batches
    std::string_view queue;               ///< the queue's name when the handler was installed
    /// If true, other work can run on this thread before the handler ends, so the observer must not
    /// set thread-local state.
    bool is_coroutine = false;
};

/// Sees a client's publishes and handler calls, for tracing and metrics. Either member may be
/// empty.
///
/// *Thread safety*: several threads may call it at once. Neither its members nor the functions that
/// they return may block or call the client.
/// *Errors*: an exception is printed to stderr and changes nothing else. If `on_publish` throws,
/// the message is published without the added headers.
struct observer {
    /// Runs inside the program's call that publishes through a publisher, channel, RPC client or
    /// work queue. It does not run again when the message is resent after a reconnect. The outcome
    /// can arrive on another thread.
    ///
    /// An RPC request gets the outcome `confirmed` when its reply arrives. A message on a plain
    /// channel has no confirm, so it gets the outcome `unknown`, without an error code, as soon as
    /// it is queued for writing.
    std::function<publish_observation(observed_publish&)> on_publish{};
    /// Runs just before each call of a handler of `run` or of a `loop_client`, on that handler's
    /// thread or executor. The returned observation gets the result on the same thread or executor,
    /// before `run` settles the delivery.
    std::function<handler_observation(const observed_handler&)> on_handler{};
};

} // namespace taskwire
