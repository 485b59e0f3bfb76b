#include <broker/carrier.hpp>

#include <broker/errors.hpp>
#include <io/escalate.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <algorithm>
#include <exception>
#include <utility>

namespace taskwire::tools {

namespace {

spec::basic::publish to_queue(std::string_view name) {
    return {.routing_key = name, .mandatory = true};
}

} // namespace

carrier::carrier(const strand& executor, const connect_options& to)
    : strand_(executor), to_(to), idle_timer_(executor), changed_(executor) {
    to_.protocol.connection_name += " (copies)";
    to_.protocol.request_timeout = answer_time_max;
    to_.protocol.close_timeout = close_time_max;
}

/// Who asks comes first: copies would never leave it a gap.
asio::awaitable<carrier::turn> carrier::take_turn() {
    ++asking_count_;
    while (is_alone_ || publishing_count_ > 0)
        co_await changed_.wait();
    is_alone_ = true;
    co_return turn(*this, true);
}

/// The broker's "no" to a question closes the channel, so none may come between opening and use.
asio::awaitable<carrier::turn> carrier::take_turn_to_publish(std::size_t size) {
    for (const std::uint64_t place = arrival_count_++; served_count_ != place;)
        co_await changed_.wait();
    while (is_alone_ || asking_count_ > 0 ||
           (publishing_count_ > 0 && (is_proving_size_ || size > proven_size_ || !is_open())))
        co_await changed_.wait();
    if (++served_count_ != arrival_count_)
        changed_.now();
    is_proving_size_ = size > proven_size_;
    if (!is_open()) {
        const turn alone = co_await take_turn();
        co_await open_if_closed();
    }
    ++publishing_count_;
    co_return turn(*this, false);
}

void carrier::end_turn(bool was_alone) {
    --(was_alone ? asking_count_ : publishing_count_);
    is_alone_ = false;
    used_at_ = std::chrono::steady_clock::now();
    if (was_alone || publishing_count_ == 0)
        changed_.now();
}

asio::awaitable<void> carrier::connect_if_closed() {
    while (is_connecting_)
        co_await changed_.wait();
    if (!is_connected() && !has_ended_) {
        const auto state = std::make_shared<connection_state>();
        connect_options to = to_;
        to.on_blocked = [state, report = to_.on_blocked](bool blocked, std::string_view reason) {
            state->is_blocked = blocked;
            if (report)
                report(blocked, reason);
        };
        std::exception_ptr fault;
        is_connecting_ = true;
        try {
            connection_ = co_await connection::connect(strand_, to);
        } catch (...) {
            fault = std::current_exception();
        }
        is_connecting_ = false;
        changed_.now();
        escalate(fault);
        state_ = state;
        // It may be lost while nobody uses it, and a task that goes back has only one attempt.
        connection_.wait_closed([state](const close_reason&) { state->is_lost = true; });
    }
    if (has_ended_) { // perhaps meanwhile; a connection would keep the program from ending
        close();
        throw error(failure{make_error_code(errc::cancelled)});
    }
    used_at_ = std::chrono::steady_clock::now();
    watch_use();
}

/// Returns null if it has a connection of its own.
asio::awaitable<client> carrier::connect_or_borrow() {
    if (borrowed_ && !has_ended_)
        co_return borrowed_;
    client borrowed;
    try {
        co_await connect_if_closed();
    } catch (const error& fault) {
        if (fault.code() == reply_code::not_allowed && lend_)
            borrowed = lend_();
        if (!borrowed)
            throw;
    }
    co_return borrowed;
}

/// It tries once more if the connection has been lost since the last turn, or after making room.
asio::awaitable<void> carrier::open_if_closed() {
    for (bool is_first_try = true; !is_open(); is_first_try = false) {
        const bool was_connected = is_connected();
        publisher_ = {};
        ++generation_;
        lacks_channel_ = false;
        const client borrowed = co_await connect_or_borrow();
        if (borrowed) {
            const table server = co_await borrowed.server_properties();
            version_ = version_of(server);
            publisher_state_ = std::make_shared<connection_state>();
            publisher_ = co_await borrowed.open_publisher();
            co_return;
        }
        publisher_state_ = state_;
        version_ = version_of(connection_.server_properties());
        try {
            publisher_ = co_await publisher::open(connection_);
            co_return;
        } catch (const error& fault) {
            if (publisher_state_ == state_ && connection_)
                release_connection().close(asio::detached);
            lacks_channel_ = is_channel_limit(fault);
            if (!is_first_try || (!was_connected && !lacks_channel_))
                throw;
        }
        if (lacks_channel_ && make_room_)
            co_await make_room_();
    }
}

asio::awaitable<publish_outcome> carrier::publish(std::string_view queue, const message_copy& copy,
                                                  std::string_view body) {
    return publish(queue, copy.properties(), body);
}

asio::awaitable<publish_outcome> carrier::publish(std::string_view queue,
                                                  spec::basic::properties properties,
                                                  std::string_view body) {
    const turn shared = co_await take_turn_to_publish(body.size());
    const publisher on = publisher_;
    const std::uint64_t used = generation_;
    const spec::basic::publish method = to_queue(queue);
    auto outcome = co_await on.publish(method, properties, body);
    if (outcome.confirmed() || outcome.what() == publish_outcome::kind::returned)
        proven_size_ = std::max(proven_size_, body.size());
    const bool may_be_closed = outcome.what() == publish_outcome::kind::unknown ||
                               (outcome.what() == publish_outcome::kind::refused &&
                                outcome.code() != errc::header_exceeds_frame_max);
    if (may_be_closed && used == generation_)
        publisher_ = {};
    co_return outcome;
}

asio::awaitable<void> carrier::ready() {
    co_await open_if_closed();
    co_await publisher_.ready();
}

void carrier::publish(std::string_view queue, const spec::basic::properties& properties,
                      std::string_view body, std::function<void(const publish_outcome&)> done) {
    publisher_.publish(to_queue(queue), properties, body, std::move(done));
}

asio::awaitable<void> carrier::drain() {
    std::error_code ended; // then all have an outcome
    if (publisher_)
        co_await publisher_.drain(asio::redirect_error(asio::use_awaitable, ended));
}

asio::awaitable<got> carrier::get(std::string_view queue,
                                  std::function<bool(const delivery&)> takes) {
    const turn alone = co_await take_turn();
    co_await open_if_closed();
    try {
        const spec::basic::get question{.queue = queue};
        const publisher on = publisher_; // close() may come meanwhile
        got oldest = co_await on.request(question);
        if (!oldest.empty) {
            if (takes(oldest.message))
                co_await on.ack(oldest.message);
            else
                co_await on.nack(oldest.message, true);
            const spec::basic::qos later{.prefetch_count = 1}; // its answer comes after that
            co_await on.request(later);
        }
        co_return oldest;
    } catch (...) {
        publisher_ = {};
        throw;
    }
}

asio::awaitable<broker_version> carrier::version() {
    const turn alone = co_await take_turn();
    co_await open_if_closed();
    co_return version_;
}

asio::awaitable<channel> carrier::open_channel() {
    for (bool may_be_lost = is_connected();; may_be_lost = false) {
        co_await connect_if_closed();
        const std::shared_ptr<connection_state> used = state_;
        try {
            channel opened = co_await connection_.open_channel();
            co_return opened;
        } catch (const error& fault) {
            if (!may_be_lost || is_channel_limit(fault) ||
                fault.code() == errc::channels_exhausted || fault.code() == errc::request_timed_out)
                throw;
            used->is_lost = true; // by an earlier request; wait_closed() reports that only later
        }
    }
}

asio::awaitable<connection> carrier::share_connection() {
    co_await connect_if_closed();
    co_return connection_;
}

void carrier::close_when_idle(std::chrono::milliseconds time, std::function<bool()> is_needed) {
    idle_time_ = time;
    is_needed_ = std::move(is_needed);
}

void carrier::close_soon() {
    constexpr std::chrono::milliseconds time_left{250};
    if (!publisher_)
        used_at_ = std::chrono::steady_clock::now() + time_left - idle_time_;
    watch_use();
}

void carrier::watch_use() {
    if (!is_needed_ || !is_connected())
        return;
    const auto now = std::chrono::steady_clock::now();
    if (publishing_count_ + asking_count_ > 0 || user_token_.use_count() > 1 || is_needed_())
        used_at_ = now;
    if (now >= used_at_ + idle_time_)
        release_connection().close(asio::detached);
    else
        idle_timer_.ring_by(used_at_ + idle_time_, [this] { watch_use(); });
}

connection carrier::release_connection() {
    publisher_ = {};
    return std::exchange(connection_, {});
}

asio::awaitable<void> carrier::rest() {
    if (const connection idle = release_connection()) {
        std::error_code ended; // an error means that it is closed already
        co_await idle.close(asio::redirect_error(asio::use_awaitable, ended));
    }
}

void carrier::close() {
    has_ended_ = true;
    idle_timer_.stop();
    if (const connection idle = release_connection())
        idle.close(asio::detached);
}

} // namespace taskwire::tools
