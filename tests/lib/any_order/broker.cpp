#include "broker.hpp"

#include <algorithm>
#include <array>

namespace taskwire::test {
namespace {

namespace c = spec::connection;
namespace ch = spec::channel;
namespace b = spec::basic;

/// Few channels, so that clients use them up.
constexpr std::uint16_t channel_max = 6;

/// How brokers refuse: some refusals pass by themselves, others blame a method or nobody.
struct refusal {
    std::uint16_t code;
    const char* text;
};
constexpr std::array channel_refusals{
    refusal{404, "NOT_FOUND - no exchange 'missing' in vhost '/'"},
    refusal{404, "NOT_FOUND - queue 'jobs' in vhost '/' process is stopped by supervisor"},
    refusal{406, "PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out"},
    refusal{405, "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue 'jobs'"},
};
constexpr std::array connection_refusals{
    refusal{320, "CONNECTION_FORCED - broker forced connection closure"},
    refusal{541, "INTERNAL_ERROR"},
    refusal{540, "NOT_IMPLEMENTED - immediate=true"},
    refusal{530, "NOT_ALLOWED - connection limit is reached"},
};

/// The first short string of arguments that begin with a reserved field.
std::string first_name(std::string_view arguments, std::size_t at) {
    const auto size = static_cast<std::uint8_t>(arguments.at(at));
    return std::string{arguments.substr(at + 1, size)};
}

} // namespace

void fickle_broker::become_honest() {
    is_honest_ = true;
    for (const auto& each : sessions_) {
        if (each->now != stage::open)
            continue;
        if (std::exchange(each->is_blocked, false))
            each->far.send(0, c::unblocked{});
        for (auto& [number, on] : each->channels) {
            if (on.is_closing)
                continue;
            if (std::exchange(on.is_stopped, false))
                each->far.send(number, ch::flow{true});
            settle(*each, number);
        }
    }
}

bool fickle_broker::accept() {
    if (!listener_.is_wanted())
        return false;
    sessions_.push_back(std::make_unique<session>(listener_.accept()));
    return true;
}

void fickle_broker::act() {
    accept();
    std::erase_if(sessions_, [](const auto& each) { return each->now == stage::over; });
    if (sessions_.empty())
        return;
    auto& chosen = *sessions_[roll_.below(sessions_.size())];
    if (roll_.chance(30))
        return act_unasked(chosen);
    for (auto left = roll_.between(1, 4); left > 0 && answer_next(chosen); --left) {
    }
}

bool fickle_broker::answer_all() {
    bool was_asked = accept();
    for (const auto& each : sessions_)
        while (answer_next(*each))
            was_asked = true;
    std::erase_if(sessions_, [](const auto& each) { return each->now == stage::over; });
    return was_asked;
}

/// False when there is nothing to answer.
bool fickle_broker::answer_next(session& of) {
    if (of.now == stage::over || !of.far.has_next_frame())
        return false;
    if (of.now == stage::greeting)
        return greet(of);
    const auto in = of.far.next_frame();
    if (!in)
        return hang_up(of);
    if (!is_honest_ && roll_.chance(fault_percent_))
        fail(of, *in);
    else
        answer(of, *in);
    return true;
}

bool fickle_broker::greet(session& of) {
    try {
        of.far.expect_header();
    } catch (const unexpected&) { // it has hung up
        return hang_up(of);
    }
    of.now = stage::login;
    of.far.send_start();
    return true;
}

bool fickle_broker::hang_up(session& of) {
    of.now = stage::over;
    of.far.hang_up();
    return false;
}

void fickle_broker::answer(session& of, const peer::any_frame& in) {
    if (in.method == c::close::id || in.method == c::close_ok::id) {
        if (in.method == c::close::id)
            of.far.send(0, c::close_ok{});
        of.now = stage::over;
        return of.far.hang_up();
    }
    if (of.now == stage::closing)
        return;
    if (in.type == frame_type::body) // ours have one frame
        return on_message(of, in.channel);
    if (in.type != frame_type::method)
        return;
    if (in.channel == 0)
        return on_login(of, in.method);
    if (in.method == ch::open::id) {
        of.channels[in.channel] = {};
        return of.far.send(in.channel, ch::open_ok{});
    }
    const bool was_closing = of.channels.at(in.channel).is_closing;
    if (in.method == ch::close::id)
        of.far.send(in.channel, ch::close_ok{});
    if (in.method == ch::close_ok::id || (in.method == ch::close::id && !was_closing))
        of.channels.erase(in.channel);
    else if (!was_closing)
        on_method(of, in);
}

void fickle_broker::on_login(session& of, method_id method) {
    if (method == c::start_ok::id)
        return of.far.send(0, c::tune{channel_max, 131'072, 0});
    if (method == c::update_secret::id)
        return of.far.send(0, c::update_secret_ok{});
    if (method != c::open::id)
        return;
    of.now = stage::open;
    of.far.send(0, c::open_ok{});
}

void fickle_broker::on_method(session& of, const peer::any_frame& in) {
    auto& far = of.far;
    if (in.method == spec::confirm::select::id) {
        of.channels[in.channel].is_confirming = true;
        far.send(in.channel, spec::confirm::select_ok{});
    } else if (in.method == spec::queue::declare::id) {
        const auto name = first_name(in.payload, 2);
        far.send(in.channel, spec::queue::declare_ok{name.empty() ? "amq.gen-1" : name, 0, 0});
    } else if (in.method == b::get::id) {
        if (roll_.chance(50))
            return far.send(in.channel, b::get_empty{});
        far.send_message(in.channel,
                         b::get_ok{++of.channels[in.channel].delivered, false, "", "jobs", 0}, {},
                         "got");
    } else if (in.method == b::qos::id) {
        far.send(in.channel, b::qos_ok{});
    } else if (in.method == b::consume::id || in.method == b::cancel::id) {
        on_consumer(of, in);
    }
}

void fickle_broker::on_consumer(session& of, const peer::any_frame& in) {
    auto& on = of.channels[in.channel];
    if (in.method == b::consume::id) {
        const auto queue = first_name(in.payload, 2);
        on.consumer_tag = first_name(in.payload, 2 + 1 + queue.size());
        if (on.consumer_tag.empty())
            on.consumer_tag = "ctag-" + std::to_string(roll_.below(1'000'000));
        return of.far.send(in.channel, b::consume_ok{on.consumer_tag});
    }
    const auto tag = first_name(in.payload, 0);
    const bool wants_no_answer = in.payload.back() != 0;
    if (on.consumer_tag == tag)
        on.consumer_tag.clear();
    if (!wants_no_answer)
        of.far.send(in.channel, b::cancel_ok{tag});
}

void fickle_broker::on_message(session& of, std::uint16_t number) {
    auto& on = of.channels.at(number);
    if (on.is_closing || !on.is_confirming)
        return;
    ++on.published;
    if (is_honest_ || roll_.chance(70))
        settle(of, number);
}

/// Answers all that was published on a channel.
void fickle_broker::settle(session& of, std::uint16_t number) {
    auto& on = of.channels.at(number);
    if (on.settled == on.published)
        return;
    const bool is_nacked = !is_honest_ && roll_.chance(15);
    on.settled = on.published;
    if (is_nacked)
        of.far.send(number, b::nack{on.published, true, false});
    else
        of.far.send(number, b::ack{on.published, true});
}

void fickle_broker::deliver(session& of, std::uint16_t number) {
    auto& on = of.channels.at(number);
    for (auto left = roll_.between(1, 3); left > 0; --left) {
        const auto call = std::to_string(roll_.between(1, 4)); // it may pass for a reply
        const b::deliver method{on.consumer_tag, ++on.delivered, roll_.chance(40), "", "jobs"};
        of.far.send_message(number, method, {.correlation_id = call, .reply_to = "replies"},
                            "delivered");
    }
}

void fickle_broker::act_unasked(session& of) {
    if (of.now != stage::open)
        return;
    if (roll_.chance(5)) {
        of.is_blocked = !of.is_blocked;
        return of.is_blocked ? of.far.send(0, c::blocked{"low on memory"})
                             : of.far.send(0, c::unblocked{});
    }
    if (of.channels.empty())
        return;
    auto& [number, on] = *std::next(of.channels.begin(),
                                    static_cast<std::ptrdiff_t>(roll_.below(of.channels.size())));
    if (on.is_closing)
        return;
    if (roll_.chance(fault_percent_))
        return close_channel(of, number, {});
    if (roll_.chance(10)) {
        on.is_stopped = !on.is_stopped;
        return of.far.send(number, ch::flow{!on.is_stopped});
    }
    if (on.consumer_tag.empty())
        return settle(of, number);
    if (!roll_.chance(10))
        return deliver(of, number);
    of.far.send(number, b::cancel{std::exchange(on.consumer_tag, {})});
}

/// What the frame asked for is not done.
void fickle_broker::fail(session& of, const peer::any_frame& in) {
    const auto blamed = in.type == frame_type::method ? in.method : b::publish::id;
    const bool is_open = of.now == stage::open;
    const auto found = of.channels.find(in.channel);
    if (is_open && found != of.channels.end() && !found->second.is_closing && roll_.chance(70))
        return close_channel(of, in.channel, blamed);
    if ((is_open || of.now == stage::login) && roll_.chance(50))
        return close_connection(of, blamed);
    of.now = stage::over;
    if (roll_.chance(50))
        of.far.reset();
    else
        of.far.hang_up();
}

void fickle_broker::close_channel(session& of, std::uint16_t number, method_id blamed) {
    const auto& why = channel_refusals[roll_.below(channel_refusals.size())];
    of.channels.at(number).is_closing = true;
    of.far.send(number, ch::close{why.code, why.text, blamed.class_id, blamed.method_number});
}

void fickle_broker::close_connection(session& of, method_id blamed) {
    const auto& why = connection_refusals[roll_.below(connection_refusals.size())];
    of.now = stage::closing;
    of.far.send(0, c::close{why.code, why.text, blamed.class_id, blamed.method_number});
}

} // namespace taskwire::test
