// The program's side of a loop_client: each call becomes a command for the client's thread, and
// each result a job for the loop.
#include <taskwire/loop_client.hpp>

#include <taskwire/channel.hpp>
#include <taskwire/detail/handlers/handler_observer.hpp>
#include <taskwire/detail/loop/loop_state.hpp>

namespace taskwire {
namespace {

using detail::dispatch_queue;

detail::loop_reply copy_reply(method_id request, const proto::event::reply& reply,
                              const detail::client_core& client) {
    auto& shared = client.queue().records();
    if (request == spec::queue::declare::id)
        return {.queue = detail::reply_of<spec::queue::declare>::read(reply, shared)};
    if (request == spec::basic::get::id)
        return {.message = detail::reply_of<spec::basic::get>::read(reply, shared)};
    return {.arguments = std::string{reply.arguments}};
}

void require_argument(bool is_valid, const char* advice) {
    if (!is_valid)
        throw error{detail::failure_with(make_error_code(std::errc::invalid_argument), advice)};
}

} // namespace

loop_client::loop_client(client_options options, loop_options loop)
    : state_(std::make_shared<state>(std::move(options), std::move(loop))) {
    auto& self = *state_;
    detail::process_mark::watch_forks();
    detail::notify_at_exit(std::shared_ptr<detail::exit_listener>{state_, &self.at_exit});
    self.thread->post([&self] {
        self.core.start([&self](const failure& reason) {
            self.loop.post([&self, reason] {
                self.is_closed = true;
                self.complete(self.on_closed, "the client has ended", reason);
            });
        });
    });
    self.thread->start(state_);
}

/// In a forked child the state is never destroyed: the parent's thread still owns it.
loop_client::~loop_client() {
    if (state_->origin.is_inherited())
        return;
    const detail::cancellation_deferred uninterrupted;
    state_->core.consumers().stop_handing_over();
    state_->loop.close();
    auto deadline = detail::deadline_after(state::shutdown_time_max);
    state_->shut_down(deadline);
}

loop_client::state& loop_client::usable_state() const {
    if (state_->origin.is_inherited())
        detail::throw_unusable_handle(/*is_empty=*/false);
    return *state_;
}

#if !defined(_WIN32)
int loop_client::descriptor() const {
    return usable_state().loop.descriptor();
}
#endif

bool loop_client::dispatch() {
    auto& self = usable_state();
    const auto owner = state_; // a callback may destroy this client
    return self.dispatch();
}

void loop_client::run(const wait_limit& limit) {
    auto& self = usable_state();
    const auto owner = state_; // a callback may destroy this client
    self.run_until(detail::deadline_after(limit.time_left().value_or(wait_limit::no_limit)),
                   limit.token());
}

void loop_client::send(proto::encoded_method method,
                       callback<const failure&, detail::loop_reply&&> on_reply) {
    auto& self = usable_state();
    const auto done = [&self, id = method.id, key = self.loop.keep(std::move(on_reply))](
                          const failure& fault, const proto::event::reply* answer) {
        auto copy = fault ? detail::loop_reply{} : copy_reply(id, *answer, self.core.client());
        if (id == spec::basic::get::id)
            self.core.consumers().record_origin(copy.message.message.channel());
        self.loop.post([&self, id, key, fault, copy = std::move(copy)]() mutable {
            self.complete(key, spec::method_name(id), fault, std::move(copy));
        });
    };
    self.thread->post([&self, method = std::move(method), done]() mutable {
        self.core.request(std::move(method), done);
    });
}

void loop_client::request(const spec::basic::get& method, callback<const failure&, got> on_reply) {
    require_argument(static_cast<bool>(on_reply), "basic.get needs a callback");
    send(proto::encode_method(method),
         [done = std::move(on_reply)](const failure& fault, detail::loop_reply&& answer) mutable {
             done(fault, std::move(answer.message));
         });
}

void loop_client::queue_name(std::string_view declared,
                             callback<const failure&, std::string> on_name) {
    auto& self = usable_state();
    const auto done = [&self, key = self.loop.keep(std::move(on_name))](const failure& fault,
                                                                        const std::string& name) {
        self.loop.post(
            [&self, key, fault, name] { self.complete(key, "queue_name", fault, name); });
    };
    self.thread->post(
        [&self, name = std::string{declared}, done] { self.core.client().queue_name(name, done); });
}

void loop_client::server_properties(callback<const failure&, table> on_properties) {
    auto& self = usable_state();
    const auto done = [&self, key = self.loop.keep(std::move(on_properties))](
                          const failure& fault, const table& properties) {
        self.loop.post([&self, key, fault, properties] {
            self.complete(key, "server_properties", fault, properties);
        });
    };
    self.thread->post([&self, done] { self.core.client().server_properties(done); });
}

void loop_client::publish_offered(const spec::basic::publish& method,
                                  const spec::basic::properties& properties,
                                  const detail::offered_body& body,
                                  callback<publish_outcome> on_outcome) {
    usable_state().publish(detail::loop_core::default_publisher, method, properties, body,
                           std::move(on_outcome));
}

struct loop_client::publisher::link {
    link(const std::shared_ptr<state>& client, std::uint64_t id) : owner(client), number(id) {}
    link(const link&) = delete;
    link& operator=(const link&) = delete;
    ~link() {
        if (const auto client = owner.lock(); client && !client->origin.is_inherited())
            client->thread->post([&core = client->core, id = number] { core.close_publisher(id); });
    }

