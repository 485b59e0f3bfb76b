#include <taskwire/detail/saving/delivery_saver.hpp>

#include <utility>

#include <taskwire/detail/saving/failed_queue_writer.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/queue_probe.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/detail/task_format/truncate.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

/// After this time without a confirm, the consumer goes on beside its unsettled copies.
constexpr std::chrono::seconds copy_hold_time{3};
/// With so many late copies, it takes no further deliveries in their place.
constexpr std::size_t overdue_count_max = 1'000;
constexpr std::size_t stored_error_size_max = 1'024;
/// With longer names of the queue and the virtual host, the broker cuts the type from its refusal
/// of a probe. If they are not ASCII, RabbitMQ 4 then even closes the connection.
constexpr std::size_t probed_names_size_max = 140;

std::string attempts_text(std::uint64_t count) {
    return std::to_string(count) + (count == 1 ? " attempt" : " attempts");
}

std::string id_text(const delivery& message) {
    const auto& id = message.properties().message_id;
    return id ? " (id " + printable(*id) + ")" : "";
}

} // namespace

bool delivery_saver::entry::is_stale() const {
    return !channel->owner().machine().is_unacknowledged(message->channel(),
                                                         message->delivery_tag());
}

bool delivery_saver::entry::has_free_requeue() const {
    return risk == limit_risk::last_attempt && channel->owner().facts().has_free_requeue;
}

std::shared_ptr<delivery_saver> delivery_saver::make(completion_queue& queue,
                                                     std::string queue_name, owner callbacks) {
    auto saver =
        std::make_shared<delivery_saver>(queue, std::move(queue_name), std::move(callbacks));
    saver->writer_->add_user(saver);
    return saver;
}

delivery_saver::delivery_saver(completion_queue& queue, std::string queue_name, owner callbacks)
    : queue_(queue.shared_from_this()),
      queue_name_(std::move(queue_name)),
      owner_(std::move(callbacks)),
      writer_(failed_queue_writer::shared_by(queue)),
      overdue_timer_(queue.get_strand()),
      delivery_timer_(queue.get_strand()),
      flush_(queue, [this] { give_up(); }),
      lifetime_(queue.get_strand(), never) {}

// --- what the owner reports

bool delivery_saver::intercept(const std::shared_ptr<channel_core>& channel, delivery& message,
                               const declared_queue& declared) {
    if (declared.is_quorum)
        limit_.on_quorum_declared();
    const auto risk = limit_.assess(message, channel->owner().facts());
    if (risk == limit_risk::none) {
        std::erase_if(entries_, [](const auto& each) { return each.second.is_with_owner(); });
        return false;
    }
    has_seen_dead_letter_ |= risk == limit_risk::over_limit;
    const bool takes_over = risk == limit_risk::last_attempt || is_closing_;
    const auto count = message.delivery_count();
    entry& added = entries_[message.id()];
    added = {.message = std::make_shared<const delivery>(takes_over ? std::move(message)
                                                                    : message.clone()),
             .channel = channel,
             .risk = risk,
             .error = "limit: requeued " + std::to_string(count) + " times",
             .attempt_count = count};
    if (takes_over)
        save(added);
    return takes_over;
}

void delivery_saver::move_to_failed_queue(const std::shared_ptr<channel_core>& channel,
                                          delivery message, const std::string& cause,
                                          std::uint64_t attempt_count, bool is_settled,
                                          callback<const delivery&> on_refused) {
    entry& added = entries_[message.id()];
    if (added.is_being_saved())
        return;
    added = {.message = std::make_shared<const delivery>(std::move(message)),
             .channel = channel,
             .risk = added.risk,
             .is_given_up = true,
             .is_settled = is_settled,
             .error = "exception: " + printable(cut_at_character(cause, stored_error_size_max)),
             .attempt_count = attempt_count,
             .on_refused = std::move(on_refused)};
    save(added);
}

void delivery_saver::on_taken(delivery_id message) {
    if (const auto found = entries_.find(message);
        found != entries_.end() && found->second.step == state::unseen)
        found->second.step = state::seen;
}

