#include <simulation/session.hpp>

#include <algorithm>

#include <support/print.hpp>

namespace taskwire::simulation {

using namespace std::chrono_literals;
namespace c = spec::connection;
namespace ch = spec::channel;
namespace b = spec::basic;
using spec::reply_code;

namespace {
constexpr duration handshake_time_max = 10s;
constexpr duration close_ok_time_max = 5s;
} // namespace

session::session(broker& home, link& wire, unsigned number, time_point now)
    : home_(home),
      link_(wire),
      name_("broker." + std::to_string(number)),
      now_(now),
      give_up_at_(now + handshake_time_max),
      last_read_(now),
      last_written_(now) {}

time_point session::due() const {
    if (ended())
        return never;
    auto next = std::min({give_up_at_, confirm_at_, silence_ends_at_});
    if (!blocked_)
        next = std::min(next, link_.to_broker.due());
    if (heartbeat_.count() != 0) {
        next = std::min(next, last_written_ + std::chrono::milliseconds{heartbeat_} / 2);
        if (!blocked_)
            next = std::min(next, last_read_ + 2 * heartbeat_);
    }
    return next;
}

void session::step(time_point now) {
    now_ = now;
    if (!blocked_ && link_.to_broker.due() <= now) {
        const auto piece = link_.to_broker.take();
        home_.log.add(piece);
        if (piece.empty())
            return finish();
        last_read_ = now;
        in_.append(piece);
        parse();
    }
    if (confirm_at_ <= now)
        confirm_some();
    if (silence_ends_at_ <= now)
        end_silence();
    if (!ended() && give_up_at_ <= now) {
        check(link_.faulty || place_ == place::closing, "the client logs in in time");
        return finish();
    }
    if (!ended())
        keep_heartbeat();
    flush();
}

void session::keep_heartbeat() {
    if (heartbeat_.count() == 0)
        return;
    if (!blocked_ && now_ - last_read_ >= 2 * heartbeat_) {
        check(link_.faulty, "the client sends heartbeats");
        return finish();
    }
    if (now_ - last_written_ < std::chrono::milliseconds{heartbeat_} / 2)
        return;
    store_frame_end(store_frame_head(prepare(0), frame_type::heartbeat, 0, 0));
    count_output();
}

void session::parse() {
    std::string_view unread = in_;
    if (place_ == place::header) {
        if (unread.size() < protocol_header.size())
            return;
        check(unread.starts_with(protocol_header), "the client begins with its protocol header");
        unread.remove_prefix(protocol_header.size());
        place_ = place::start;
        const table properties{{"product", "model"},
                               {"capabilities", table{{"authentication_failure_close", true}}}};
        write(0, c::start{0, 9, properties, "PLAIN AMQPLAIN", "en_US"});
    }
    const auto payload_max = frame_max_ == 0 ? std::size_t{1} << 30U : frame_max_ - frame_overhead;
    while (!ended() && !blocked_) {
        const auto scan = scan_frame(unread, {payload_max, payload_max});
        check(scan.fault == errc{}, "the client's frames are well-formed and within frame_max");
        if (!scan.complete)
            break;
        unread.remove_prefix(scan.size);
        tell("<", scan.found);
        on_frame(scan.found);
        if (input_left_ == 0)
            continue;
        --input_left_;
        if (input_left_ == 0 && !ended())
            return reset(now_);
    }
    in_.erase(0, in_.size() - unread.size());
}

void session::on_frame(const frame& each) {
    if (each.type == frame_type::heartbeat) {
        check(each.channel == 0 && each.payload.empty(), "a heartbeat is empty, on channel 0");
        return;
    }
    if (each.type != frame_type::method)
        return on_content_frame(each);
    check(each.payload.size() >= 4, "a method frame holds a method");
    const auto packed = wire::load<std::uint32_t>(each.payload.data());
    const method_id id{static_cast<std::uint16_t>(packed >> 16U),
                       static_cast<std::uint16_t>(packed & 0xffffU)};
    const auto* info = spec::find_method(id);
    check(info != nullptr && info->from_client, "the client sends only what a client may");
    if (each.channel == 0)
        return on_connection_method(id, each.payload.substr(4));
    check(place_ == place::open || place_ == place::closing, "channels exist once it is open");
    on_channel_method(each.channel, id, each.payload.substr(4));
}

void session::on_connection_method(method_id id, std::string_view arguments) {
    if (place_ == place::closing && id != c::close::id && id != c::close_ok::id)
        return;
    switch (id.packed()) {
    case c::start_ok::id.packed():
        check(place_ == place::start, "start-ok answers start");
        decoded<c::start_ok>(arguments);
        if (home_.roll.chance(home_.options.refuse_handshake))
            return close_connection(now_);
        if (refuses(refusal_kind::login) && home_.has_served && home_.options.one_connection)
            return close_connection(now_, reply_code::access_refused, "Login was refused", {});
        write(0, c::tune{home_.options.broker_channel_max, home_.options.broker_frame_max,
                         home_.options.broker_heartbeat});
        place_ = place::tune;
        return;
    case c::tune_ok::id.packed():
        return on_tune_ok(arguments);
    case c::open::id.packed():
        check(place_ == place::open_ok, "open follows tune-ok");
        decoded<c::open>(arguments);
        if (refuses(refusal_kind::login))
            return close_connection(now_, reply_code::not_allowed,
                                    "access to vhost refused: connection limit (1) is reached",
                                    c::open::id);
        write(0, c::open_ok{});
        place_ = place::open;
        give_up_at_ = never;
        return;
    case c::close::id.packed():
        decoded<c::close>(arguments);
        write(0, c::close_ok{});
        return finish();
    case c::close_ok::id.packed():
        check(place_ == place::closing, "close-ok answers close");
        return finish();
    default:
        check(false, "no other method of the connection class is used here");
    }
}

void session::on_tune_ok(std::string_view arguments) {
    const auto method = decoded<c::tune_ok>(arguments);
    const auto within = [](std::uint32_t asked, std::uint32_t offered) {
        return offered == 0 || (asked != 0 && asked <= offered);
    };
    check(place_ == place::tune, "tune-ok answers tune");
    check(within(method.frame_max, home_.options.broker_frame_max) &&
              within(method.channel_max, home_.options.broker_channel_max),
          "the client stays within the broker's offer");
    frame_max_ = method.frame_max;
    heartbeat_ = std::chrono::seconds{method.heartbeat};
    place_ = place::open_ok;
}

/// The end of the connection, for any reason: unacknowledged messages are ready again.
void session::finish() {
    if (ended())
        return;
    flush();
    place_ = place::ended;
    for (auto& each : channels_)
        release(each);
    home_.forget_session(*this);
    link_.to_client.finish(now_);
}

void session::release(channel& which) {
    for (const auto& each : which.deliveries)
        put_back(each);
    which = channel{};
}

void session::put_back(const unacked& each) {
    auto* from = home_.find_queue(each.queue_name);
    if (from != nullptr && !each.taken_back)
        home_.put_back(*from, each.message);
}

bool session::holds_deliveries() const {
    return std::any_of(channels_.begin(), channels_.end(),
                       [](const channel& each) { return !each.deliveries.empty(); });
}

void session::close_connection(time_point now, reply_code code, std::string_view text,
                               method_id blamed) {
    now_ = now;
    if (place_ == place::header || place_ == place::closing || ended())
        return;
    const auto words = std::string{to_string(code)}.append(" - ").append(text);
    write(0,
          c::close{static_cast<std::uint16_t>(code), words, blamed.class_id, blamed.method_number});
    place_ = place::closing;
    give_up_at_ = now + close_ok_time_max;
    for (auto& each : channels_)
        release(each);
    home_.forget_session(*this);
    flush();
}

void session::refuse(std::uint16_t number, reply_code code, std::string_view text,
                     method_id blamed) {
    write(number,
          ch::close{static_cast<std::uint16_t>(code), text, blamed.class_id, blamed.method_number});
    auto& where = channels_[number];
    auto backlog = std::move(where.backlog); // it may hold a channel.close
    release(where);
    home_.forget_consumers(*this, number);
    where.backlog = std::move(backlog);
    where.place = channel_place::closing;
}

void session::refuse_missing(std::uint16_t number, std::string_view kind, std::string_view name,
                             method_id blamed) {
    refuse(number, reply_code::not_found,
           "NOT_FOUND - no " + std::string{kind} + " '" + std::string{name} + "' in vhost '/'",
           blamed);
}

/// Refuses the queue for a while, with one of RabbitMQ's answers. Some close the connection.
bool session::refuses_queue(std::uint16_t number, std::string_view name, method_id asked) {
    if (name != "jobs" || !refuses(refusal_kind::node))
        return false;
    const auto& answer = proto::away_answers()[home_.options.away_answer];
    const auto text = std::string{"queue 'jobs' in vhost '/' "}.append(answer.words);
    if (answer.code == reply_code::not_found || answer.code == reply_code::precondition_failed)
        refuse(number, answer.code, text, asked);
    else
        close_connection(now_, answer.code, text, asked);
    return true;
}

/// The queue, if it exists and may be used here; else the channel is closed.
queue* session::usable_queue(std::uint16_t number, std::string_view name, method_id asked) {
    if (refuses_queue(number, name, asked))
        return nullptr;
    auto* known = home_.find_queue(name);
    if (known == nullptr)
        refuse_missing(number, "queue", name, asked);
    else if (known->exclusive_to != nullptr && known->exclusive_to != this)
        refuse(number, reply_code::resource_locked, "exclusive elsewhere");
    else
        return known;
    return nullptr;
}

void session::set_alarm(bool on, time_point now) {
    now_ = now;
    alarm_ = on;
    link_.has_met_alarm = true;
    if (on || !std::exchange(blocked_, false))
        return;
    last_read_ = now;
    if (place_ == place::open)
        write(0, c::unblocked{});
    parse(); // what came before it stopped to read
    flush();
}

void session::reset(time_point now) {
    now_ = now;
    flush();
    link_.reset(now);
    finish();
}

void session::close_channels(time_point now) {
    now_ = now;
    for (std::uint16_t number = 1; number < channels_.size() && place_ == place::open; ++number)
        if (channels_[number].place == channel_place::open && home_.roll.chance(50))
            refuse(number, reply_code::precondition_failed, "simulated");
    flush();
}

/// Some brokers requeue the consumer's unacknowledged messages without notice.
void session::cancel_consumers(time_point now) {
    now_ = now;
    for (auto& each : home_.queues)
        std::erase_if(each->consumers, [&](const consumer_of_queue& known) {
            if (known.owner != this || place_ != place::open || !home_.roll.chance(60))
                return false;
            const bool no_wait = home_.roll.chance(50);
            write(known.channel, b::cancel{known.tag}, no_wait);
            if (!no_wait)
                ++channels_[known.channel].cancels_to_answer;
            if (home_.roll.chance(50))
                for (auto& unsettled : channels_[known.channel].deliveries)
                    if (unsettled.consumer == known.tag) {
                        put_back(unsettled);
                        unsettled.taken_back = true;
                    }
            return true;
        });
    flush();
}

void session::set_flow(bool active, time_point now) {
    now_ = now;
    for (std::uint16_t number = 1; number < channels_.size() && place_ == place::open; ++number) {
        auto& where = channels_[number];
        if (where.place != channel_place::open || where.flow_active == active)
            continue;
        where.flow_active = active;
        write(number, ch::flow{active});
    }
    flush();
}

char* session::prepare(std::size_t size) {
    const auto before = out_.size();
    out_.resize(before + size + frame_overhead);
    return out_.data() + before;
}

void session::count_output() {
    if (output_left_ == 0)
        return;
    --output_left_;
    if (output_left_ != 0)
        return;
    flush();
    link_.to_client.finish(now_); // whatever is written later is lost
    link_.to_broker.drop(false);
    link_.to_broker.finish(now_);
}

void session::flush() {
    if (out_.empty())
        return;
    last_written_ = now_;
    if (home_.log.printing())
        for (std::string_view rest = out_; !rest.empty();) {
            const auto scan = scan_frame(rest, {rest.size(), rest.size()});
            tell(">", scan.found);
            rest.remove_prefix(scan.size);
        }
    link_.to_client.write(out_, now_);
    out_.clear();
}

void session::write_content(std::uint16_t where, const message& each,
                            const spec::basic::properties& properties) {
    const auto size = content_header_fixed_size + 2 + wire::measure(properties).size;
    char* to = prepare(size);
    to = store_frame_head(to, frame_type::header, where, size);
    to = wire::store(to, spec::basic::properties::class_id);
    to = wire::store(to, std::uint16_t{0});
    to = wire::store(to, static_cast<std::uint64_t>(each.body.size()));
    store_frame_end(wire::encode_properties(to, properties));
    count_output();
    const auto payload_max = frame_max_ == 0 ? each.body.size() : frame_max_ - frame_overhead;
    for (std::string_view rest = each.body; !rest.empty();) {
        const auto part = rest.substr(0, payload_max);
        to = store_frame_head(prepare(part.size()), frame_type::body, where, part.size());
        store_frame_end(std::copy(part.begin(), part.end(), to));
        count_output();
        rest.remove_prefix(part.size());
    }
}

void session::tell(std::string_view direction, const frame& each) const {
    if (home_.log.printing())
        home_.log.print(now_, name_, std::string{direction} + " " + test::text_of(each));
}

} // namespace taskwire::simulation
