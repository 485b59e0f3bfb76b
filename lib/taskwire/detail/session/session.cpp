#include <taskwire/detail/session/session.hpp>

#include <algorithm>
#include <atomic>
#include <cassert>
#include <optional>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/epoch_range.hpp>

namespace taskwire::detail {
namespace {

/// Pieces in one vectored write; Asio passes no more to the system.
constexpr std::size_t pieces_max = 64;

} // namespace

/// Every connection of the process has epochs of its own, so that no delivery can be settled on
/// another connection's channel.
proto::connection session::new_machine() const {
    static std::atomic<std::uint64_t> connections{0};
    auto options = options_.protocol;
    options.epoch_first = first_epoch_of(++connections);
    proto::connection machine{std::move(options), now()};
    if (auto* const blocks = bodies().blocks())
        machine.use_pool(*blocks);
    return machine;
}

session::session(std::shared_ptr<completion_queue> queue, connect_options options,
                 const callback_host* host)
    : connection_core(std::move(queue)),
      options_(std::move(options)),
      host_(host),
      stream_(get_strand()),
      timer_(get_strand()),
      renewal_timer_(get_strand()),
      machine_(new_machine()) {}

/// The io_context is being destroyed: drops the waiting handlers, which own handles on this
/// session. After the connection's end only those of later calls still wait.
void session::abandon() {
    state_ = state::finished;
    opened_.abandon();
    close_waiters_.abandon();
    write_waiters_.abandon();
    number_waiters_.abandon();
    const auto requests = std::exchange(requests_, {});
    for (const auto& each : std::exchange(channels_, {}))
        if (each)
            each->abandon();
}

void session::read() {
    if (pending_.read)
        return;
    pending_.read = true;
    room_.clear();
    for (const auto piece : machine_.inputs())
        room_.emplace_back(piece.data(), piece.size());
    if (auto* left = queue().get_errands(); left != nullptr && !left->read)
        left->read = running();
    else
        read_in_reactor();
}

void session::read_in_reactor() {
    stream_.async_read_some(room_, [self = running()](std::error_code fault, std::size_t size) {
        self->on_read(fault, size);
    });
}

void session::on_read(std::error_code fault, std::size_t size) {
    pending_.read = false;
    if (state_ == state::moving_on)
        return move_on_when_idle();
    if (is_finished())
        return;
    counted().bytes_received += size;
    if (fault)
        machine_.on_lost(fault);
    else
        machine_.received(size, moved_at_ = now());
    turn();
}

/// While it exists commands need not ask for a turn. When a handler's exception ends the turn,
/// another one follows.
class session::turn_scope {
  public:
    explicit turn_scope(session& of) : session_(of) { session_.in_turn_ = true; }
    turn_scope(const turn_scope&) = delete;
    turn_scope& operator=(const turn_scope&) = delete;
    ~turn_scope() {
        session_.in_turn_ = false;
        if (!completed_)
            session_.ask_for_turn(); // a write could throw, too
    }
    void complete() { completed_ = true; }

