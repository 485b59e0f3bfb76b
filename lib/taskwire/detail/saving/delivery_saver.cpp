#include <taskwire/detail/saving/delivery_saver.hpp>

#include <utility>

#include <asio/ip/host_name.hpp>

#include <taskwire/detail/async/delivery_hold.hpp>
#include <taskwire/detail/saving/copy_writer.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/queue_probe.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/truncate.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

/// If no copy is confirmed for this long, the hold ends and deliveries resume, while the originals
/// stay unsettled. An urgent copy keeps the hold in force.
constexpr std::chrono::seconds copy_hold_time{3};
/// With this many overdue copies, the consumer stops renewing its prefetch to make room for further
/// deliveries.
constexpr std::size_t overdue_count_max = 1'000;
constexpr std::size_t stored_error_size_max = 1'024;
/// The queue's type is probed only if the names of the queue and the virtual host fit this size
/// together. With longer names, the broker truncates its refusal before the type. If such names are
/// not ASCII, RabbitMQ 4 even closes the connection.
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
                                                     std::string queue_name,
                                                     std::string failed_queue, owner callbacks) {
    auto saver = std::make_shared<delivery_saver>(queue, std::move(queue_name),
                                                  std::move(failed_queue), std::move(callbacks));
    saver->writer_->add_user(saver);
    return saver;
}

delivery_saver::delivery_saver(completion_queue& queue, std::string queue_name,
                               std::string failed_queue, owner callbacks)
    : queue_(queue.shared_from_this()),
      queue_name_(std::move(queue_name)),
      failed_queue_(failed_queue.empty() ? task_format::failed_queue_of(queue_name_)
                                         : std::move(failed_queue)),
      owner_(std::move(callbacks)),
      writer_(copy_writer::shared_by(queue)),
      overdue_timer_(queue.get_strand()),
      delivery_timer_(queue.get_strand()),
      flush_(queue, [this](const failure&) { give_up(); }),
      lifetime_(queue.get_strand(), never) {}

/// The hold is released through the strand, because this destructor can run on any thread if the
/// owner has stopped waiting for its close.
delivery_saver::~delivery_saver() {
    if (is_holding_)
        post_to(queue_->get_strand(), [queue = queue_] { delivery_hold::of(*queue).release(); });
}

// --- what the owner reports

bool delivery_saver::intercept(const std::shared_ptr<channel_core>& channel, delivery& message,
                               const declared_queue& declared) {
    if (declared.is_quorum)
        kind_ = queue_kind::maybe_quorum;
    const auto risk = risk_of(message, queue_name_, channel->owner().facts());
    if (risk == limit_risk::none || kind_ == queue_kind::other)
        return false;
    has_seen_dead_letter_ |= risk == limit_risk::over_limit;
    const bool takes_over = risk != limit_risk::over_limit || is_closing_;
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
    if (original.has_free_requeue()) { // its copy was refused; the next delivery tries again
        original.channel->send(spec::basic::nack{message.delivery_tag, false, true});
        forget(original);
    } else {
        original.is_requeued = true;
        save(original);
    }
    return settle_result::sent;
}

