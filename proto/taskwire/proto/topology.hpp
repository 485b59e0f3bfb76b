#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <unordered_map>
#include <utility>
#include <vector>

#include <taskwire/proto/connected_time.hpp>
#include <taskwire/proto/encoded_method.hpp>
#include <taskwire/proto/event.hpp>

namespace taskwire::proto {

/// What a client has declared and bound, and will declare and bind again on a new connection.
///
/// Its owner tells it of every request that *succeeded* (`note`) and of every consumer that begins
/// or ends for good. After a loss the owner sends what `next_step` returns and reports each result:
///
///     record.begin_replay();
///     while (auto method = record.next_step())
///         ... request(*method) ...; record.step_succeeded(reply) or record.step_failed(reason);
///     report(record.replay());
///
/// What the broker refuses only for a while is put off until `begin_retry`, with what depends on
/// it; so is a binding whose exchange is missing, if another program declares that one. An entry
/// for which the broker closed the connection is set aside: each replay reports it, and none sends
/// it until it is declared anew. A binding that has failed for a missing exchange is reported once,
/// and `begin_rebind` tries it again.
///
/// The broker may notice the old connection's end in the middle of a replay, and then deletes
/// auto-delete queues and exchanges that the replay has already declared. So when a step or a
/// consumer finds a recorded entity missing, that entity and its bindings are replayed again.
/// No step fails if another client has declared the entity in between, yet our bindings to it are
/// gone. So they are sent once more when it is *pinned*: when a consumer or a lasting binding of
/// the new connection prevents its deletion.
///
/// It drops what the broker deletes by itself: bindings with their queue or exchange, an
/// auto-delete queue with its last consumer, an auto-delete exchange with its last binding. Passive
/// declarations are not recorded; exclusive queues are, since they ended with their connection. A
/// server-named queue that has outlived the connection keeps its name. Any other is declared with
/// an empty name again; its new name replaces the old one in its bindings, also where that was the
/// routing key.
///
/// A replay also drops each queue whose x-expires had run out at the loss, unless it is exclusive
/// or has an open consumer. That time starts at the last declaration, basic.get or end of a
/// consumer, and outages do not count. Another client may keep the queue alive for a later use, so
/// without a loss such queues are dropped only while more than `expiring_count_max` have an expiry.
///
/// Every call costs O(log n) in what is recorded, or in the bindings that it drops or changes.
/// *Lifetimes*: it owns all bytes.
/// *Errors*: none; requests of other kinds are ignored.
/// *Source*: AMQP 0-9-1, 1.6 (exchange) and 1.7 (queue); RabbitMQ's rules for auto-delete.
class topology {
  public:
    /// A server-named queue has another name on the new connection.
    struct renaming {
        std::string old_name;
        std::string new_name;
        friend bool operator==(const renaming&, const renaming&) = default;
    };
    /// What could not be restored. It stays in the record.
    struct failure {
        encoded_method method;
        close_reason why;
    };
    struct report {
        std::size_t restored = 0;
        std::vector<failure> failures;
        std::vector<failure> put_off;
        std::vector<renaming> renamings;
        std::vector<encoded_method> rebound; ///< bindings that had failed for a missing exchange
    };

    static constexpr std::size_t expiring_count_max = 1'024;

    // what happened
    /// Does `note` record requests with that method?
    static bool is_noted(method_id method);
    /// Only queues with x-expires need `now`.
    void note(channel_id where, const encoded_method& request, std::string_view reply_arguments,
              time_point now = {});
    /// A request is on its way; `note` or `note_failure` follows.
    void note_sent(const encoded_method& request);
    /// A request that has failed still shows that its queue is in use, unless that was not found.
    void note_failure(channel_id where, const encoded_method& request, const std::error_code& code,
                      time_point now);
    /// The channel closed: forgets which queue was last declared on it.
    void forget_channel(channel_id where);
    /// Each consumer ends once, also when its queue was deleted. A loss of the connection ends
    /// none: they are restored.
    void consumer_began(std::string_view queue);
    void consumer_ended(std::string_view queue);
    /// A consumer keeps its queue from expiring between these calls, even if it never begins.
    void consumer_opened(std::string_view queue);
    void consumer_closed(std::string_view queue, bool has_started, time_point now);
    /// An outage lasts from the first loss until a replay has ended.
    void connection_lost(time_point lost_at) { time_.stop(lost_at); }
    void connection_restored(time_point now) { time_.resume(now); }