  private:
    session& session_;
    bool completed_ = false;
};

/// Events first, then their completions, whose commands can cause further events; writes last.
void session::turn() {
    turn_scope scope{*this};
    const completion_queue::turn begun{queue()};
    if (has_awaited_room())
        tell_writable();
    drain_events();
    queue().run();
    drain_events();
    flush();
    if (state_ == state::running) {
        arm_timer();
        if (input_holders_ == 0 || has_ended()) // a closing connection drops what it reads
            read();
    }
    scope.complete();
}

/// For commands from outside of a turn: one turn for all of them.
void session::post_turn() {
    if (auto* left = queue().get_errands(); left != nullptr && !left->turn)
        left->turn = running();
    else
        asio::post(get_strand(), [self = running()] { self->on_turn(); });
    pending_.turn = true;
}

void session::flush() {
    if (pending_.write || !has_stream())
        return;
    for (auto output = machine_.output(); !output.empty(); output = machine_.output()) {
        gather(output);
        const auto size = stream_.write_now(pieces_);
        if (size == 0)
            return write_rest();
        note_sent(size);
    }
    if (!write_waiters_.empty()) [[unlikely]]
        write_waiters_.complete_all({});
    if (state_ == state::draining)
        finish();
}

/// Collects the pieces for the next vectored write.
void session::gather(std::span<const std::string_view> output) {
    pieces_.clear();
    for (const auto piece : output.subspan(0, std::min(output.size(), pieces_max)))
        pieces_.emplace_back(piece.data(), piece.size());
}

void session::note_sent(std::size_t size) {
    counted().bytes_sent += size;
    machine_.sent(size, moved_at_ = now());
    unsent_bodies_.on_sent(size);
    if (has_awaited_room() && !pending_.turn)
        post_turn();
}

/// Writes the rest once the socket takes more.
void session::write_rest() {
    gather(machine_.lasting_output());
    pending_.write = true;
    stream_.async_write_some(pieces_, [self = running()](std::error_code fault, std::size_t size) {
        self->on_written(fault, size);
    });
}

void session::on_written(std::error_code fault, std::size_t size) {
    pending_.write = false;
    if (state_ == state::moving_on)
        return move_on_when_idle();
    if (is_finished())
        return unsent_bodies_.clear();
    if (!fault)
        note_sent(size);
    else if (state_ == state::draining)
        return finish();
    // A failed write does not end the connection: what the peer sent before is still to be read.
    if (!fault)
        flush();
}

/// Keeps a timer that will fire too early: it then finds the later deadline. While nothing is read
/// the timer may be the last of the loops, and waits even without a deadline.
void session::arm_timer() {
    const auto latest = input_holders_ != 0 ? never - duration{1} : never;
    const auto deadline = std::min({machine_.deadline(), bodies().schedule_trim(), latest});
    if (deadline == never || armed_for_ <= deadline)
        return;
    armed_for_ = deadline;
    timer_.expires_at(deadline);
    timer_.async_wait([self = running()](std::error_code fault) {
        if (!fault)
            self->on_timer();
    });
}

void session::on_timer() {
    if (!has_stream() || now() < timer_.expiry())
        return; // set again after this call was posted
    armed_for_ = never;
    if (state_ == state::draining)
        return finish(); // the last bytes were not written in time
    const auto instant = now();
    if (instant >= machine_.deadline())
        machine_.on_deadline(instant);
    bodies().trim(instant);
    turn();
}

/// Closes the socket, once the machine is closed and its last output is written or lost.
void session::finish() {
    if (is_finished())
        return;
    assert(reason_ != nullptr);
    state_ = state::finished;
    timer_.cancel();
    renewal_timer_.cancel();
    stop_connecting();
    stream_.close();
    if (!pending_.write)
        unsent_bodies_.clear();
    bodies().clear();
    write_waiters_.complete_all({});
    complete_later(close_waiters_, {{}, reason_});
}

/// Completes them after the present transition: a client then goes on with another session.
void session::complete_later(waiters<>& which, failure why) {
    if (!which.empty())
        queue().push([due = std::exchange(which, {}), why = std::move(why)]() mutable {
            due.complete_all(why);
        });
}

void session::open_channel(operation_id operation, channel_callback done) {
    if (!machine_.has_free_channel() && machine_.has_closing_channel())
        return number_waiters_.add(operation, std::move(done));
    const auto opening = machine_.open_channel(now());
    const auto core = std::make_shared<channel_core>(shared_from_this(), opening.channel);
    auto opened = [core, done = std::move(done)](const failure& what,
                                                 const proto::event::reply*) mutable {
        if (what) // no handle will exist that could close it
            core->owner().close_channel(core->id());
        done(what, what ? nullptr : core);
    };
    requests_.emplace(opening.request, waiting_request{operation, std::move(opened)});
    if (opening.channel.number != 0) {
        if (channels_.size() <= opening.channel.number)
            channels_.resize(opening.channel.number + std::size_t{1});
        channels_[opening.channel.number] = core;
    }
    after_command();
}

void session::request(proto::channel_id where, proto::encoded_method method, operation_id operation,
                      reply_callback done) {
    const auto id = machine_.request(where, std::move(method), now());
    requests_.emplace(id, waiting_request{operation, std::move(done)});
    after_command();
}

proto::publish_result session::publish(proto::channel_id where, const proto::message_head& head,
                                       const offered_body& body) {
    if (head.is_mandatory() && facts_.counts_direct_replies_as_unroutable)
        if (const auto result = publish_if_direct_reply(where, head, body))
            return *result;
    ask_for_turn(); // first: if there is no memory for the message, the turn reports the end
    if (body.is_large())
        return publish_large(where, head, body);
    const auto result = machine_.publish(where, head, body.bytes());
    write_early();
    counted().published += result.error ? 0U : 1U;
    return result;
}

/// Not as mandatory, because this broker would return the reply although it delivers it.
std::optional<proto::publish_result>
session::publish_if_direct_reply(proto::channel_id where, const proto::message_head& head,
                                 const offered_body& body) {
    if (!is_direct_reply(head.method()))
        return std::nullopt;
    return publish(where, {without_mandatory(head.method()), head.properties()}, body);
}

proto::publish_result session::publish_large(proto::channel_id where,
                                             const proto::message_head& head,
                                             const offered_body& body) {
    std::optional<proto::lent_body> lent; // until the socket has taken what it takes at once
    proto::publish_result result;
    if (auto* const text = body.given_string()) {
        result = machine_.publish(where, head, std::move(*text));
    } else if (const auto* const shared = body.shared(); shared != nullptr && shared->owner) {
        unsent_bodies_.add(shared->owner);
        result = machine_.publish(where, head, proto::lasting_body{shared->bytes});
        if (result.error)
            unsent_bodies_.on_refused();
        else
            unsent_bodies_.on_queued(machine_.queued_bytes());
    } else {
        result = machine_.publish(where, head, lent.emplace(machine_, body.bytes()));
    }
    counted().published += result.error ? 0U : 1U;
    write_early();
    return result;
}

counters session::read_counters() const {
    auto result = counted();
    for (const auto& each : channels_)
        if (each) {
            result.in_flight += machine_.unconfirmed_count(each->id());
            result.unacknowledged += machine_.unacknowledged_count(each->id());
        }
    return result;
}

void session::hold_input_up(bool on) {
    assert(on || input_holders_ != 0);
    input_holders_ = on ? input_holders_ + 1 : input_holders_ - 1;
    machine_.set_reading(input_holders_ == 0, now());
    ask_for_turn();
}

/// A broker that has confirmed nothing for all of a stop's time is unlikely to answer a close, and
/// the program's grace period is nearly over.
void session::shorten_late_close() {
    if (const auto& time = queue().records().stop_time; time && time->is_used_up())
        machine_.limit_close_timeout(std::chrono::seconds{1});
}

void session::close_channel(proto::channel_id where) {
    shorten_late_close();
    if (auto* core = find(where))
        core->on_closing();
    machine_.close_channel(where, now());
    after_command();
}

void session::report_close(operation_id operation, close_callback done) {
    if (done)
        wait_closed(operation, [done = std::move(done)](const failure& ending) mutable {
            const auto unread = close_outcome(ending.reason);
            done(unread ? unread : ending);
        });
}

void session::close(operation_id operation, close_callback done) {
    report_close(operation, std::move(done));
    shorten_late_close();
    untried_.clear(); // the end of this host must not lead to the next one
    options_.endpoints.resize(std::min(options_.endpoints.size(), endpoint_ + 1));
    if (state_ == state::connecting) {
        machine_.close(now());
        drain_events();
        finish();
    } else if (state_ == state::moving_on) {
        complete_later(opened_, {reason_->code, reason_});
        finish();
    } else if (state_ == state::running) {
        prepare_last_write();
        for (const auto& each : channels_)
            if (each)
                each->on_closing();
        machine_.close(now());
        after_command();
    }
}

void session::prepare_last_write() {
    for (const auto& each : channels_)
        if (each)
            each->on_last_write();
}

void session::wait_closed(operation_id operation, close_callback done) {
    close_waiters_.add(operation, std::move(done));
    if (is_finished())
        complete_later(close_waiters_, {{}, reason_});
}

void session::wait_written(close_callback done) {
    if (!has_stream())
        return done({});
    write_waiters_.add(0, std::move(done));
    flush();
}

/// A socket that is closed with unread input resets the connection, and the broker then drops what
/// it has not read. Cancelling an unknown consumer is a round trip that changes nothing and needs
/// no permission.
/// *Source*: RabbitMQ, rabbit_channel.erl, basic.cancel.
void session::wait_processed(close_callback done) {
    struct countdown {
        std::size_t left;
        close_callback done;
    };
    const auto pending = std::make_shared<countdown>(countdown{1, std::move(done)});
    const auto count = [pending](const failure&) {
        if (--pending->left == 0)
            pending->done({});
    };
    const spec::basic::cancel round_trip{.consumer_tag = "amq.taskwire-round-trip"};
    for (const auto& channel : std::vector(channels_)) {
        if (!channel)
            continue;
        ++pending->left;
        channel->request(proto::encode_method(round_trip), 0,
                         [channel, count](const failure& what, const proto::event::reply*) {
                             if (what) // it is closing, which is a round trip too
                                 channel->close(0, count);
                             else
                                 count({});
                         });
    }
    wait_written(count);
}

void session::cancel(operation_id operation) {
    if (opened_.cancel(operation))
        return close(0, {}); // nobody waits for the connection any more
    for (auto each = requests_.begin(); each != requests_.end(); ++each)
        if (each->second.operation == operation) {
            auto done = std::move(each->second.done);
            requests_.erase(each);
            return done({make_error_code(asio::error::operation_aborted)}, nullptr);
        }
    if (!number_waiters_.cancel(operation))
        close_waiters_.cancel(operation);
}

} // namespace taskwire::detail
