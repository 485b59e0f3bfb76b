#include <utility>

#include <taskwire/proto/refusal.hpp>
#include <taskwire/proto/topology.hpp>

/// The replay of what is recorded: one step at a time, with the broker's answer to each.
namespace taskwire::proto {

namespace q = spec::queue;

namespace {

/// How often one replay declares an entity again. Each subscriber that leaves a shared auto-delete
/// exchange can delete it once more.
constexpr unsigned repeat_count_max = 5;

/// Source: RabbitMQ 3.10 to 4.3, rabbit_amqqueue.erl, not_found, which also names exchanges.
bool is_not_found(const close_reason& reason, std::string_view words) {
    return reason.by_peer && reason.code == reply_code::not_found &&
           reason.text.find(words) != std::string::npos;
}

bool names_missing_exchange(const close_reason& why) {
    return is_not_found(why, "no exchange '");
}

bool names_missing_queue(const close_reason& reason) {
    return is_not_found(reason, "no queue '");
}

} // namespace

void topology::begin_pass(bool is_last) {
    report_ = {};
    unsent_.clear();
    restored_.clear();
    skipped_.clear();
    put_off_.clear();
    repeat_counts_.clear();
    guard_step_.reset();
    for (auto& [exchange, state] : guards_)
        state = guard_state::in_doubt;
    step_ = 0;
    step_due_ = false;
    missing_queue_ = 0;
    replay_end_ = next_place_;
    is_rebind_ = false;
    is_last_ = is_last;
}

void topology::begin_replay(bool is_last) {
    forget_expired(time_.stopped_at(), 0);
    begin_pass(is_last);
    is_retry_ = false;
    last_.clear();
    pinned_.clear();
    unbound_.clear();
    for (const auto& [which, each] : entries_)
        if (each.set_aside)
            report_.failures.push_back({method_at(which), *each.set_aside});
        else
            unsent_.insert(unsent_.end(), which);
}

void topology::begin_retry(bool is_last) {
    auto put_off = std::exchange(put_off_, {});
    begin_pass(is_last);
    is_retry_ = true;
    unsent_ = std::move(put_off);
}

void topology::begin_rebind() {
    begin_pass(/*is_last=*/true);
    is_retry_ = is_rebind_ = true;
    unsent_ = unbound_;
}

void topology::abandon_rebind() {
    unsent_.clear();
    step_due_ = false;
}

std::optional<encoded_method> topology::next_step() {
    if (!guard_step_)
        choose_step();
    if (guard_step_)
        return guard_step_->method();
    if (!step_due_)
        return std::nullopt;
    if (!is_queue_lookup())
        return method_at(step_);
    auto lookup = decoded<q::declare>(entries_.at(step_).arguments);
    lookup.queue = entries_.at(step_).name;
    lookup.passive = true;
    return encode_method(lookup);
}

/// True if the due step asks whether a server-named queue has outlived the connection. The broker
/// accepts a name that starts with "amq." only in a passive declaration.
bool topology::is_queue_lookup() const {
    const entry& step = entries_.at(step_);
    return step_ != missing_queue_ && is_server_named(step) && !is_temporary(step);
}

/// True if the broker deletes the queue when our connection ends.
bool topology::is_temporary(const entry& queue) const {
    const node& entity = nodes_.at(key_of(kind::queue, queue.name));
    return decoded<q::declare>(queue.arguments).exclusive ||
           (entity.auto_delete && entity.consumers != 0);
}

/// A guard precedes the first binding from its exchange, and is removed after the last step.
void topology::choose_step() {
    while (!step_due_ || !entries_.contains(step_)) {
        step_due_ = !unsent_.empty();
        if (!step_due_) {
            if (!guards_.empty())
                guard_step_ = guard_step{.exchange = guards_.begin()->first, .is_removal = true};
            return;
        }
        step_ = unsent_.extract(unsent_.begin()).value();
    }
    if (!uses_guards_ || !entries_.at(step_).is_binding())
        return;
    const std::string source{parse_binding(entries_.at(step_)).source};
    if (needs_guard(source)) {
        guards_[source] = guard_state::in_doubt;
        guard_step_ = guard_step{.exchange = source};
    }
}

/// In a plugin's exchange, such as x-random, a guard could take messages from the other bindings.
bool topology::needs_guard(const std::string& exchange) const {
    const auto found = guards_.find(exchange);
    if ((found != guards_.end() && found->second == guard_state::answered) ||
        !may_vanish(kind::exchange, exchange))
        return false;
    const auto& declaration = entries_.at(nodes_.at(key_of(kind::exchange, exchange)).declared);
    return !declaration.is_guard_forbidden &&
           !decoded<spec::exchange::declare>(declaration.arguments).type.starts_with("x-");
}

/// Without an argument, the binding of a headers exchange would match every message.
encoded_method topology::guard_step::method() const {
    constexpr std::string_view key = "taskwire.recovery";
    const table arguments{{key, true}};
    return is_removal ? encode_method(spec::exchange::unbind{exchange, exchange, key, arguments})
                      : encode_method(spec::exchange::bind{exchange, exchange, key, arguments});
}

/// False if the step was not about a guard.
bool topology::finish_guard_step() {
    const auto step = std::exchange(guard_step_, std::nullopt);
    if (step && step->is_removal) {
        guards_.erase(step->exchange);
        restore_if_unbound(step->exchange);
    } else if (step) {
        guards_[step->exchange] = guard_state::answered;
    }
    return step.has_value();
}

/// The broker logs each refusal, so a forbidden guard is not tried on later connections.
void topology::forbid_guard(const std::string& exchange) {
    guards_.erase(exchange);
    const auto found = nodes_.find(key_of(kind::exchange, exchange));
    if (found != nodes_.end() && found->second.declared != 0)
        entries_.at(found->second.declared).is_guard_forbidden = true;
}

std::string topology::unguarded_exchange() const {
    const auto found = entries_.find(step_);
    if (!uses_guards_ || !step_due_ || found == entries_.end() || found->second.what == role::queue)
        return {};
    const entry& step = found->second;
    std::string name = step.is_binding() ? std::string{parse_binding(step).source} : step.name;
    if (!may_vanish(kind::exchange, name) ||
        !entries_.at(nodes_.at(key_of(kind::exchange, name)).declared).is_guard_forbidden)
        return {};
    return name;
}

std::string_view topology::redeclared_queue() const {
    const auto found = entries_.find(step_);
    if (!step_due_ || found == entries_.end() || found->second.what != role::queue ||
        !repeat_counts_.contains(step_))
        return {};
    return found->second.name;
}

std::vector<std::string> topology::temporary_queues() const {
    std::vector<std::string> names;
    for (const auto& [key, entity] : nodes_)
        if (entity.server_named && is_temporary(entries_.at(entity.declared)))
            names.push_back(entries_.at(entity.declared).name);
    return names;
}

/// If the guard was the exchange's only binding, the broker has deleted the exchange with it.
void topology::restore_if_unbound(const std::string& exchange) {
    const auto found = nodes_.find(key_of(kind::exchange, exchange));
    if (found == nodes_.end())
        return;
    for (const place position : found->second.bindings)
        if (may_succeed(position) && parse_binding(entries_.at(position)).source == exchange)
            return;
    repeat(kind::exchange, exchange);
}

std::optional<topology::renaming> topology::step_succeeded(std::string_view reply_arguments) {
    if (finish_guard_step() || !std::exchange(step_due_, false))
        return std::nullopt;
    restored_.insert(step_);
    report_.restored = restored_.size();
    const auto found = entries_.find(step_);
    if (found == entries_.end())
        return std::nullopt;
    if (unbound_.erase(step_) != 0 && is_rebind_)
        report_.rebound.push_back(method_at(step_));
    if (found->second.is_binding()) {
        const auto ends = parse_binding(found->second);
        if (!may_vanish(destination_kind(ends.what), ends.destination))
            pin(kind::exchange, ends.source);
    }
    if (!is_server_named(found->second) || is_queue_lookup())
        return std::nullopt;
    missing_queue_ = 0;
    renaming change{found->second.name, std::string{decoded<q::declare_ok>(reply_arguments).queue}};
    if (change.new_name.empty() || change.new_name == change.old_name)
        return std::nullopt;
    rename(change.old_name, change.new_name);
    report_.renamings.push_back(change);
    return change;
}

/// A binding waits for another program's exchange, but another client's exclusive queue is not
/// tried again.
bool topology::may_pass(const entry& refused, const close_reason& why) const {
    if (is_last_)
        return false;
    if (refused.is_binding() && names_missing_exchange(why)) {
        const auto ends = parse_binding(refused);
        return may_still_come(ends.source) ||
               (refused.what == role::exchange_binding && may_still_come(ends.destination));
    }
    if (!may_pass_when_restoring(why))
        return false;
    return why.code != reply_code::resource_locked || refused.what != role::queue ||
           decoded<q::declare>(refused.arguments).exclusive;
}

/// False also if an exchange of the binding is set aside: the broker cannot create that one.
bool topology::lacks_exchange(const entry& refused, const close_reason& reason) const {
    if (!refused.is_binding() || !names_missing_exchange(reason))
        return false;
    const auto is_set_aside = [this](std::string_view exchange) {
        const place declaration = nodes_.at(key_of(kind::exchange, exchange)).declared;
        return declaration != 0 && entries_.at(declaration).set_aside;
    };
    const auto ends = parse_binding(refused);
    return !is_set_aside(ends.source) &&
           (refused.what == role::queue_binding || !is_set_aside(ends.destination));
}

/// True if a refusal during a rebind is not reported. A repeated declaration leaves that to its
/// binding. The broker logs each refusal, so one binding asks for all that need the same exchange.
bool topology::keeps_waiting(const entry& refused, const close_reason& reason) {
    if (!refused.is_binding())
        return true;
    if (!unbound_.contains(step_))
        return false;
    if (!names_missing_exchange(reason))
        return may_pass_when_restoring(reason) || reason.code == errc::channels_exhausted;
    if (refused.what == role::queue_binding) { // else either of two exchanges may be missing
        const node& source = nodes_.at(key_of(kind::exchange, parse_binding(refused).source));
        for (const place position : source.bindings)
            if (unbound_.contains(position))
                unsent_.erase(position);
    }
    return true;
}

/// After a restart of the broker each program declares its exchanges anew, some later than others.
/// One of our own is missing only when its declaration was refused.
bool topology::may_still_come(std::string_view exchange) const {
    const auto found = nodes_.find(key_of(kind::exchange, exchange));
    return found == nodes_.end() || found->second.declared == 0 ||
           put_off_.contains(found->second.declared);
}

bool topology::may_succeed(place position) const {
    return !skipped_.contains(position) && !entries_.at(position).set_aside;
}

/// True if the end of an old connection can still delete the entity. An exclusive or server-named
/// queue is never the old connection's, and a queue that has had no consumer is not deleted.
bool topology::may_vanish(kind type, std::string_view name) const {
    const auto found = nodes_.find(key_of(type, name));
    if (found == nodes_.end())
        return false;
    const node& entity = found->second;
    if (!entity.auto_delete || pinned_.contains(entity.declared))
        return false;
    return type == kind::exchange ||
           (entity.consumers != 0 && !entity.server_named &&
            !decoded<q::declare>(entries_.at(entity.declared).arguments).exclusive);
}

/// Makes the bindings to the entity due again. Each of them then pins its source.
void topology::pin(kind type, std::string_view name) {
    if (!may_vanish(type, name))
        return;
    pinned_.insert(nodes_.at(key_of(type, name)).declared);
    repeat_bindings_to(type, name);
}

void topology::repeat_bindings_to(kind type, std::string_view name) {
    const auto found = nodes_.find(key_of(type, name));
    if (found == nodes_.end())
        return;
    for (const place position : found->second.bindings) {
        const auto ends = parse_binding(entries_.at(position));
        if (destination_kind(ends.what) == type && ends.destination == name &&
            may_succeed(position))
            unsent_.insert(position);
    }
}

void topology::consumer_restored(std::string_view queue) {
    pin(kind::queue, queue);
}

/// Makes a missing entity due again, with the bindings that the broker has deleted with it. False
/// if it is not ours to declare, cannot be declared, or has vanished too often.
bool topology::repeat(kind type, std::string_view name) {
    const auto found = nodes_.find(key_of(type, name));
    if (found == nodes_.end() || found->second.declared == 0)
        return false;
    const place declaration = found->second.declared;
    if (!may_succeed(declaration) ||
        (!unsent_.contains(declaration) && ++repeat_counts_[declaration] > repeat_count_max))
        return false;
    const auto send_again = [&](place position) {
        if (may_succeed(position)) {
            unsent_.insert(position);
            restored_.erase(position);
        }
    };
    pinned_.erase(declaration);
    if (type == kind::exchange)
        guards_.erase(std::string{name});
    send_again(declaration);
    for (const place position : found->second.bindings)
        send_again(position);
    report_.restored = restored_.size();
    return true;
}

/// Repeats the end of a binding that the broker did not find. The declaration is the next step,
/// even if the binding was recorded first.
bool topology::repeat_missing_end(const entry& refused, const close_reason& reason) {
    if (!refused.is_binding())
        return false;
    const auto repeat_first = [this](kind type, std::string_view name) {
        if (!repeat(type, name))
            return false;
        step_ = nodes_.at(key_of(type, name)).declared;
        step_due_ = true;
        unsent_.erase(step_);
        return true;
    };
    const auto ends = parse_binding(refused);
    if (refused.what == role::queue_binding && names_missing_queue(reason))
        return repeat_first(kind::queue, ends.destination);
    if (!names_missing_exchange(reason))
        return false;
    // The broker cuts a long text, and the name with it.
    const auto shown_name = "no exchange '" + (std::string{ends.destination} + "' ").substr(0, 200);
    const bool names_destination =
        refused.what == role::exchange_binding && is_not_found(reason, shown_name);
    return repeat_first(kind::exchange, names_destination ? ends.destination : ends.source);
}

bool topology::is_vanished(std::string_view queue, const close_reason& refusal) const {
    return names_missing_queue(refusal) && declaration_of(queue);
}

bool topology::consumer_refused(std::string_view queue, const close_reason& reason) {
    return names_missing_queue(reason) && repeat(kind::queue, queue);
}

void topology::step_failed(const close_reason& why) {
    if (guard_step_ && why.code == reply_code::access_refused) {
        forbid_guard(guard_step_->exchange);
        guard_step_.reset();
        return;
    }
    if (finish_guard_step() && !names_missing_exchange(why))
        return; // the binding is tried without a guard
    if (!std::exchange(step_due_, false))
        return;
    const auto found = entries_.find(step_);
    if (found == entries_.end() || repeat_missing_end(found->second, why))
        return;
    if (is_queue_lookup() && names_missing_queue(why)) {
        missing_queue_ = step_;
        step_due_ = true;
        return;
    }
    if (why.code == errc::channels_exhausted && restored_.contains(step_))
        return; // it was only repeated as a precaution
    restored_.erase(step_);
    report_.restored = restored_.size();
    if (is_rebind_ && keeps_waiting(found->second, why)) {
        skipped_.insert(step_);
        return;
    }
    const bool waits = may_pass(found->second, why);
    if (!waits && lacks_exchange(found->second, why))
        unbound_.insert(step_);
    else
        unbound_.erase(step_);
    auto& told = waits ? report_.put_off : report_.failures;
    const auto note = [&](place which) {
        told.push_back({method_at(which), why});
        unsent_.erase(which);
        skipped_.insert(which);
        if (waits)
            put_off_.insert(which);
    };
    note(step_);
    if (waits || is_server_named(found->second)) // else the queue may exist nevertheless
        for (const auto each : later_bindings(found->second))
            note(each);
}

bool topology::step_was_fatal(const close_reason& why) {
    finish_guard_step();
    if (!std::exchange(step_due_, false) || is_away_answer(why))
        return false;
    const auto found = entries_.find(step_);
    if (found == entries_.end())
        return true;
    found->second.set_aside = why;
    if (is_server_named(found->second))
        for (const auto each : later_bindings(found->second))
            entries_.at(each).set_aside = why;
    return true;
}

bool topology::is_put_off(std::string_view queue) const {
    const auto found = nodes_.find(key_of(kind::queue, queue));
    return found != nodes_.end() && put_off_.contains(found->second.declared);
}

bool topology::is_server_named(const entry& declared) const {
    return declared.what == role::queue &&
           nodes_.at(key_of(kind::queue, declared.name)).server_named;
}

/// The bindings of a queue that this replay has not sent yet.
std::vector<topology::place> topology::later_bindings(const entry& declared) const {
    std::vector<place> result;
    if (declared.what != role::queue)
        return result;
    for (const place position : nodes_.at(key_of(kind::queue, declared.name)).bindings)
        if (unsent_.contains(position))
            result.push_back(position);
    return result;
}

encoded_method topology::method_at(place which) const {
    const auto& each = entries_.at(which);
    return {method_of(each.what), each.arguments, {}, {}};
}

} // namespace taskwire::proto