    // replay
    /// Makes replays bind each auto-delete exchange to itself while they restore its bindings.
    /// RabbitMQ 4.3.6 corrupts an exchange that it auto-deletes during a bind: from then on, each
    /// declaration closes the connection with 541. It does check a binding's destination
    /// atomically, so such a *guard* either fails or keeps the exchange alive.
    void set_exchange_guards(bool is_enabled) { uses_guards_ = is_enabled; }
    /// With `is_last` nothing is put off: every refusal is a failure.
    void begin_replay(bool is_last = false);
    /// Replays what was put off, on the same connection.
    void begin_retry(bool is_last);
    bool is_complete() const { return put_off_.empty(); }
    /// Has a binding failed on this connection because its exchange is missing?
    bool awaits_exchange() const { return !unbound_.empty(); }
    /// Replays those bindings; needs `is_complete`. It reports only those that succeed, or that the
    /// broker refuses for another lasting reason.
    void begin_rebind();
    /// Leaves the rest of those bindings to the next `begin_rebind`.
    void abandon_rebind();
    /// Will the next retry declare that queue? Its consumers must wait for it.
    bool is_put_off(std::string_view queue) const;
    /// The next request to send; nullopt when the replay is over. Returns the same request until
    /// its result is reported.
    std::optional<encoded_method> next_step();
    /// Returns the new name of a server-named queue, for its consumers.
    std::optional<renaming> step_succeeded(std::string_view reply_arguments);
    /// The bindings of a server-named queue fail with it: its old name is not valid any more.
    void step_failed(const close_reason& why);
    /// The broker closed the connection because of this request. True when it is set aside; not
    /// when its queue is only away.
    bool step_was_fatal(const close_reason& why);
    /// The broker has refused a restored consumer. True if its queue is missing and `next_step`
    /// will declare it again: start the consumer once more after those steps.
    bool consumer_refused(std::string_view queue, const close_reason& reason);
    /// A consumer has started again. `next_step` may then have further steps.
    void consumer_restored(std::string_view queue);
    /// Makes the bindings of a queue due again in the present replay or retry.
    void repeat_bindings(std::string_view queue) { repeat_bindings_to(kind::queue, queue); }
    /// The queue that the due step declares because it was found missing; otherwise empty.
    std::string_view redeclared_queue() const;
    /// The exchange that the due step declares or binds from, if it needs a guard that the user
    /// may not bind; otherwise empty.
    std::string unguarded_exchange() const;
    /// The server-named queues that the broker deletes with their connection. Costs O(n).
    std::vector<std::string> temporary_queues() const;
    /// The result of the present or last replay.
    const report& replay() const { return report_; }

    // ask
    std::size_t size() const { return entries_.size(); }
    /// What an empty queue name means on that channel; empty when nothing was declared there.
    std::string_view last_declared_queue(channel_id where) const;
    /// The name of the server-named queue that was called `first` at first; any other name as it
    /// is.
    std::string present_name(std::string_view first) const;
    /// The same request, with the present name of its queue in place of the first name. While a
    /// replay restores that server-named queue, its name is in doubt: the result has a fault.
    encoded_method with_present_name(encoded_method request) const;
    /// Is that queue recorded, and with no x-queue-type or another one than "stream"?
    bool is_declared_as_non_stream(std::string_view queue) const;
    /// Does a queue.delete of that queue await its answer?
    bool is_being_deleted(std::string_view queue) const { return deletions_.contains(queue); }
    /// Is a binding of that queue recorded?
    bool is_bound(std::string_view queue) const;
    /// Is that queue recorded, while the broker's refusal says that it does not exist?
    bool is_vanished(std::string_view queue, const close_reason& refusal) const;
    /// The recorded declaration of a queue. Its views live until the topology changes.
    std::optional<spec::queue::declare> declaration_of(std::string_view queue) const;

  private:
    using place = std::uint64_t; ///< ascends in the order of recording; 0: none
    enum class kind : char { exchange = 'x', queue = 'q' };
    enum class role { exchange, queue, exchange_binding, queue_binding };

    struct entry {
        role what = role::queue;
        std::string arguments; ///< of declare or bind
        std::string name;      ///< present name of what is declared
        std::optional<close_reason> set_aside;
        bool is_guard_forbidden = false; ///< the user cannot write to this exchange

        bool is_binding() const { return what != role::exchange && what != role::queue; }
    };
    using node_keys = std::vector<std::string>;
    /// An exchange or a queue: recorded itself, or only named by a binding or a consumer.
    struct node {
        place declared = 0;
        bool auto_delete = false;
        bool server_named = false;
        std::size_t consumers = 0;
        std::size_t open_consumers = 0;
        time_point expires_at = never; ///< on the scale of `time_`
        std::size_t bindings_from = 0; ///< how many of `bindings` have it as their source
        std::set<place> bindings;      ///< from and to it
    };
    /// A binding's ends, as views into its entry.
    struct binding {
        role what = role::queue_binding;
        std::string_view source;
        std::string_view destination;
        std::string_view routing_key;
        table_view arguments;
    };