void delivery_saver::on_interrupted() {
    waiting_count_ -= std::erase_if(entries_, [](const auto& each) {
        return each.second.step == state::waiting && each.second.is_stale();
    });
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
    holding_count_ += original.holds() ? 1U : 0U;
    urgent_count_ += original.is_urgent() ? 1U : 0U;
    original.step = state::probing;
    update_hold();
    if (!original.holds() || kind_ != queue_kind::unasked)
        return write_copy(original);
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
    if (kind_ == queue_kind::unasked)
        kind_ = rules_out_quorum(answer) ? queue_kind::other : queue_kind::maybe_quorum;
    if (kind_ == queue_kind::other)
        std::erase_if(entries_, [](const auto& each) { return each.second.is_with_owner(); });
    for (auto next = entries_.begin(); next != entries_.end();) {
        entry& original = (next++)->second;
        if (original.step != state::probing)
            continue;
        if (kind_ != queue_kind::other) {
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
    auto done = [weak = weak_from_this(), id = original.message->id()](const failure& fault) {
        if (const auto self = weak.lock())
            self->on_written(id, fault);
    };
    try {
        writer_->write(original.message, original.channel->owner().shared_from_this(),
                       original.delay ? delay_copy_of(original) : failed_copy_of(original), done);
    } catch (const task_format::queue_name_error& too_long) {
        queue_->push(std::bind_front(done, failure_with(errc::string_too_long, too_long.what())));
    }
}

copy_order delivery_saver::failed_copy_of(const entry& original) const {
    asio_error ignored;
    const auto time_s = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
    const delivery& message = *original.message;
    const task_format::failure_note note{.attempt = task_format::attempt_of(message.properties()) -
                                                    1 + original.attempt_count,
                                         .error = original.error,
                                         .host = asio::ip::host_name(ignored),
                                         .failed_at_s = static_cast<std::uint64_t>(time_s),
                                         .queue = queue_name_,
                                         .origin = task_format::origin_of(message)};
    return {.target =
                task_format::plan_failed_queue(failed_queue_, original.channel->owner().facts()),
            .make_copy = [note](const auto& properties, auto id, auto login) {
                return task_format::task_copy{properties, note, id, login};
            }};
}

void delivery_saver::on_written(delivery_id message, const failure& fault) {
    const auto found = entries_.find(message);
    if (found == entries_.end() || found->second.step != state::copying)
        return;
    const bool is_progress =
        found->second.holds() || holding_count_ == 0; // other copies must not prolong a hold
    is_overdue_ = is_overdue_ && !is_progress;
    if (fault)
        on_refused(found->second, fault);
    else
        on_confirmed(found->second);
    if (is_progress)
        watch_copies();
    update_hold();
    continue_closing();
}

/// Settles the original. During a close, a dead letter that is over the limit is left unsettled:
/// the close discards it anyway, and a reject would make the broker send the next one.
void delivery_saver::on_confirmed(entry& original) {
    const auto tag = original.message->delivery_tag();
    const auto saved = "a message " + std::string{original.is_given_up ? "to '" : "in '"} +
                       failed_queue_ + "'" + id_text(*original.message);
    end_saving(original, state::left_to_close);
    last_refusal_.clear();
    active_at_ = now();
    if (original.is_given_up)
        report(log_level::error, "moved " + saved + " after " +
                                     attempts_text(original.attempt_count) + "; " + original.error);
    if (original.holds())
        report(log_level::error,
               "saved " + saved + ", because it was requeued " +
                   std::to_string(original.attempt_count) +
                   " times, and the delivery limit may discard it; `taskwire failed` replays it" +
                   (failed_queue_ == task_format::failed_queue_of(queue_name_)
                        ? ""
                        : " with --failed-queue"));
    if (original.holds() && original.risk == limit_risk::over_limit && is_closing_)
        return;
    if (original.holds())
        original.channel->send(spec::basic::reject{tag, false});
    else if (!original.is_settled)
        original.channel->send(spec::basic::ack{tag});
    forget(original);
}

/// If the copy is refused, the message goes to the program after all. The saver keeps tracking it
/// only if one more requeue could discard it.
void delivery_saver::on_refused(entry& original, const failure& fault) {
    if (original.delay)
        return on_delay_refused(original, fault);
    const bool is_at_risk = original.risk > limit_risk::near_limit;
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
    const bool is_for_program = !is_stale && !is_closing_ && !on_refusal;
    if (is_for_program)
        original.step = state::unseen;
    if (is_nacked || is_stale || !is_at_risk)
        forget(original);
    if (is_for_program)
        owner_.hand_over(message->clone());
    if (on_refusal)
        on_refusal(*message);
}

void delivery_saver::report_refusal(const failure& fault, bool may_be_lost) {
    const auto refusal = "cannot save a message in '" + failed_queue_ + "': " + describe(fault);
    if (std::exchange(last_refusal_, refusal) == refusal && !may_be_lost)
        return;
    report(log_level::error, refusal + (may_be_lost ? "; the message may be lost; " : "; ") +
                                 remedy_for(fault) + ", or give '" + queue_name_ +
                                 "' a dead-letter exchange");
}

std::string delivery_saver::remedy_for(const failure& refusal) {
    if (refusal.code == reply_code::access_refused || refusal.code == reply_code::no_route)
        return "let this user declare that queue and publish to it";
    return reason_of(refusal).text.contains("inequivalent arg")
               ? "delete that queue when it is empty"
               : "make sure that this queue can exist and accepts messages";
}

void delivery_saver::end_saving(entry& original, state next) {
    original.step = next;
    --copying_count_;
    holding_count_ -= original.holds() ? 1U : 0U;
    urgent_count_ -= original.is_urgent() ? 1U : 0U;
    flush_.on_outcome(/*is_answer=*/true);
}

void delivery_saver::forget(const entry& original) {
    entries_.erase(original.message->id());
}

void delivery_saver::update_hold() {
    const bool holds = urgent_count_ != 0 || (holding_count_ != 0 && !is_overdue_);
    if (std::exchange(is_holding_, holds) != holds)
        holds ? delivery_hold::of(*queue_).acquire() : delivery_hold::of(*queue_).release();
}

/// Asks the owner to free its prefetch. That is skipped while an urgent copy holds all deliveries
/// back, because further deliveries could not be handled, and a crash would cost them an attempt.
void delivery_saver::make_room() const {
    if (!is_closing_ && urgent_count_ == 0 && taken_count() < overdue_count_max)
        owner_.on_overdue();
}

/// Starts the timer after which copies are overdue. A copy that is added while others are overdue
/// is overdue at once.
void delivery_saver::watch_copies() {
    overdue_timer_.cancel();
    if (copying_count_ == 0)
        return;
    overdue_timer_.expires_after(is_overdue_ ? std::chrono::seconds{0} : copy_hold_time);
    overdue_timer_.async_wait([weak = weak_from_this()](std::error_code stopped) {
        const auto self = weak.lock();
        if (stopped || !self || self->copying_count_ == 0)
            return;
        const bool is_urgent = self->urgent_count_ != 0;
        const bool has_become_urgent = !std::exchange(self->was_urgent_, is_urgent) && is_urgent;
        if (!std::exchange(self->is_overdue_, true) || has_become_urgent)
            self->report(log_level::warning,
                         std::string{"the copy of a message is not confirmed yet"} +
                             (is_urgent ? ", and a crash could lose that message, so all consumers "
                                          "of this client wait for up to 15 minutes"
                                        : "") +
                             "; check the broker for a resource alarm");
        self->update_hold();
        self->make_room();
    });
}

void delivery_saver::report(log_level level, const std::string& text) const {
    log_or_print(*queue_, level, text, "queue " + queue_name_);
}

} // namespace taskwire::detail
