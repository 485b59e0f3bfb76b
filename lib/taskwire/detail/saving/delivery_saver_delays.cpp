// The part of delivery_saver that keeps a delayed task from the program until it is due.
#include <taskwire/detail/saving/delivery_saver.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/saving/copy_writer.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

using namespace task_format;

/// The pause before a refused copy is tried again. It is long because the broker logs each attempt.
constexpr std::chrono::seconds copy_retry_pause{30};
/// A task that is due within this time always waits in memory, even if that uses up the prefetch.
constexpr std::chrono::milliseconds short_wait_max{50};

} // namespace

void delivery_saver::postpone(const std::shared_ptr<channel_core>& channel, delivery task,
                              const delay_left& delay, time_point return_at,
                              std::uint16_t prefetch) {
    const bool has_room = prefetch == 0 || waiting_count_ < prefetch / 2U;
    const bool is_high = is_high_priority(task.properties().priority) &&
                         channel->owner().facts().priorities_delay_expiry;
    entry& added = entries_[task.id()];
    added = {.message = std::make_shared<const delivery>(std::move(task)),
             .channel = channel,
             .step = state::waiting,
             .delay = std::make_unique<delay_state>(delay_state{
                 delay, now() + delay.time, return_at, has_room || delay.time <= short_wait_max,
                 is_high ? retry_priority::high : retry_priority::normal,
                 asio::steady_timer{queue_->get_strand()}})};
    ++waiting_count_;
    continue_delay(added);
}

/// A task that the consumer has held until `return_at` is requeued, which restarts the broker's
/// acknowledgement timeout.
void delivery_saver::continue_delay(entry& task) {
    delay_state& delay = *task.delay;
    const auto message = task.message;
    const auto step =
        delay.left.next_step(std::chrono::ceil<std::chrono::milliseconds>(delay.due_at - now()));
    if (is_closing_)
        return;
    if (step.kind == delay_step_kind::pause && (delay.may_wait_here || delay.was_refused))
        return wait_until(task, delay.due_at);
    --waiting_count_;
    const bool is_due = step.kind == delay_step_kind::none;
    if (!is_due && now() < delay.return_at) {
        delay.retry_queue = std::max(step.time, delay_queue_times().front());
        return save(task);
    }
    if (!is_due)
        task.channel->send(spec::basic::nack{message->delivery_tag(), false, true});
    forget(task);
    if (is_due)
        owner_.hand_over(message->clone());
}

void delivery_saver::wait_until(entry& task, time_point end) {
    task.delay->timer.expires_at(end);
    task.delay->timer.async_wait(
        [weak = weak_from_this(), id = task.message->id()](std::error_code stopped) {
            const auto self = weak.lock();
            if (!self || stopped)
                return;
            if (const auto found = self->entries_.find(id); found != self->entries_.end())
                self->continue_delay(found->second);
        });
}

/// A redelivered task may already have an earlier copy, so its new copy is marked as a possible
/// duplicate.
copy_order delivery_saver::delay_copy_of(const entry& task) const {
    const delay_state& delay = *task.delay;
    const requeue_note note{.ran_for = task.message->redelivered()
                                           ? std::optional{std::chrono::milliseconds{0}}
                                           : std::nullopt,
                            .origin = origin_of(*task.message)};
    const auto rest = delay.left.note.transform(
        [&](const delay_note& before) { return before.after(delay.retry_queue); });
    return {.target = plan_retry_queue(queue_name_, delay.retry_queue, delay.priority),
            .needs_planned_arguments = true,
            .make_copy = [note, rest](const auto& properties, auto id, auto login) {
                task_copy copy{properties, note, id, login};
                copy.note_delay(rest);
                return copy;
            }};
}

/// If the high-priority retry queue has refused the copy, the normal retry queue is tried next.
void delivery_saver::on_delay_refused(entry& task, const failure& fault) {
    delay_state& delay = *task.delay;
    end_saving(task, state::waiting);
    if (task.is_stale())
        return forget(task);
    ++waiting_count_;
    if (std::exchange(delay.priority, retry_priority::normal) == retry_priority::high)
        return continue_delay(task);
    if (is_closing_)
        return;
    const auto refusal = "cannot move a delayed task to '" +
                         retry_queue_name(queue_name_, delay.retry_queue) + "': " + describe(fault);
    if (std::exchange(last_refusal_, refusal) != refusal)
        report(log_level::warning,
               refusal + "; it waits in this consumer instead; " + remedy_for(fault));
    wait_until(task, std::min({now() + copy_retry_pause, delay.due_at, delay.return_at}));
    if (!std::exchange(delay.was_refused, true))
        make_room();
}

} // namespace taskwire::detail