std::optional<settle_result> delivery_saver::before_settlement(delivery_id message,
                                                               bool is_requeue) {
    active_at_ = now();
    const auto found = entries_.find(message);
    if (found == entries_.end())
        return std::nullopt;
    entry& original = found->second;
    if (!original.is_with_owner())
        return original.is_requeued ? settle_result::unknown : settle_result::stale;
    if (original.is_stale()) {
        save(original);
        return settle_result::stale;
    }
    if (!is_requeue) {
        forget(original);
        return std::nullopt;
    }
    if (original.has_free_requeue()) { // its copy was refused, and is tried again when it returns
        original.channel->send(spec::basic::nack{message.delivery_tag, false, true});
        forget(original);
    } else {
        original.is_requeued = true;
        save(original);
    }
    return settle_result::sent;
}

void delivery_saver::on_interrupted() {
    for (auto& [id, each] : entries_)
        if (each.is_with_owner() && each.is_stale())
            save(each);
}

bool delivery_saver::has_taken_over(delivery_id message) const {
    const auto found = entries_.find(message);
    return found != entries_.end() && !found->second.is_with_owner();
}

bool delivery_saver::withholds(delivery_id message) const {
    const auto found = entries_.find(message);
    return found != entries_.end() && found->second.step != state::seen;
}

bool delivery_saver::cannot_requeue(delivery_id message) const {
    const auto found = entries_.find(message);
    return found != entries_.end() && !found->second.has_free_requeue();
}

// --- copying

void delivery_saver::save(entry& original) {
    if (copying_count_++ == 0 || is_overdue_)
        watch_copies();
    if (is_closing_)
        flush_.add(1, weak_from_this());
    if (!original.is_given_up)
        ++holding_count_;
    update_hold();
    if (original.is_given_up || !limit_.needs_queue_type())
        return write_copy(original);
    original.step = state::probing;
    if (!std::exchange(is_probing_, true))
        probe_queue_type(original.channel->owner());
}

void delivery_saver::probe_queue_type(session& connection) {
    const auto on_answer = [weak = weak_from_this()](const failure& answer) {
        if (const auto self = weak.lock())
            self->queue_->push([self, answer] { self->on_probed(answer); });
    };
    if (queue_name_.size() + connection.login().virtual_host.size() > probed_names_size_max)
        return on_answer({errc::string_too_long});
    probe_for_stream(connection, queue_name_, 0, on_answer);
}

void delivery_saver::on_probed(const failure& answer) {
    limit_.on_probed(answer);
    for (auto next = entries_.begin(); next != entries_.end();) {
        entry& original = (next++)->second;
        if (original.step != state::probing)
            continue;
        if (limit_.is_active()) {
            write_copy(original);
            continue;
        }
        const auto message = original.message;
        const bool is_for_program = !original.is_requeued && !is_closing_ && !original.is_stale();
        if (original.is_requeued)
            original.channel->send(spec::basic::reject{message->delivery_tag(), true});
        end_saving(original, state::unseen);
        forget(original);
        if (is_for_program)
            owner_.hand_over(message->clone());
    }
    update_hold();
    continue_closing();
}

void delivery_saver::write_copy(entry& original) {
    original.step = state::copying;
    writer_->write({original.message, queue_name_, original.error, original.attempt_count,
                    original.channel->owner().shared_from_this()},
                   [weak = weak_from_this(), id = original.message->id()](const failure& fault) {
                       const auto self = weak.lock();
                       if (!self)
                           return;
                       const auto found = self->entries_.find(id);
                       if (found == self->entries_.end() || found->second.step != state::copying)
                           return;
                       if (fault)
                           self->on_refused(found->second, fault);
                       else
                           self->on_confirmed(found->second);
                       self->is_overdue_ = false;
                       self->watch_copies();
                       self->update_hold();
                       self->continue_closing();
                   });
}

