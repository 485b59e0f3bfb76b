#include <commands/producer/reply_consumer.hpp>

#include <queues/broker/errors.hpp>
#include <queues/broker/publishing.hpp>

#include <asio/detached.hpp>

#include <format>
#include <utility>
#include <variant>

namespace taskwire::tools::producer {

reply_consumer::reply_consumer(const strand& executor, const producer_options& options,
                               connection_pool& pool, reporter& log, handlers callbacks)
    : options_(options),
      pool_(pool),
      log_(log),
      handlers_(std::move(callbacks)),
      context_(make_advice_context(log.tool(), pool.broker(), options.queue)),
      watch_(executor, log, context_, options.shared.reconnect.value_or(wait_reconnect_default)),
      changed_(executor) {
    client_options_.recovery.reconnect_for =
        options.shared.reconnect.value_or(wait_reconnect_default).at_most;
    client_options_.recovery.start_for = std::chrono::milliseconds::zero();
    client_options_.on_event = [this](const any_client_event& event) { on_event(event); };
    watch_.set_quiet(true);
}

asio::awaitable<std::optional<advice>> reply_consumer::open() {
    try {
        client_ = co_await pool_.open_client(purpose::replies, client_options_);
        reply_queues::handlers queue_handlers{
            .on_reply = handlers_.on_reply,
            .on_change = [this] { is_open_ ? handlers_.on_change() : changed_.now(); },
            .on_attempt = std::bind_front(&reply_consumer::on_attempt, this),
            .on_lost = [this](const auto& queue, const failure& cause,
                              bool) { on_lost(queue, cause); },
            .is_awaited_up_to = handlers_.is_awaited_up_to};
        queues_ =
            std::make_shared<reply_queues>(client_.shared().core(), options_.queue,
                                           options_.reply_queue_type, std::move(queue_handlers));
        watch_.on_opened();
        client_.wait_closed([this](const close_reason& cause) {
            watch_.on_ended();
            queues_->stop();
            give_up(advise(cause, context_));
        });
    } catch (const error& fault) {
        give_up(advise(fault, context_));
    }
    while (!obstacle_ && !prepare())
        co_await changed_.wait();
    is_open_ = !obstacle_;
    if (obstacle_)
        obstacle_->problem.insert(0, "--wait needs a queue for the replies: ");
    co_return obstacle_;
}

void reply_consumer::on_event(const any_client_event& event) {
    if (std::holds_alternative<client_event::lost>(event))
        last_task_before_loss_ = latest_task_;
    watch_.on_event(event);
}

void reply_consumer::leave_host(std::string_view host) const {
    if (client_)
        client_.shared().core()->leave_host(host);
}

std::string reply_consumer::describe_outage() const {
    if (handlers_.is_awaited_up_to(queues_->last_stranded_call()))
        return "the node of the reply queue was down" + unavailable_answer_;
    if (handlers_.is_awaited_up_to(last_task_before_loss_))
        return "the connection was lost, so the node of the reply queue may have been down";
    return {};
}

void reply_consumer::on_attempt(const reply_queues::address& queue, const failure& outcome) {
    if (!outcome) {
        names_.insert(queue.name);
        if (unavailable_since_.erase(queue.name) > 0)
            log_.info(std::format("queue '{}' is back", queue.name));
        return log_.detail(std::format("replies go to '{}'", queue.name));
    }
    if (!is_open_)
        return on_lost(queue, outcome);
    if (!is_away(error{outcome}))
        return;
    if (const close_reason reason = reason_of(outcome); reason.by_peer)
        unavailable_answer_ = std::format(" (the broker said: {})", parse_refusal(reason).words);
    const time_point now = std::chrono::steady_clock::now();
    const auto [since, is_first] = unavailable_since_.emplace(queue.name, now);
    const std::string problem = std::format("the reply queue '{}' is unavailable", queue.name);
    const auto limit = client_options_.recovery.reconnect_for;
    if (limit && now - since->second >= *limit && handlers_.is_awaited_up_to(queue.last_call))
        give_up({problem + unavailable_answer_,
                 "start its node, and look for these tasks with taskwire failed"});
    else if (is_first)
        log_.warning(problem + "; trying again, while new tasks get another one");
}

void reply_consumer::on_lost(const reply_queues::address& queue, const failure& cause) {
    context_.queue = queue.name;
    if (cause.code == reply_code::not_found && is_open_)
        give_up({std::format("the reply queue '{}' was deleted, or has expired", queue.name), {}});
    else
        give_up(advise(error{cause}, context_));
}

void reply_consumer::give_up(const advice& cause) {
    if (std::exchange(is_open_, false))
        handlers_.on_lost(cause);
    obstacle_ = obstacle_.value_or(cause);
    changed_.now();
}

asio::awaitable<bool> reply_consumer::is_drained() {
    std::optional<bool> answer;
    queues_->check_drained([&](bool is_drained) {
        answer = is_drained;
        changed_.now();
    });
    while (!answer.has_value())
        co_await changed_.wait();
    co_return *answer;
}

asio::awaitable<void> reply_consumer::close() {
    is_open_ = false;
    if (!client_)
        co_return;
    bool is_closed = false;
    queues_->close([&] {
        is_closed = true;
        changed_.now();
    });
    while (!is_closed)
        co_await changed_.wait();
    close_at_once(client_, asio::detached);
}

} // namespace taskwire::tools::producer
