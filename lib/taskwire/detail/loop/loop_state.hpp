#pragma once

#include <atomic>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/loop/loop_core.hpp>
#include <taskwire/detail/publishing/observing.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/printable.hpp>

namespace taskwire {

/// The state that the program's loop and the client's thread share. It passes each result to the
/// program's callback. A failure without a callback goes to `on_error`, or else to stderr.
struct loop_client::state {
    using dispatch_queue = detail::dispatch_queue;
    using failure_handler = std::function<void(const failure&)>;

    /// The longest time that the destructor waits after its flush. Half of it is for replies and
    /// commits.
    static constexpr std::chrono::milliseconds shutdown_time_max{1'000};

    state(client_options connection, loop_options settings)
        : options(std::move(settings)),
          thread(std::make_shared<detail::client_thread>(std::exchange(options.on_wake, {}))),
          loop(thread->loop),
          on_error(loop.keep(std::exchange(options.on_error, {}))),
          on_closed(loop.keep(std::exchange(options.on_closed, {}))),
          core(thread, std::move(connection), options.publisher) {}

    bool dispatch() {
        try {
            loop.run(options.dispatch_count_max, options.dispatch_time_max);
        } catch (...) {
            thread->wake_loop();
            throw;
        }
        const bool has_more = loop.is_due();
        if (has_more)
            thread->wake_loop();
        return has_more;
    }

    /// Throws if the client is already dispatching, because a second loop could run no callback and
    /// would only spin.
    void run_until(time_point deadline, const std::stop_token& token) {
        if (loop.is_running() || is_in_run.exchange(true))
            throw error{detail::failure_with(
                make_error_code(std::errc::resource_deadlock_would_occur),
                "this loop_client is already dispatching; call run in one thread only, and not in "
                "a callback")};
        struct run_scope {
            std::atomic<bool>& flag;
            ~run_scope() { flag = false; }
        } const scope{is_in_run};
        dispatch();
        while (!is_closed && loop.wait(deadline, token))
            dispatch();
    }

    const detail::connection_status& status() const {
        return *core.client().queue().records().status;
    }

    /// Calls the program's callback for the end of an operation. If there is none, a failure goes
    /// to `on_error`. Only for jobs of the loop.
    template <class Callback, class... Results>
    void complete(dispatch_queue::key<Callback> key, std::string_view subject, const failure& fault,
                  Results&&... results) {
        if (const auto done = loop.take(key); *done)
            (*done)(fault, std::forward<Results>(results)...);
        else if (fault)
            report(subject, fault);
    }

    /// Returns a callback for the client's thread that completes an operation without a result.
    auto completion(callback<const failure&> on_done, std::string_view subject) {
        return [this, subject, key = loop.keep(std::move(on_done))](const failure& fault) {
            loop.post([this, subject, key, fault] { complete(key, subject, fault); });
        };
    }

    template <class Operation, class Argument>
    void change_consumer(consumer_id consumer, Operation operation, Argument argument,
                         callback<const failure&> on_done) {
        if (!on_done) // report only an unsupported pause or change; `on_end` gets other failures
            on_done = [this](const failure& fault) {
                if (fault.code == std::errc::operation_not_supported)
                    report(spec::basic::cancel::name, fault);
            };
        const auto change = [=](detail::consumer_core& target, detail::close_callback done) {
            (target.*operation)(argument, 0, std::move(done));
        };
        thread->post([this, consumer, change, done = completion(std::move(on_done), {})] {
            core.change_consumer(consumer.number, change, done);
        });
    }

    void publish(std::uint64_t number, const spec::basic::publish& method,
                 const spec::basic::properties& properties, const detail::offered_body& body,
                 callback<publish_outcome> on_outcome) {
        const auto& client = core.client().queue().records();
        if (!on_outcome)
            on_outcome = outcome_reporter(method);
        if (!client.on_publish)
            return post_message(number, {method, properties, body, client.bodies},
                                std::move(on_outcome));
        auto outbound = detail::observe_and_encode(client, method, properties, body);
        post_message(number, std::move(outbound.message),
                     detail::observed_callback<callback<publish_outcome>>{
                         std::move(on_outcome), std::move(outbound.observation)});
    }

    template <std::invocable<publish_outcome> Callback>
    void post_message(std::uint64_t number, detail::outgoing&& message, Callback&& on_outcome) {
        const auto key = loop.keep(std::forward<Callback>(on_outcome));
        const auto done = [this, key](publish_outcome&& outcome) {
            if (outcome.confirmed())
                ++unreported_confirm_count;
            loop.post([this, key, outcome = std::move(outcome)]() mutable {
                --unconfirmed_count;
                if (outcome.confirmed())
                    --unreported_confirm_count;
                (*loop.take(key))(std::move(outcome));
            });
        };
        ++unconfirmed_count;
        thread->post([this, number, message = std::move(message), done]() mutable {
            core.publish(number, std::move(message), done);
        });
    }

    /// The callback of a message that was published without one.
    callback<publish_outcome> outcome_reporter(const spec::basic::publish& method) const {
        return [this, exchange = std::string{method.exchange},
                key = std::string{method.routing_key}](const publish_outcome& outcome) {
            if (outcome.confirmed())
                return;
            const auto text = "a message for the exchange '" + exchange + "' with the key '" + key +
                              "' ended as " + to_string(outcome.status());
            const bool has_detail =
                outcome.code().message().find(outcome.text()) == std::string::npos;
            report(spec::basic::publish::name,
                   detail::failure_with(outcome.code(),
                                        has_detail ? text + ": " + outcome.text() : text));
        };
    }

    void report(std::string_view subject, const failure& fault) const {
        if (const auto handler = dispatch_queue::get(on_error); *handler)
            return (*handler)(fault);
        detail::print_to_stderr(std::string{subject} + ": " + describe(fault));
    }

    /// `on_error` is not told what a failure is about, so the queue's name is added to its text.
    void report_of_consumer(const std::string& queue, const char* event, failure fault) const {
        const auto subject = "the consumer of '" + printable(queue) + "'" + event;
        if (*dispatch_queue::get(on_error)) {
            auto reason = reason_of(fault);
            reason.text = reason.text.empty() ? subject : reason.text + " (" + subject + ")";
            fault.reason = std::make_shared<const close_reason>(std::move(reason));
        }
        report(subject, fault);
    }

    template <class Method>
    void settle(proto::channel_id channel, const Method& method) {
        thread->post([this, channel, method] {
            if (core.consumers().is_foreign(channel))
                loop.post([this] { report_foreign_delivery(Method::name); });
            else
                core.consumers().settle(channel, method);
        });
    }

    void report_foreign_delivery(std::string_view method) const {
        report(method, detail::failure_with(make_error_code(std::errc::invalid_argument),
                                            "settle a delivery on the client that received it"));
    }

    /// Postpones the deadline by the time of the flush, which has a limit of its own.
    void shut_down(time_point& deadline) {
        const auto command = [this] { core.shut_down(shutdown_time_max / 2); };
        if (unconfirmed_count == 0 && !status().has_made_copies)
            thread->post(command);
        else
            deadline += thread->post_and_wait(command);
        thread->join(deadline);
        if (const auto count = unconfirmed_count - unreported_confirm_count; count != 0)
            detail::print_to_stderr("a loop_client has ended with unconfirmed messages (" +
                                    std::to_string(count) +
                                    "); call close, and dispatch until is_closed");
    }

    loop_options options; ///< without its callbacks
    const std::shared_ptr<detail::client_thread> thread;
    dispatch_queue& loop;
    const dispatch_queue::key<failure_handler> on_error;
    const dispatch_queue::key<failure_handler> on_closed;
    detail::loop_core core;

    std::atomic<std::size_t> unconfirmed_count = 0;
    /// Of `unconfirmed_count`, the messages whose confirm has arrived but is not dispatched yet.
    std::atomic<std::size_t> unreported_confirm_count = 0;
    std::atomic<std::uint64_t> last_number = 0; ///< of a consumer or a publisher
    std::atomic<bool> is_closed = false;
    std::atomic<bool> is_in_run = false;
    const detail::process_mark origin{};
    /// Shuts the client down in `std::exit`, which does not destroy local variables.
    detail::exit_listener at_exit = [this](time_point& deadline) { shut_down(deadline); };
};

} // namespace taskwire
