#include "ledger.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>

#include "exemptions.hpp"
#include "retry_promises.hpp"
#include "rules.hpp"
#include "saving_promises.hpp"

namespace taskwire::test::lives {
namespace {

using moment = std::chrono::steady_clock::time_point;

/// What became of one message.
struct account {
    int initial_count = 0;   ///< its x-delivery-count before the program's start
    int delivered_count = 0; ///< to the program, without retries in place
    int returned_count = 0;  ///< by the program or for its handler, before the end
    bool is_finished = false;
    bool may_be_finished = false;
    bool is_repeated = false;
    bool must_move = false; ///< the library has given it up, and it has a queue to go to
    bool is_moved = false;  ///< to the failed queue or the dead-letter queue
    std::optional<int> count_when_read{}; ///< x-delivery-count when another program got it
};

/// Each public function checks one promise, and returns nothing if that does not apply.
class ledger {
  public:
    ledger(const plan& life, const history& past)
        : life_(life), past_(past), manual_(life, past.broker_version) {
        for (const int message : past.confirmed)
            accounts_.try_emplace(message);
        for (const auto& entry : past.events)
            if (entry.message >= 0)
                book(entry, accounts_[entry.message]);
        for (auto& [number, message] : accounts_) {
            message.initial_count = manual_.initial_count(number);
            message.is_moved = past.copies.contains(number) || past.dead_letters.contains(number);
        }
    }

    std::optional<finding> calls_succeed() const {
        finding result{queue().timeout == timeout_source::none
                           ? "every call ends, without an error"
                           : "retries end within the consumer timeout"};
        for (const auto& error : past_.errors)
            result.evidence += error + "; ";
        return result;
    }

    std::optional<finding> nothing_is_lost() const {
        if (is_stream())
            return {};
        const auto vanished = messages_where(has_vanished);
        std::vector<int> lost;
        std::string_view exemption;
        for (const int message : vanished) {
            exemption = may_exceed_limit(accounts_.at(message))
                            ? excuse_for_discard(life_, past_, message)
                            : "";
            if (exemption.empty())
                lost.push_back(message);
        }
        if (lost.empty())
            return finding{"no message is lost", list_of("discarded", vanished), exemption};
        return finding{"no message is lost", list_of("lost", lost)};
    }

    std::optional<finding> unseen_keep_attempts() const {
        if (!is_quorum() || !has_free_requeue() || life_.is_cut() ||
            !(asks_to_keep_attempts() || spends_one_attempt_at_most()))
            return {};
        auto charged = charged_unseen();
        if (!asks_to_keep_attempts())
            std::erase_if(charged, [this](int number) { return !was_returned_before(number); });
        finding result{asks_to_keep_attempts()
                           ? "an unseen message keeps its attempts"
                           : "closes cost an unseen message one attempt at most",
                       list_of("charged", charged)};
        if (charged.empty())
            return result;
        if (count_of(event_kind::delivered) + highest_prefetch() > 32 &&
            !was_prefetched(charged.front()))
            result.exemption = exempt::crossing;
        else if (may_cross_own_cancel())
            result.exemption = exempt::crossing_own_cancel;
        else if (has_waited_for_commit())
            result.exemption = exempt::slow_commit;
        return result;
    }

    /// The library can only warn of a delivery that has reached it.
    std::optional<finding> spent_attempts_are_reported() const {
        const auto warning_count = std::ranges::count_if(past_.warnings, [](const auto& text) {
            return text.find("never saw") != std::string::npos;
        });
        finding result{"a close that spends an unseen attempt warns once"};
        if (warning_count > 1) {
            result.evidence = std::to_string(warning_count) + " warnings";
            return result;
        }

        const auto charged = charged_unseen();
        if (life_.is_cut() || charged.empty() || !was_returned_before(charged.front()) ||
            !was_prefetched(charged.front()))
            return {};
        if (warning_count == 0)
            result.evidence = list_of("charged in silence", charged);
        if (is_loop_destroyed())
            result.exemption = exempt::no_callback;
        else if (has_free_requeue() && is_plain_after_cancel()) // the broker drops a drain's nacks
            result.exemption = exempt::plain_after_cancel;
        else if (has_free_requeue() && may_cross_own_cancel())
            result.exemption = exempt::crossing_own_cancel;
        return result;
    }

    std::optional<finding> finished_stay_away() const {
        if (is_stream())
            return {};
        finding result{"a finished message does not come back",
                       list_of("back", messages_where(&account::is_repeated))};
        if (life_.is_cut())
            result.exemption = exempt::cut;
        else if (is_plain_after_cancel())
            result.exemption = exempt::plain_after_cancel;
        else if (is_quorum() && has_waited_for_commit())
            result.exemption = exempt::slow_commit;
        else if (may_cross_own_cancel())
            result.exemption = exempt::crossing_own_cancel;
        return result;
    }