/// During a close, a requeue would only make the broker send the next message.
void delivery_saver::on_confirmed(entry& original) {
    const auto failed_queue = task_format::failed_queue_of(queue_name_);
    const auto tag = original.message->delivery_tag();
    end_saving(original, state::left_to_close);
    last_refusal_.clear();
    active_at_ = now();
    if (original.is_given_up) {
        report(log_level::error, "moved a message to '" + failed_queue + "'" +
                                     id_text(*original.message) + " after " +
                                     attempts_text(original.attempt_count) + "; " + original.error);
        if (!original.is_settled)
            original.channel->send(spec::basic::ack{tag});
        return forget(original);
    }
    report(log_level::error,
           "saved a message in '" + failed_queue + "'" + id_text(*original.message) +
               ", because it was requeued " + std::to_string(original.attempt_count) +
               " times, and the delivery limit may discard it; `taskwire failed` replays it");
    limit_.on_saved(*original.message);
    if (is_closing_)
        return;
    original.channel->send(spec::basic::reject{tag, true});
    forget(original);
}

void delivery_saver::on_refused(entry& original, const failure& fault) {
    const bool is_at_risk = original.risk != limit_risk::none;
    const bool is_stale = original.is_stale();
    const bool is_nacked = is_closing_ && !is_stale && original.has_free_requeue();
    report_refusal(fault,
                   original.is_settled || (is_at_risk && (is_stale || is_closing_) && !is_nacked));
    end_saving(original, is_closing_ ? state::left_to_close : state::seen);
    needs_free_requeue_ |= original.has_free_requeue();
    original.is_requeued = original.is_given_up = false;
    auto on_refusal = std::move(original.on_refused);
    const auto message = original.message;

    if (is_nacked)
        original.channel->send(spec::basic::nack{message->delivery_tag(), false, true});
    if (is_nacked || is_stale || !is_at_risk) {
        forget(original);
    } else if (!is_closing_ && !on_refusal) {
        original.step = state::unseen;
        owner_.hand_over(message->clone());
    }
    if (on_refusal)
        on_refusal(*message);
}

void delivery_saver::report_refusal(const failure& fault, bool may_be_lost) {
    const auto refusal = "cannot save a message in '" + task_format::failed_queue_of(queue_name_) +
                         "': " + describe(fault);
    if (std::exchange(last_refusal_, refusal) == refusal && !may_be_lost)
        return;
    const char* const remedy = fault.code == reply_code::access_refused
                                   ? "let this user declare that queue and publish to it"
                                   : "make sure that this queue can exist and accepts messages";
    report(log_level::error, refusal + (may_be_lost ? "; the message may be lost; " : "; ") +
                                 remedy + ", or give '" + queue_name_ + "' a dead-letter exchange");
}

void delivery_saver::end_saving(entry& original, state next) {
    original.step = next;
    --copying_count_;
    if (!original.is_given_up)
        --holding_count_;
    flush_.on_outcome(/*is_answer=*/true);
}

void delivery_saver::forget(const entry& original) {
    entries_.erase(original.message->id());
}

void delivery_saver::update_hold() {
    const bool holds = holding_count_ != 0 && !is_overdue_;
    if (std::exchange(is_holding_, holds) != holds)
        owner_.set_holding(holds);
}

/// Copies that are added while others are overdue get no time of their own.
void delivery_saver::watch_copies() {
    overdue_timer_.cancel();
    if (copying_count_ == 0)
        return;
    overdue_timer_.expires_after(is_overdue_ ? std::chrono::seconds{0} : copy_hold_time);
    overdue_timer_.async_wait([weak = weak_from_this()](std::error_code stopped) {
        const auto self = weak.lock();
        if (stopped || !self || self->copying_count_ == 0)
            return;
        if (!std::exchange(self->is_overdue_, true))
            self->report(log_level::warning,
                         "a copy for '" + task_format::failed_queue_of(self->queue_name_) +
                             "' is not confirmed yet; check the broker for a resource alarm");
        self->update_hold();
        if (!self->is_closing_ && self->copying_count_ < overdue_count_max)
            self->owner_.on_overdue();
    });
}

void delivery_saver::report(log_level level, const std::string& text) const {
    log_or_print(*queue_, level, text, "queue " + queue_name_);
}

} // namespace taskwire::detail