    std::weak_ptr<state> owner;
    std::uint64_t number;
};

loop_client::publisher loop_client::open_publisher(const publisher_options& options) {
    auto& self = usable_state();
    const auto number = ++self.last_number;
    self.thread->post([&self, number, options] { self.core.open_publisher(number, options); });
    publisher opened;
    opened.link_ = std::make_shared<publisher::link>(state_, number);
    return opened;
}

void loop_client::publisher::publish_offered(const spec::basic::publish& method,
                                             const spec::basic::properties& properties,
                                             const detail::offered_body& body,
                                             callback<publish_outcome> on_outcome) const {
    const auto client = link_ ? link_->owner.lock() : nullptr;
    if (!link_ || (client && client->origin.is_inherited()))
        detail::throw_unusable_handle(!link_);
    require_argument(client != nullptr, "a publisher cannot outlive its loop_client");
    client->publish(link_->number, method, properties, body, std::move(on_outcome));
}

std::size_t loop_client::unconfirmed_count() const {
    return usable_state().unconfirmed_count;
}

loop_client::consumer_id loop_client::consume(std::string_view queue,
                                              const consumer_options& options,
                                              callback<delivery> on_delivery,
                                              callback<const failure&> on_end) {
    auto& self = usable_state();
    require_argument(static_cast<bool>(on_delivery), "consume needs a callback for deliveries");
    require_argument(!queue.empty(),
                     "consume needs a queue; a server-named one is in its declaration's reply");
    require_argument(queue != "amq.rabbitmq.reply-to",
                     "a loop_client has no direct reply-to; declare a reply queue");
    require_argument(!options.on_demand, "a loop_client has no on_demand; set prefetch_count");
    const auto delivery_key = self.loop.keep(std::move(on_delivery));
    detail::loop_consumers::handlers program;
    const detail::handler_observer observer{self.core.client().queue().records(),
                                            std::string{queue}};
    program.on_delivery = [delivery_key, observer](delivery&& message) {
        observer.call({&message, 1}, [&] {
            dispatch_queue::get(delivery_key)->call_in_place(std::move(message));
        });
    };
    program.on_end = [&self, delivery_key, end_key = self.loop.keep(std::move(on_end)),
                      name = std::string{queue}](const failure& reason) {
        self.loop.post([&self, delivery_key, end_key, name, reason] {
            const auto finished_callback = self.loop.take(delivery_key);
            if (const auto done = self.loop.take(end_key); *done)
                (*done)(reason);
            else if (reason)
                self.report_of_consumer(name, " has ended", reason);
        });
    };
    program.on_exception = [&self, name = std::string{queue}](const failure& fault) {
        self.loop.post([&self, name, fault] { self.report_of_consumer(name, "", fault); });
    };
    if (self.options.on_throw || self.options.attempts_max != 0)
        program.retries = run_options{.on_throw = self.options.on_throw.value_or(on_throw::requeue),
                                      .requeue_pause = self.options.requeue_pause,
                                      .attempts_max = self.options.attempts_max};
    const auto number = ++self.last_number;
    self.thread->post([&self, number, subscription = detail::consumer_request{queue, options},
                       program] { self.core.consume(number, subscription, program); });
    return {number};
}

void loop_client::cancel(consumer_id consumer) {
    auto& self = usable_state();
    self.thread->post(
        [&self, consumer] { self.core.cancel(consumer.number, self.options.drain_timeout); });
}

void loop_client::pause(consumer_id consumer, callback<const failure&> on_done) {
    usable_state().change_consumer(consumer, &detail::consumer_core::aim_for,
                                   proto::subscription::aim::rest, std::move(on_done));
}

void loop_client::resume(consumer_id consumer, callback<const failure&> on_done) {
    usable_state().change_consumer(consumer, &detail::consumer_core::aim_for,
                                   proto::subscription::aim::consume, std::move(on_done));
}

void loop_client::set_prefetch(consumer_id consumer, std::uint16_t count,
                               callback<const failure&> on_done) {
    usable_state().change_consumer(consumer, &detail::consumer_core::set_prefetch, count,
                                   std::move(on_done));
}

void loop_client::consumer_tag(consumer_id consumer, callback<const failure&, std::string> on_tag) {
    auto& self = usable_state();
    const auto tag = std::make_shared<std::string>();
    const auto read = [tag](detail::consumer_core& target, detail::close_callback on_read) {
        target.report_tag([&](const failure& fault, std::string present) {
            *tag = std::move(present);
            on_read(fault);
        });
    };
    const auto done = [&self, tag, key = self.loop.keep(std::move(on_tag))](const failure& fault) {
        self.loop.post(
            [&self, tag, key, fault] { self.complete(key, "consumer_tag", fault, *tag); });
    };
    self.thread->post(
        [&self, consumer, read, done] { self.core.change_consumer(consumer.number, read, done); });
}

void loop_client::ack(delivery_id message) {
    usable_state().settle(message.channel, spec::basic::ack{message.delivery_tag});
}

void loop_client::ack_up_to(delivery_id message) {
    usable_state().settle(message.channel, spec::basic::ack{message.delivery_tag, true});
}

void loop_client::nack(delivery_id message, bool requeue) {
    usable_state().settle(message.channel, spec::basic::nack{message.delivery_tag, false, requeue});
}

void loop_client::nack_up_to(delivery_id message, bool requeue) {
    usable_state().settle(message.channel, spec::basic::nack{message.delivery_tag, true, requeue});
}

void loop_client::reject(delivery_id message, bool requeue) {
    usable_state().settle(message.channel, spec::basic::reject{message.delivery_tag, requeue});
}

void loop_client::update_secret(std::string_view new_secret, std::string_view reason,
                                callback<const failure&> on_done) {
    auto& self = usable_state();
    auto method = proto::encode_method(spec::connection::update_secret{new_secret, reason});
    self.thread->post([&self, method = std::move(method),
                       done = self.completion(std::move(on_done), "update_secret")]() mutable {
        self.core.client().update_secret(std::move(method), 0, done);
    });
}

void loop_client::read_counters(callback<const counters&> on_counters) {
    auto& self = usable_state();
    require_argument(static_cast<bool>(on_counters), "read_counters needs a callback");
    self.thread->post([&self, key = self.loop.keep(std::move(on_counters))] {
        self.loop.post([&self, key, snapshot = self.core.client().read_counters()] {
            (*self.loop.take(key))(snapshot);
        });
    });
}

bool loop_client::is_connected() const {
    return usable_state().status().is_connected;
}

bool loop_client::is_blocked() const {
    return usable_state().status().is_blocked;
}

void loop_client::close() {
    auto& self = usable_state();
    self.core.consumers().stop_handing_over();
    self.thread->post([&self] { self.core.close(self.options.drain_timeout); });
}

bool loop_client::is_closed() const {
    return usable_state().is_closed;
}

} // namespace taskwire