    /// A message that the program has requeued has no place in the order.
    std::optional<finding> standby_keeps_order() const {
        if (!manual_.asks_for_order() || life_.is_cut() || queue().second_consumer != rival::busy)
            return {};
        std::vector<int> overtaken;
        int highest = -1;
        bool has_standby_begun = false;
        std::vector<int> concurrent;
        for (const auto& entry : past_.events) {
            if (entry.kind == event_kind::read && accounts_.at(entry.message).returned_count == 0) {
                if (entry.message < highest)
                    overtaken.push_back(entry.message);
                highest = std::max(highest, entry.message);
            }
            has_standby_begun = has_standby_begun || entry.kind == event_kind::read;
            if (has_standby_begun && entry.kind == event_kind::finished)
                concurrent.push_back(entry.message);
        }
        const bool is_behind_returns = concurrent.empty() && queue().spent_attempts != 0;
        return finding{life_.end == ending::drain && life_.interface == api::run
                           ? "the standby follows a drain, in order"
                           : "the standby follows a close, in order",
                       concurrent.empty() ? list_of("overtaken", overtaken)
                                          : list_of("finished beside the standby", concurrent),
                       is_behind_returns ? exempt::earlier_returns : handover_reason()};
    }

    std::optional<finding> drain_follows_on_drain() const {
        const auto start = std::ranges::find(past_.events, event_kind::draining, &event::kind);
        // After a cancel, `run` may end before the drain. A stream may discard what it reads again.
        if (start == past_.events.end() || life_.is_cut() ||
            life_.count({operation::cancel}) != 0 || (is_stream() && resubscription_count() != 0))
            return {};
        const auto late_count = std::ranges::count_if(start, past_.events.end(), &event::is_call);
        const auto hidden_count =
            std::ranges::count_if(past_.transmissions, [this](const transmission& sent) {
                return manual_.hides(sent.message, sent.delivery_count, sent.is_from_get);
            });
        const auto skipped_count =
            past_.received_count - count_of(event_kind::delivered) - hidden_count;
        finding result{"a drain follows on_drain"};
        if (life_.handler.on_drain == on_drain::finish_started) {
            if (late_count != 0)
                result.evidence = std::to_string(late_count) + " handlers started in the drain";
        } else if (skipped_count > 0 && !has_open_retry()) {
            result.evidence = std::to_string(skipped_count) + " received deliveries were skipped";
        } else if (manual_.asks_for_order() && handover_reason().empty() &&
                   late_count > life_.consumer.prefetch_count) {
            result.evidence = std::to_string(late_count) + " handlers started, above the prefetch";
        }
        return result;
    }

    /// What it settles is checked as for any other acknowledgement.
    std::optional<finding> ack_up_to_reports_its_effect() const {
        if (past_.ack_up_to_calls.empty())
            return {};
        finding result{"ack_up_to is sent if it settles any delivery"};
        for (const auto& [unsettled_count, actual] : past_.ack_up_to_calls)
            if (actual != (unsettled_count == 0 ? settle_result::unknown : settle_result::sent))
                result.evidence = std::string{to_string(actual)} + " for " +
                                  std::to_string(unsettled_count) + " unsettled deliveries";
        return result;
    }

    /// Concurrent handlers can start in any order.
    std::optional<finding> stream_has_no_gap() const {
        if (!is_stream())
            return {};
        int highest = -1;
        for (const auto& entry : past_.events) {
            if (entry.kind == event_kind::stopping)
                break;
            highest = std::max(highest, entry.message);
        }
        std::vector<int> missed;
        for (int message = 0; message < highest; ++message)
            if (!accounts_.contains(message) || accounts_.at(message).delivered_count == 0)
                missed.push_back(message);
        return finding{"a stream's reader misses no offset", list_of("missed", missed)};
    }

    std::optional<finding> stream_has_no_repeat() const {
        if (!is_stream())
            return {};
        const auto repeated =
            messages_where([](const account& message) { return message.delivered_count > 1; });
        finding result{"a stream's reader gets each offset once", list_of("repeated", repeated)};
        int unsettled_count = 0;
        for (const auto& entry : past_.events) {
            unsettled_count += entry.kind == event_kind::delivered ? 1 : 0;
            unsettled_count -= entry.kind == event_kind::finished ? 1 : 0;
            // The threads of `run` may not have skipped it yet.
            unsettled_count -= entry.kind == event_kind::thrown && life_.interface == api::loop &&
                                       is_final(manual_.fate_after(entry))
                                   ? 1
                                   : 0;
            if (entry.kind == event_kind::resubscribing && unsettled_count > 0)
                result.exemption = exempt::unsettled_offset;
        }
        return result;
    }

