#include <broker/carrier.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <utility>

namespace taskwire::tools {

namespace {

spec::basic::publish to_queue(std::string_view name) {
    return {.routing_key = name, .mandatory = true};
}

} // namespace

carrier::carrier(const strand& executor, const connect_options& to)
    : strand_(executor), to_(to), changed_(executor) {
    to_.protocol.connection_name += " (copies)";
    to_.protocol.request_timeout = answer_time_max;
    to_.protocol.close_timeout = close_time_max;
}

/// Who asks comes first: copies would never leave it a gap.
asio::awaitable<carrier::turn> carrier::take_turn(bool alone) {
    asking_count_ += alone ? 1 : 0;
    while (is_alone_ || (alone ? publishing_count_ : asking_count_) > 0)
        co_await changed_.wait();
    is_alone_ = alone;
    publishing_count_ += alone ? 0 : 1;
    co_return turn(*this, alone);
}

/// The broker's "no" to a question closes the channel, so none may come between opening and use.
asio::awaitable<carrier::turn> carrier::take_turn_to_publish() {
    {
        turn shared = co_await take_turn(false);
        if (is_open())
            co_return shared;
    }
    const turn alone = co_await take_turn(true);
    co_await open_if_closed();
    ++publishing_count_;
    co_return turn(*this, false);
}

void carrier::end_turn(bool was_alone) {
    --(was_alone ? asking_count_ : publishing_count_);
    is_alone_ = false;
    changed_.now();
}

/// Each connection has its own flag, because the end of a blocked connection is no "unblocked".
connect_options carrier::next_connect_options() {
    is_blocked_ = std::make_shared<bool>(false);
    connect_options result = to_;
    result.on_blocked = [is_blocked = is_blocked_,
                         report = to_.on_blocked](bool blocked, std::string_view reason) {
        *is_blocked = blocked;
        if (report)
            report(blocked, reason);
    };
    return result;
}

/// It may be lost while nobody uses it, and a task that goes back has only one attempt.
void carrier::watch_connection() {
    is_lost_ = std::make_shared<bool>(false);
    connection_.wait_closed([is_lost = is_lost_](const close_reason&) { *is_lost = true; });
}

asio::awaitable<void> carrier::open_if_closed() {
    if (is_open())
        co_return;
    publisher_ = {};
    ++generation_;
    if (connection_) {
        std::error_code lost; // since the last turn
        publisher_ = co_await publisher::open(connection_, {},
                                              asio::redirect_error(asio::use_awaitable, lost));
        if (publisher_)
            co_return;
    }
    if (has_ended_)
        throw error(failure{make_error_code(errc::cancelled)});
    lacks_channel_ = false;
    try {
        const connect_options to = next_connect_options();
        connection_ = co_await connection::connect(strand_, to);
        watch_connection();
        if (has_ended_) // meanwhile; the connection would keep the program from ending
            throw error(failure{make_error_code(errc::cancelled)});
        publisher_ = co_await publisher::open(connection_);
    } catch (const error& fault) {
        connection_ = {};
        lacks_channel_ = fault.code() == reply_code::not_allowed && fault.reason() != nullptr &&
                         fault.reason()->text.find("number of channels") != std::string::npos;
        throw;
    }
}

asio::awaitable<publish_outcome> carrier::publish(std::string_view queue, const message_copy& copy,
                                                  std::string_view body) {
    return publish(queue, copy.properties(), body);
}

asio::awaitable<publish_outcome> carrier::publish(std::string_view queue,
                                                  spec::basic::properties properties,
                                                  std::string_view body) {
    const turn shared = co_await take_turn_to_publish();
    const publisher on = publisher_;
    const std::uint64_t used = generation_;
    const spec::basic::publish method = to_queue(queue);
    auto outcome = co_await on.publish(method, properties, body);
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
    const turn alone = co_await take_turn(true);
    co_await open_if_closed();
    try {
        const spec::basic::get question{.queue = queue};
        got oldest = co_await publisher_.request(question);
        if (!oldest.empty) {
            if (takes(oldest.message))
                co_await publisher_.ack(oldest.message);
            else
                co_await publisher_.nack(oldest.message, true);
            const spec::basic::qos later{.prefetch_count = 1}; // its answer comes after that
            co_await publisher_.request(later);
        }
        co_return oldest;
    } catch (...) {
        publisher_ = {};
        throw;
    }
}

asio::awaitable<broker_version> carrier::version() {
    const turn alone = co_await take_turn(true);
    co_await open_if_closed();
    co_return version_of(connection_.server_properties());
}

asio::awaitable<channel> carrier::open_channel() {
    const turn alone = co_await take_turn(true);
    co_await open_if_closed();
    channel opened = co_await connection_.open_channel();
    co_return opened;
}

asio::awaitable<consumer> carrier::open_consumer(std::string queue, consumer_options options) {
    const turn alone = co_await take_turn(true);
    co_await open_if_closed();
    try {
        consumer opened = co_await consumer::open(connection_, queue, options);
        co_return opened;
    } catch (...) {
        publisher_ = {}; // a limit on channels closes the whole connection
        throw;
    }
}

asio::awaitable<void> carrier::rest() {
    publisher_ = {};
    if (const connection idle = std::exchange(connection_, {})) {
        std::error_code ended; // an error means that it is closed already
        co_await idle.close(asio::redirect_error(asio::use_awaitable, ended));
    }
}

void carrier::close() {
    has_ended_ = true;
    publisher_ = {};
    if (const connection idle = std::exchange(connection_, {}))
        idle.close(asio::detached);
}

} // namespace taskwire::tools