    enum class guard_state { in_doubt, answered };
    struct guard_step {
        std::string exchange;
        bool is_removal = false;

        encoded_method method() const;
    };

    static std::string key_of(kind what, std::string_view name);
    static std::string key_of(const binding& each);
    static std::string encode(const binding& each);
    static binding parse_binding(const entry& each);
    static kind destination_kind(role what);
    static method_id method_of(role what);

    void note_answer(const encoded_method& request);
    void note_exchange(const encoded_method& request);
    void note_queue(channel_id where, const encoded_method& request, std::string_view reply);
    void declare(kind what, std::string_view name, bool auto_delete, std::string arguments);
    void bind(const binding& each);
    void unbind(const binding& each);
    void drop(kind what, std::string_view name);
    void drop_all(node_keys doomed);
    void drop_binding(place which, node_keys& doomed);
    void detach(const std::string& node_key, place which);
    void forget_if_empty(const std::string& node_key);
    void rename(const std::string& old_name, const std::string& new_name);
    template <class Method>
    void update_queue_name(encoded_method& request) const;
    std::string_view name_or_last(std::string_view name, channel_id where) const;

    // topology_expiry.cpp
    void note_use(channel_id where, const encoded_method& request, time_point now);
    void renew(std::string_view queue, time_point now);
    void set_expiry(node& queue, time_point expires_at);
    void forget_expired(time_point time, std::size_t kept_count);

    // topology_replay.cpp
    void begin_pass(bool is_last);
    void choose_step();
    bool is_queue_lookup() const;
    bool is_temporary(const entry& queue) const;
    bool needs_guard(const std::string& exchange) const;
    bool finish_guard_step();
    void forbid_guard(const std::string& exchange);
    void restore_if_unbound(const std::string& exchange);
    bool may_succeed(place position) const;
    bool may_vanish(kind type, std::string_view name) const;
    void pin(kind type, std::string_view name);
    void repeat_bindings_to(kind type, std::string_view name);
    bool repeat(kind type, std::string_view name);
    bool repeat_missing_end(const entry& refused, const close_reason& reason);
    bool may_pass(const entry& refused, const close_reason& why) const;
    bool lacks_exchange(const entry& refused, const close_reason& reason) const;
    bool keeps_waiting(const entry& refused, const close_reason& reason);
    bool may_still_come(std::string_view exchange) const;
    bool is_server_named(const entry& declared) const;
    std::vector<place> later_bindings(const entry& declared) const;
    encoded_method method_at(place which) const;

    std::map<place, entry> entries_;
    std::unordered_map<std::string, node> nodes_;         ///< by kind and name
    std::unordered_map<std::string, place> bindings_;     ///< by what makes them the same
    std::unordered_map<std::uint64_t, std::string> last_; ///< queue last declared, by epoch
    std::unordered_map<std::string, place> renamed_;      ///< queues, by their first name
    std::unordered_map<place, std::string> first_names_;  ///< the same, the other way round
    std::set<std::pair<time_point, place>> expiries_;     ///< of queues
    std::multiset<std::string, std::less<>> deletions_;   ///< of queues, without an answer yet
    connected_time time_;
    place next_place_ = 1;
    place step_ = 0; ///< the one whose result is due; else the last one done
    bool step_due_ = false;
    place missing_queue_ = 0;  ///< a server-named queue that its lookup has not found
    place replay_end_ = 0;     ///< what is recorded later exists already
    std::set<place> unsent_;   ///< what this replay has yet to send
    std::set<place> restored_; ///< what it has sent with success
    std::set<place> skipped_;  ///< cannot succeed in this replay, and were reported
    std::set<place> put_off_;  ///< to be tried again
    std::set<place> unbound_;  ///< bindings that have failed for a missing exchange
    std::map<place, unsigned> repeat_counts_;   ///< of declarations that this replay found missing
    std::set<place> pinned_;                    ///< auto-delete entities that this connection uses
    std::map<std::string, guard_state> guards_; ///< by exchange; they outlive a connection
    std::optional<guard_step> guard_step_;      ///< its result is due before that of `step_`
    bool uses_guards_ = false;
    bool is_retry_ = false;
    bool is_rebind_ = false;
    bool is_last_ = false;
    report report_;
};

} // namespace taskwire::proto