    std::optional<finding> abandoned_are_moved() const {
        if (life_.is_cut() || messages_where(&account::must_move).empty())
            return {};
        const auto missing = messages_where([](const account& message) {
            return message.must_move && !message.is_moved && !message.is_repeated;
        });
        return finding{"a message is in the failed or dead-letter queue after its last attempt",
                       list_of("missing", missing)};
    }

  private:
    void book(const event& entry, account& message) const {
        const bool is_arrival =
            entry.kind == event_kind::delivered || entry.kind == event_kind::read;
        if (is_arrival && message.is_finished)
            message.is_repeated = true;
        if (entry.kind == event_kind::delivered)
            ++message.delivered_count;
        else if (entry.kind == event_kind::read)
            message.count_when_read = entry.delivery_count;
        else if (entry.kind == event_kind::overtaken)
            message.may_be_finished = true;
        else if (entry.kind == event_kind::requeued)
            ++message.returned_count;
        else if (entry.kind == event_kind::finished)
            message.is_finished = true;
        else if (entry.kind == event_kind::thrown)
            book_exception(manual_.fate_after(entry), message);
    }
    /// A cut can come before the move. The message is then still in its queue, and must not be
    /// lost.
    void book_exception(fate outcome, account& message) const {
        if (outcome == fate::requeued)
            ++message.returned_count;
        if (!is_final(outcome))
            return;
        message.must_move =
            outcome == fate::copied || (outcome == fate::rejected && queue().has_dead_letter_queue);
        message.is_finished = !message.must_move || !life_.is_cut();
    }

    template <class Predicate>
    std::vector<int> messages_where(const Predicate& matches) const {
        std::vector<int> numbers;
        for (const auto& [number, message] : accounts_)
            if (std::invoke(matches, message))
                numbers.push_back(number);
        return numbers;
    }
    int count_of(event_kind kind) const {
        return static_cast<int>(std::ranges::count(past_.events, kind, &event::kind));
    }

    // --- the plan

    const queue_plan& queue() const { return life_.queue; }
    bool is_quorum() const { return queue().kind == queue_kind::quorum; }
    bool is_stream() const { return queue().kind == queue_kind::stream; }
    bool has_consumer() const { return life_.interface != api::channel; }
    bool has_free_requeue() const { return manual_.has_free_requeue(); }
    bool is_loop_destroyed() const {
        return life_.interface == api::loop && life_.end == ending::destroy;
    }
    bool is_cancelled_at_end() const {
        return life_.count({operation::cancel, operation::pause}) >
               life_.count({operation::resume});
    }
    int resubscription_count() const {
        return life_.count({operation::pause, operation::set_prefetch, operation::cancel});
    }

    int highest_prefetch() const {
        int highest = life_.consumer.prefetch_count;
        for (const auto& next : life_.steps)
            if (next.kind == operation::set_prefetch)
                highest = std::max(highest, next.count);
        return highest;
    }

    bool is_plain_after_cancel() const {
        return is_quorum() && has_consumer() && life_.consumer.on_close == on_close::plain &&
               (is_cancelled_at_end() || life_.end == ending::drain);
    }
    bool may_cross_own_cancel() const {
        return is_quorum() && is_cancelled_at_end() && highest_prefetch() > 32;
    }

    bool knows_last_attempt() const {
        return queue().is_declared && queue().delivery_limit == queue().spent_attempts;
    }

    bool asks_to_keep_attempts() const {
        const auto choice = life_.consumer.on_close;
        if (!has_consumer() || choice == on_close::plain)
            return false;
        return choice == on_close::keep_attempts || is_cancelled_at_end() || knows_last_attempt() ||
               (choice == on_close::automatic && queue().is_declared &&
                !queue().has_single_active_consumer);
    }

    bool spends_one_attempt_at_most() const {
        return has_consumer() && life_.consumer.on_close == on_close::automatic &&
               !queue().is_declared;
    }

    // --- the history

    std::string_view handover_reason() const {
        if (resubscription_count() != 0)
            return exempt::handover;
        return knows_last_attempt() ? exempt::last_attempt : "";
    }

    bool has_deferred() const {
        return std::ranges::any_of(past_.events, [this](const event& entry) {
            return entry.kind == event_kind::thrown && entry.is_redelivered &&
                   manual_.fate_after(entry) == fate::requeued;
        });
    }

    /// True if the last exception of some delivery has left it waiting for a retry in place.
    bool has_open_retry() const {
        std::set<int> waiting;
        for (const auto& entry : past_.events)
            if (entry.kind == event_kind::thrown && manual_.fate_after(entry) == fate::retried)
                waiting.insert(entry.message);
            else if (entry.kind == event_kind::retried)
                waiting.erase(entry.message);
        return !waiting.empty();
    }

