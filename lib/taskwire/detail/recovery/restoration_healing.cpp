// The part of restoration that restores a queue which was deleted while the connection was open.
#include <taskwire/detail/recovery/restoration.hpp>

#include <utility>

namespace taskwire::detail {

/// The consumer joins a pass and tries to subscribe once more. The pass declares the queue only if
/// that attempt is refused too. The queue may have been declared for another consumer since the
/// first refusal, and a server-named queue would then be created twice.
void restoration::on_queue_missing(member_id id, time_point now) {
    auto* entry = consumers_.find(id);
    if (entry == nullptr || !is_connected())
        return;
    // The pass must not count as a rebinding pass, because a resource alarm abandons those.
    is_precaution_ = is_rebinding_ = false;
    if (phase_ == phase::members) {
        consumers_.set(*entry, state::due);
        return start_due_consumers();
    }
    consumers_.set(*entry, phase_ == phase::repair ? state::orphaned : state::put_off);
    begin_healing(now);
}

void restoration::on_bindings_in_doubt(member_id id, time_point now) {
    const auto* entry = consumers_.find(id);
    if (entry == nullptr || !is_connected() || !topology_.is_bound(entry->queue))
        return;
    doubting_consumers_.push_back(id);
    if (phase_ == phase::none ? is_complete_ : std::exchange(is_rebinding_, false))
        is_precaution_ = true;
    begin_healing(now);
}

/// Starts a pass, unless one is under way.
void restoration::begin_healing(time_point now) {
    if (phase_ != phase::none)
        return;
    has_healed_ = true;
    is_complete_ = false;
    advance(proto::recovery_event::repair{}, now);
}

/// Called for a step that declares a queue. Reports the deletion if the step re-creates the queue
/// of a healing consumer, whether a consumer or a binding found the queue missing.
void restoration::report_if_healing() {
    const std::string_view queue = topology_.redeclared_queue();
    if (queue.empty())
        return;
    bool is_healed = false;
    consumers_.for_each([&](const consumer& entry) {
        is_healed = is_healed || (entry.heals_queue && entry.queue == queue);
    });
    if (is_healed)
        push(restoration_action::renew_queue{std::string{queue}});
}

/// Exclusive, auto-delete and server-named queues are expected to end with their connection.
void restoration::list_unchecked_queues() {
    unchecked_queues_.clear();
    consumers_.for_each([this](const consumer& entry) {
        if (!entry.heals_queue || entry.is_new)
            return;
        const auto queue = topology_.declaration_of(entry.queue);
        if (queue && !queue->exclusive && !queue->auto_delete && !queue->queue.empty())
            unchecked_queues_.insert(entry.queue);
    });
}

/// Returns the queue that the step would declare, if it has to be checked first.
std::optional<std::string>
restoration::take_unchecked_queue(const proto::encoded_method& next_step) {
    if (unchecked_queues_.empty() || next_step.id != spec::queue::declare::id)
        return std::nullopt;
    std::string name{proto::decoded<spec::queue::declare>(next_step.arguments).queue};
    return unchecked_queues_.erase(name) != 0 ? std::optional{std::move(name)} : std::nullopt;
}

/// Handles the passive check of a healing consumer's queue, which only detects a deletion. The real
/// declaration follows in any case, and reports any other refusal.
void restoration::on_healed_queue_answer(const step& check, const failure& fault, time_point now) {
    if (!is_connected() || leaves_connection(fault, responder::queue))
        return;
    if (topology_.is_vanished(check.no_wait_queue, reason_of(fault)))
        push(restoration_action::renew_queue{check.no_wait_queue});
    send_step(fault ? proto::channel_id{} : check.channel, now);
}

void restoration::repeat_doubtful_bindings() {
    for (const member_id id : std::exchange(doubting_consumers_, {}))
        if (const auto* entry = consumers_.find(id))
            topology_.repeat_bindings(entry->queue);
}

} // namespace taskwire::detail
