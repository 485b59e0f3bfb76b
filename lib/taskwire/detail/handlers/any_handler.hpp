#pragma once

#include <memory>
#include <optional>
#include <type_traits>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/handlers/executor_work.hpp>
#include <taskwire/detail/handlers/handler_observer.hpp>
#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

template <class Result>
struct awaited : std::type_identity<Result> {};
template <class Result>
struct awaited<asio::awaitable<Result>> : std::type_identity<Result> {};

/// A handler of `consumer::run` or `run_batches` of any type: a function or a coroutine, with or
/// without a reply. Copies share the program's object.
class any_handler {
  public:
    template <class Handler>
    any_handler(Handler handler, const strand& home) {
        bind<const delivery&>(std::move(handler), home);
    }
    template <class Handler>
    any_handler(Handler handler, const strand& home, const batch_options& batching)
        : batching_(batching) {
        static_assert(std::is_void_v<value_of<Handler, const delivery_span&>>,
                      "a handler of batches returns nothing");
        bind<const delivery_span&>(std::move(handler), home);
    }

    /// Call it before the first call.
    void observe(handler_observer observer) { observer_ = std::move(observer); }

    /// For a handler that is a coroutine.
    asio::awaitable<void> operator()(delivery_span batch, response& answer) const {
        return call_(target_.get(), observer_, batch, answer);
    }
    void call_function(delivery_span batch, response& answer) const {
        observer_.call(batch, [&] { invoke_(target_.get(), batch, answer); });
    }
    bool replies() const { return replies_; }
    bool is_coroutine() const { return invoke_ == nullptr; }
    /// Empty if it takes single deliveries.
    const std::optional<batch_options>& batching() const { return batching_; }
    /// The executor on which the handler must run; empty if it runs on the strand.
    const asio::any_io_executor& executor() const { return executor_; }
    /// Keeps that executor from running out of work, from the call of `run` on. Null if the handler
    /// runs on the strand.
    const std::shared_ptr<executor_work>& work() const { return work_; }

  private:
    template <class Handler, class Argument>
    using result_of = std::invoke_result_t<Handler&, Argument>;
    template <class Handler, class Argument>
    using value_of = typename awaited<result_of<Handler, Argument>>::type;

    template <class Argument, class Handler>
    void bind(Handler handler, const strand& home) {
        using value = value_of<Handler, Argument>;
        replies_ = !std::is_void_v<value>;
        if constexpr (std::same_as<value, result_of<Handler, Argument>>)
            invoke_ = &invoke<Handler, Argument>;
        else
            call_ = &call<Handler, Argument>;
        if constexpr (!unbound<Handler>)
            if (!is_at_home(handler, home))
                executor_ = asio::get_associated_executor(handler, home);
        if (executor_)
            work_ = std::make_shared<executor_work>(executor_);
        target_ = std::make_shared<Handler>(std::move(handler));
    }

    /// Returns a reference and not a copy, because a coroutine may keep a reference to its
    /// argument.
    template <class Argument>
    static const auto& argument_for(const delivery_span& batch) {
        if constexpr (std::same_as<Argument, const delivery_span&>)
            return batch;
        else
            return batch.front();
    }

    /// This coroutine also calls the observer, because a separate wrapper would cost each delivery
    /// another coroutine frame.
    template <class Handler, class Argument>
    static asio::awaitable<void> call(void* target, const handler_observer& observer,
                                      delivery_span batch, [[maybe_unused]] response& answer) {
        auto& handler = *static_cast<Handler*>(target);
        auto observation = observer.begin(batch, /*is_coroutine=*/true);
        try {
            if constexpr (std::is_void_v<value_of<Handler, Argument>>) {
                co_await handler(argument_for<Argument>(batch));
            } else {
                auto result = co_await handler(argument_for<Argument>(batch));
                answer = to_response(std::move(result));
            }
        } catch (...) {
            observation.end(std::current_exception());
            throw;
        }
        observation.end(nullptr);
    }

    template <class Handler, class Argument>
    static void invoke(void* target, delivery_span batch, [[maybe_unused]] response& answer) {
        auto& handler = *static_cast<Handler*>(target);
        if constexpr (std::is_void_v<result_of<Handler, Argument>>)
            handler(argument_for<Argument>(batch));
        else
            answer = to_response(handler(argument_for<Argument>(batch)));
    }

    std::shared_ptr<void> target_;
    asio::awaitable<void> (*call_)(void*, const handler_observer&, delivery_span,
                                   response&) = nullptr;
    handler_observer observer_;
    void (*invoke_)(void*, delivery_span, response&) = nullptr;
    asio::any_io_executor executor_;
    std::shared_ptr<executor_work> work_;
    std::optional<batch_options> batching_;
    bool replies_ = false;
};

/// Starts a `handler_pool`.
void run_handler(handle<consumer_core> from, any_handler handler, const run_options& options,
                 operation_id operation, close_callback done);

} // namespace taskwire::detail