    /// Has the broker had all the time that the manual gives it after the last settlement? That is
    /// a second, or half of the second for which the destructor of a loop_client waits.
    bool has_waited_for_commit() const {
        moment last_settlement;
        moment end;
        for (const auto& entry : past_.events) {
            if (entry.kind == event_kind::finished || entry.kind == event_kind::thrown)
                last_settlement = entry.time;
            if (entry.kind == event_kind::ended)
                end = entry.time;
        }
        return end - last_settlement >= std::chrono::milliseconds{is_loop_destroyed() ? 500 : 1000};
    }

    static bool has_vanished(const account& message) {
        return !message.is_finished && !message.may_be_finished && !message.count_when_read &&
               !message.is_moved;
    }

    /// Each delivery to the program can cost an attempt, and so can the close and each cut. Before
    /// 4.3, so can a delivery that crosses a cancel.
    bool may_exceed_limit(const account& message) const {
        const int closes = (has_consumer() ? 1 : 0) + life_.count({operation::disconnect});
        const int crossings =
            has_free_requeue() ? 0 : resubscription_count() + count_of(event_kind::thrown);
        const auto limit = manual_.delivery_limit();
        return limit &&
               message.initial_count + message.delivered_count + closes + crossings > *limit;
    }

    /// The messages that the program never saw, and that have lost an attempt or their last one. A
    /// saved message loses one on purpose, and a dead letter above the limit has none to keep.
    std::vector<int> charged_unseen() const {
        return messages_where([this](const account& message) {
            return message.delivered_count == 0 && !message.is_moved &&
                   message.initial_count <=
                       manual_.delivery_limit().value_or(message.initial_count) &&
                   (has_vanished(message) || message.count_when_read > message.initial_count);
        });
    }
    bool was_returned_before(int message) const { return accounts_.at(message).initial_count != 0; }

    /// True only if this unseen message had certainly reached the library before the end. The
    /// deliveries that the program cannot explain are the oldest unseen messages, unless a second
    /// subscription has overtaken those that crossed the cancel of the first.
    bool was_prefetched(int unseen_message) const {
        if (life_.count({operation::resume, operation::set_prefetch}) != 0 || has_deferred())
            return false;
        int unexplained_count = past_.received_count;
        for (const auto& [number, message] : accounts_) {
            unexplained_count -= message.delivered_count + message.returned_count;
            if (message.delivered_count == 0 && number < unseen_message)
                --unexplained_count;
        }
        return unexplained_count > 0;
    }

    const plan& life_;
    const history& past_;
    rules manual_;
    std::map<int, account> accounts_;
};

} // namespace

std::string_view broker_defect(const plan& life, const detail::broker_version& broker_version) {
    const auto& queue = life.queue;
    const bool may_cancel =
        !rules{life, broker_version}.asks_for_order() ||
        life.count({operation::pause, operation::set_prefetch, operation::cancel}) != 0;
    const bool has_standby =
        queue.has_single_active_consumer && queue.second_consumer == rival::busy;
    const bool is_affected = queue.kind == queue_kind::classic && has_standby && may_cancel &&
                             broker_version < detail::broker_version{4, 0, 0};
    return is_affected ? exempt::classic_standby : "";
}

std::vector<finding> judge(const plan& life, const history& past) {
    const ledger books{life, past};
    std::vector<finding> findings{*books.calls_succeed()};
    if (!past.errors.empty()) // the history is incomplete
        return findings;
    for (const auto promise : {&ledger::nothing_is_lost, &ledger::unseen_keep_attempts,
                               &ledger::spent_attempts_are_reported, &ledger::finished_stay_away,
                               &ledger::standby_keeps_order, &ledger::drain_follows_on_drain,
                               &ledger::ack_up_to_reports_its_effect, &ledger::stream_has_no_gap,
                               &ledger::stream_has_no_repeat, &ledger::abandoned_are_moved})
        if (auto result = (books.*promise)())
            findings.push_back(std::move(*result));
    for (const auto promise :
         {retries_pause, retries_follow_the_options, batches_follow_the_options, retries_keep_order,
          last_attempts_are_hidden, copies_have_a_reason})
        if (auto result = promise(life, past))
            findings.push_back(std::move(*result));
    return findings;
}

bool misses_messages(const plan& life, const history& past) {
    const ledger books{life, past};
    const auto is_broken = [](const std::optional<finding>& result) {
        return result && result->is_broken();
    };
    return is_broken(books.nothing_is_lost()) || is_broken(books.abandoned_are_moved());
}

} // namespace taskwire::test::lives
