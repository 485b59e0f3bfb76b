#include <simulation/session.hpp>

#include <algorithm>

namespace taskwire::simulation {

namespace ch = spec::channel;
namespace x = spec::exchange;
namespace q = spec::queue;
namespace b = spec::basic;
using spec::reply_code;

namespace {

template <class Method>
binding exchange_binding(const Method& method) {
    return {.exchange = std::string{method.source},
            .destination = std::string{method.destination},
            .routing_key = std::string{method.routing_key},
            .leads_to_exchange = true};
}

/// The method has no member for that bit.
bool has_no_wait(const q::declare& method, std::string_view arguments) {
    return (static_cast<unsigned char>(arguments[3 + method.queue.size()]) & 0x10U) != 0;
}

} // namespace

void session::on_channel_method(std::uint16_t number, method_id id, std::string_view arguments) {
    check(number <= channel_count_max, "the client stays within channel_max");
    home_.has_served = true;
    channels_.resize(std::max<std::size_t>(channels_.size(), number + 1U));
    auto& where = channels_[number];
    const bool is_open = place_ == place::open && where.place == channel_place::open;
    if (where.backlog.empty() && !(is_open && asks_silent_queue(id, arguments)))
        return handle_method(number, id, arguments);
    where.backlog.emplace_back(id, arguments);
    link_.has_met_silence = true;
    silence_ends_at_ = home_.options.silence.until;
}

/// A declaration with no-wait does not contact an existing queue.
bool session::asks_silent_queue(method_id id, std::string_view arguments) const {
    if (now_ < home_.options.silence.from || now_ >= home_.options.silence.until)
        return false;
    if (id == b::consume::id)
        return decoded<b::consume>(arguments).queue == silent_queue;
    return id == q::declare::id && decoded<q::declare>(arguments).queue == silent_queue &&
           !has_no_wait(decoded<q::declare>(arguments), arguments);
}

void session::end_silence() {
    silence_ends_at_ = never;
    for (std::size_t number = 1; number < channels_.size(); ++number)
        for (const auto& [id, arguments] : std::exchange(channels_[number].backlog, {}))
            handle_method(static_cast<std::uint16_t>(number), id, arguments);
}

void session::handle_method(std::uint16_t number, method_id id, std::string_view arguments) {
    auto& where = channels_[number];
    const bool settles = id == b::ack::id || id == b::nack::id || id == b::reject::id;
    const bool cancels = id == b::cancel::id && (arguments.back() & 1) == 0; // not an answer
    if (settles || cancels)
        take_meant(number, id, arguments);
    if (place_ == place::closing)
        return;
    if (is_trapped(id))
        return close_connection(now_);
    if (where.place == channel_place::closing) {
        if (id == ch::close::id)
            write(number, ch::close_ok{});
        else if (id == ch::close_ok::id)
            where = channel{};
        return;
    }
    if (where.place == channel_place::free) {
        check(id == ch::open::id, "only channel.open goes out on a closed channel");
        where.place = channel_place::open;
        link_.acks_under_way.erase(number); // what the last channel of that number did not send
        link_.promised_ends.erase(number);
        return write(number, ch::open_ok{});
    }
    check(!where.header_due && where.body_due == 0, "a publish is not interrupted");
    switch (id.packed()) {
    case ch::close::id.packed():
        decoded<ch::close>(arguments);
        return on_channel_close(number);
    case ch::flow_ok::id.packed():
        decoded<ch::flow_ok>(arguments);
        return;
    case spec::confirm::select::id.packed():
        where.confirm_mode = true;
        return write(number, spec::confirm::select_ok{});
    default:
        if (id.class_id == x::declare::id.class_id)
            return on_exchange_method(number, id, arguments);
        if (id.class_id == q::declare::id.class_id)
            return on_queue_method(number, id, arguments);
        check(id.class_id == b::ack::id.class_id, "a channel is opened once");
        return on_basic_method(number, id, arguments);
    }
}

/// RabbitMQ counts an attempt for each delivery that the close returns.
void session::on_channel_close(std::uint16_t number) {
    auto& where = channels_[number];
    const promised_end& promise = link_.promised_ends[number];
    check(std::ranges::none_of(link_.acks_under_way[number], &meant_ack::is_delayed),
          "a close sends the delayed acknowledgements first");
    if (promise.keeps_order)
        home_.rules.check(rule::order_is_kept, !where.was_cancelled_by_close);
    for (const auto unseen : promise.unseen)
        home_.rules.check(rule::attempts_are_kept,
                          std::ranges::count(where.deliveries, unseen, &unacked::number) == 0 &&
                              std::ranges::count(where.rejected, unseen) == 0);
    release(where);
    home_.forget_consumers(*this, number);
    write(number, ch::close_ok{});
}

bool session::is_trapped(method_id id) {
    const auto& trap = home_.trap;
    return now_ < trap.until && id == trap.method && ++trapped_ == trap.count;
}

void session::on_exchange_method(std::uint16_t number, method_id id, std::string_view arguments) {
    if (id == x::bind::id)
        return on_exchange_bind(number, arguments);
    if (id == x::unbind::id) {
        home_.unbind(exchange_binding(decoded<x::unbind>(arguments)));
        return write(number, x::unbind_ok{});
    }
    check(id == x::declare::id, "no exchange is deleted here");
    const auto method = decoded<x::declare>(arguments);
    if (method.exchange == "extra" && refuses(refusal_kind::exchange_type))
        return close_connection(now_, reply_code::command_invalid, "unknown exchange type",
                                x::declare::id);
    const auto* known = home_.find_exchange(method.exchange);
    if (known != nullptr && known->durable != method.durable)
        return refuse(number, reply_code::precondition_failed, "inequivalent arg 'durable'");
    if (known == nullptr)
        home_.add_exchange({std::string{method.exchange}, method.durable, method.auto_delete});
    write(number, x::declare_ok{});
}

void session::on_exchange_bind(std::uint16_t number, std::string_view arguments) {
    const auto method = decoded<x::bind>(arguments);
    for (const auto& name : {method.source, method.destination})
        if (home_.find_exchange(name) == nullptr)
            return refuse_missing(number, "exchange", name, x::bind::id);
    home_.bind(exchange_binding(method));
    write(number, x::bind_ok{});
}

void session::on_queue_method(std::uint16_t number, method_id id, std::string_view arguments) {
    if (id == q::declare::id)
        return on_queue_declare(number, arguments);
    check(id == q::bind::id, "of queues only declare and bind are used here");
    const auto method = decoded<q::bind>(arguments);
    binding wanted{std::string{method.exchange}, std::string{method.queue},
                   std::string{method.routing_key}};
    const bool is_foreign = method.exchange == foreign_exchange;
    if (is_foreign ? refuses(refusal_kind::binding)
                   : home_.find_exchange(method.exchange) == nullptr) {
        home_.unbind(wanted); // it has ended with its exchange
        return refuse_missing(number, "exchange", method.exchange, id);
    }
    if (usable_queue(number, method.queue, id) == nullptr)
        return;
    home_.bind(std::move(wanted));
    write(number, q::bind_ok{});
}

void session::on_queue_declare(std::uint16_t number, std::string_view arguments) {
    const auto method = decoded<q::declare>(arguments);
    std::string name{method.queue};
    if (name.empty() && refuses(refusal_kind::transient_queue))
        return close_connection(now_, reply_code::internal_error, "transient queues are deprecated",
                                q::declare::id);
    if (refuses_queue(number, name, q::declare::id))
        return;
    if (method.exclusive && !name.empty() && refuses(refusal_kind::lock))
        return refuse(number, reply_code::resource_locked, "exclusive elsewhere");
    if (method.passive || home_.find_queue(name) != nullptr) {
        const auto* known = usable_queue(number, name, q::declare::id);
        if (known == nullptr)
            return;
        if (!method.passive &&
            (known->durable != method.durable || known->auto_delete != method.auto_delete))
            return refuse(number, reply_code::precondition_failed, "inequivalent arg");
    } else {
        check(!name.starts_with("amq."), "a server-named queue is declared without a name");
        if (name.empty())
            name = home_.new_queue_name();
        home_.add_queue({.name = name,
                         .durable = method.durable,
                         .auto_delete = method.auto_delete,
                         .exclusive_to = method.exclusive ? this : nullptr,
                         .ready = {},
                         .consumers = {},
                         .has_single_active_consumer =
                             method.arguments.find("x-single-active-consumer").has_value()});
    }
    if (!has_no_wait(method, arguments))
        write(number, q::declare_ok{name, 0, 0});
}

void session::on_basic_method(std::uint16_t number, method_id id, std::string_view arguments) {
    auto& where = channels_[number];
    switch (id.packed()) {
    case b::qos::id.packed():
        where.prefetch = decoded<b::qos>(arguments).prefetch_count;
        return write(number, b::qos_ok{});
    case b::consume::id.packed():
        return on_consume(number, arguments);
    case b::cancel::id.packed():
        return on_cancel(number, arguments);
    case b::cancel_ok::id.packed():
        check(where.cancels_to_answer != 0, "cancel-ok answers a cancel");
        --where.cancels_to_answer;
        return;
    case b::ack::id.packed(): {
        const auto method = decoded<b::ack>(arguments);
        return on_settle(number, method.delivery_tag, method.multiple, false);
    }
    case b::nack::id.packed(): {
        const auto method = decoded<b::nack>(arguments);
        return on_settle(number, method.delivery_tag, method.multiple, true);
    }
    case b::reject::id.packed(): {
        const auto tag = decoded<b::reject>(arguments).delivery_tag;
        if (const auto found = std::ranges::find(where.deliveries, tag, &unacked::tag);
            found != where.deliveries.end())
            where.rejected.push_back(found->number);
        return on_settle(number, tag, false, true);
    }
    case b::publish::id.packed(): {
        const auto method = decoded<b::publish>(arguments);
        if (method.immediate)
            return close_connection(now_, reply_code::not_implemented, "immediate=true",
                                    b::publish::id);
        if (now_ < home_.options.faults_end && home_.roll.chance(home_.options.die_of_publish))
            return close_connection(now_, reply_code::internal_error, "", b::publish::id);
        if (home_.find_exchange(method.exchange) == nullptr)
            return refuse_missing(number, "exchange", method.exchange, b::publish::id);
        where.header_due = true;
        where.mandatory = method.mandatory;
        where.exchange = method.exchange;
        where.incoming = message{};
        where.incoming.routing_key = method.routing_key;
        return;
    }
    default:
        check(false, "no other method of the basic class is used here");
    }
}

void session::on_consume(std::uint16_t number, std::string_view arguments) {
    const auto method = decoded<b::consume>(arguments);
    if (refuses(refusal_kind::consumer))
        return close_connection(now_, reply_code::not_implemented, "no such consumer",
                                b::consume::id);
    auto* from = usable_queue(number, method.queue, b::consume::id);
    if (from == nullptr)
        return;
    std::string tag{method.consumer_tag};
    if (tag.empty())
        tag = "amq.ctag-" + std::to_string(home_.next_delivery_number());
    write(number, b::consume_ok{tag});
    from->was_consumed = true;
    from->consumers.push_back({this, number, std::move(tag)});
}

void session::on_cancel(std::uint16_t number, std::string_view arguments) {
    const std::string tag{decoded<b::cancel>(arguments).consumer_tag};
    std::size_t cancelled_count = 0;
    for (auto& each : home_.queues)
        cancelled_count += std::erase_if(each->consumers, [&](const consumer_of_queue& known) {
            return known.owner == this && known.channel == number && known.tag == tag;
        });
    if ((arguments.back() & 1) == 0)
        write(number, b::cancel_ok{tag});
    else if (cancelled_count != 0) // no-wait, which otherwise only follows the broker's cancel
        channels_[number].was_cancelled_by_close = true;
}

void session::on_content_frame(const frame& each) {
    check(each.channel != 0 && each.channel < channels_.size(), "content is on a channel");
    auto& where = channels_[each.channel];
    if (place_ == place::closing || where.place == channel_place::closing)
        return;
    check(where.place == channel_place::open, "content is on an open channel");
    if (each.type == frame_type::header) {
        content_header header;
        check(where.header_due && parse_content_header(each.payload, header) &&
                  header.class_id == b::properties::class_id && header.weight == 0,
              "a content header follows its publish");
        b::properties properties;
        wire::reader in{header.property_list};
        check(wire::decode_properties(in, properties), "properties can be decoded");
        if (properties.expiration)
            return refuse(each.channel, reply_code::precondition_failed, "invalid expiration",
                          b::publish::id);
        where.header_due = false;
        where.body_due = header.body_size;
        where.incoming.properties = header.property_list;
        where.incoming.task = task_of(properties.message_id.value_or(""));
    } else {
        check(!where.header_due && !each.payload.empty() && each.payload.size() <= where.body_due,
              "a body frame holds a part of the body");
        where.incoming.body.append(each.payload);
        where.body_due -= each.payload.size();
    }
    if (where.body_due == 0)
        on_published(each.channel);
}

void session::on_published(std::uint16_t number) {
    auto& where = channels_[number];
    const auto size_max = home_.options.message_size_max;
    if (const auto size = where.incoming.body.size(); size_max != 0 && size > size_max)
        return refuse(number, reply_code::precondition_failed,
                      "message size " + std::to_string(size) +
                          " is larger than configured max size " + std::to_string(size_max),
                      b::publish::id);
    unconfirmed entry{where.next_sequence,
                      {},
                      home_.roll.chance(home_.options.nack) || now_ < home_.answers.nacks_until,
                      now_ < home_.answers.lost_until};
    if (!entry.nack) {
        entry.copies = home_.route(where.incoming, where.exchange);
        if (entry.copies.empty() && where.mandatory)
            give_back(number, where.incoming);
    }
    if (where.confirm_mode) {
        ++where.next_sequence;
        where.waiting.push_back(std::move(entry));
        confirm_at_ = std::min(confirm_at_,
                               now_ + home_.roll.between(duration{0}, home_.options.confirm_delay));
    }
    if (alarm_ && !std::exchange(blocked_, true))
        write(0, spec::connection::blocked{"low on memory"});
}

void session::give_back(std::uint16_t number, const message& each) {
    b::properties properties;
    wire::reader in{each.properties};
    wire::decode_properties(in, properties);
    write(number, b::return_{312, "NO_ROUTE", channels_[number].exchange, each.routing_key});
    write_content(number, each, properties);
}

void session::confirm_some() {
    confirm_at_ = never;
    if (place_ != place::open)
        return;
    if (now_ < home_.answers.late_until) {
        confirm_at_ = home_.answers.late_until;
        return;
    }
    for (std::size_t number = 1; number < channels_.size(); ++number)
        if (!channels_[number].waiting.empty())
            confirm_some(static_cast<std::uint16_t>(number));
}

/// Confirms some of the publishes, in any order, alone or together, as a broker may.
void session::confirm_some(std::uint16_t number) {
    auto& waiting = channels_[number].waiting;
    const auto is_lost = [](const unconfirmed& each) { return each.is_lost; };
    auto first = waiting.begin() + static_cast<std::ptrdiff_t>(home_.roll.below(waiting.size()));
    first = std::find_if_not(first, waiting.end(), is_lost);
    if (first == waiting.end())
        first = std::find_if_not(waiting.begin(), waiting.end(), is_lost);
    if (first == waiting.end())
        return;
    auto last = first + 1;
    const bool multiple = home_.roll.chance(home_.options.confirm_multiple) &&
                          std::none_of(waiting.begin(), first, is_lost);
    if (multiple) {
        const auto most = first;
        first = waiting.begin();
        last = std::find_if(first, most + 1,
                            [&](const unconfirmed& each) { return each.nack != first->nack; });
    }
    for (auto each = first; each != last; ++each)
        for (const auto copy : each->copies)
            home_.note_on_disk(copy);
    const auto tag = (last - 1)->sequence;
    if (first->nack)
        write(number, b::nack{.delivery_tag = tag, .multiple = multiple});
    else
        write(number, b::ack{.delivery_tag = tag, .multiple = multiple});
    waiting.erase(first, last);
    if (!std::all_of(waiting.begin(), waiting.end(), is_lost))
        confirm_at_ = std::min(confirm_at_,
                               now_ + home_.roll.between(duration{0}, home_.options.confirm_delay));
}

bool session::takes_delivery(std::uint16_t number) const {
    const auto& where = channels_[number];
    return place_ == place::open && where.place == channel_place::open &&
           (where.prefetch == 0 || where.deliveries.size() < where.prefetch) &&
           link_.to_client.room() != 0;
}

void session::deliver(const consumer_of_queue& to, std::string_view from, std::uint32_t index,
                      time_point now) {
    now_ = now;
    auto& where = channels_[to.channel];
    const auto& each = home_.at(index);
    const auto number = home_.next_delivery_number();
    b::properties properties;
    wire::reader in{each.properties};
    wire::decode_properties(in, properties);
    properties.timestamp = number; // by which the application names it in an acknowledgement
    where.deliveries.push_back({where.next_tag++, index, number, std::string{from}, to.tag});
    write(to.channel, b::deliver{to.tag, where.deliveries.back().tag, each.redelivered, "in",
                                 each.routing_key});
    write_content(to.channel, each, properties);
    flush();
}

} // namespace taskwire::simulation
