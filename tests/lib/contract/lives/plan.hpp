#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <iosfwd>
#include <optional>
#include <string_view>
#include <vector>

#include <taskwire/consumer_options.hpp>
#include <taskwire/run_options.hpp>

/// A *life* is what one program does with one queue, from its connection to its end.
namespace taskwire::test::lives {

enum class api {
    asio,         ///< `consumer::next`
    run,          ///< `consumer::run`
    blocking,     ///< `blocking::consumer::next`
    loop,         ///< `loop_client::consume`
    channel,      ///< basic.get on a plain `channel`
    blocking_run, ///< `blocking::consumer::run`, on `concurrency` threads
    pool,         ///< `consumer::run` on a thread pool, whose handler requeues messages itself
};

enum class queue_kind { classic, quorum, stream };

/// Another program's consumer of the same queue.
enum class rival {
    none,
    idle, ///< holds one message, and so takes no other
    busy, ///< acknowledges all that it gets; with a single active consumer it is the standby
};

/// Where the client learns of a short consumer timeout.
enum class timeout_source { none, declaration, consumer_argument };

/// To add one, give it a row in `operations` in plan.cpp, and a case in `driver::perform`.
enum class operation {
    take,     ///< takes `count` deliveries, and holds them
    work,     ///< takes and acknowledges `count` deliveries
    catch_up, ///< works until it has seen every message
    fail,     ///< the handler throws `count` times
    give_up,  ///< the handler throws `count` permanent errors
    outage,   ///< the handler throws for longer than the consumer timeout
    get,      ///< gets `count` messages, and holds them
    ack,      ///< settles `count` held deliveries, as do the next five
    nack_requeue,
    nack_discard,
    reject_requeue,
    ack_or_discard, ///< in turns, so that nothing can merge them
    reject_discard,
    ack_up_to,          ///< names the held delivery number `count`, or the last one
    ack_up_to_settled,  ///< the same, after it has settled that delivery
    ack_up_to_unknown,  ///< names a tag that was never delivered
    nack_up_to_requeue, ///< like `ack_up_to`
    nack_up_to_discard,
    publish, ///< `count` messages to the same queue, on the same channel
    commit,
    rollback,
    pause,
    resume,
    set_prefetch, ///< to `count`
    cancel,
    disconnect, ///< the network cuts the program's connections, and it reconnects
    burst,      ///< another program publishes `count` messages at once
    idle,       ///< does nothing for `count` milliseconds, so that its acknowledgements grow old
};

/// The order in which held deliveries are settled.
enum class sequence { oldest_first, newest_first, every_other };

struct step {
    operation kind = operation::work;
    int count = 0;
    sequence order = sequence::oldest_first;
};

/// The destructors follow each of them.
enum class ending {
    close_consumer,
    close_client,
    destroy,
    drain,
    crash, ///< the broker sees the connections end, and nothing that the program does afterwards
};

/// Where the program sets `save_at_delivery_limit` to false.
enum class opt_out { none, consumer, connection };

/// Seeds come in blocks of this size, and every fourth block is about batches.
inline constexpr std::uint64_t seed_block_size = 48;
inline constexpr std::chrono::seconds short_consumer_timeout{6};
/// The delivery limit of a quorum queue from RabbitMQ 4.0 on.
inline constexpr int default_limit = 20;
/// The count at which the manual has a message saved, and that of a dead letter.
inline constexpr int saving_count = 15;
inline constexpr int dead_letter_saving_count = 18;

struct queue_plan {
    queue_kind kind = queue_kind::quorum;
    bool is_declared = false; ///< by the program too
    bool has_single_active_consumer = false;
    std::optional<int> delivery_limit{};
    timeout_source timeout = timeout_source::none;
    int backlog = 0;
    int spent_attempts = 0; ///< how often earlier programs have returned the whole backlog
    rival second_consumer = rival::none;
    bool has_producer = false;
    bool has_dead_letter_queue = false;
    /// If set, the backlog is dead letters of a quorum queue with this delivery limit.
    std::optional<int> source_limit{};
    /// The backlog was published with the x-delivery-count of a last attempt.
    bool has_copied_count = false;
    int fresh_count = 0; ///< messages behind the backlog, which nobody has returned

    /// An idle consumer holds a message of its own.
    int first_fresh_message() const { return backlog + (second_consumer == rival::idle ? 1 : 0); }
    /// True if the backlog has counts that can reach the default limit within a life.
    bool is_near_limit() const {
        return spent_attempts > default_limit / 2 || source_limit || has_copied_count;
    }
};

struct plan {
    std::uint64_t seed = 0;
    api interface = api::asio;
    queue_plan queue{};
    consumer_options consumer{};
    run_options handler{};
    std::optional<batch_options> batching{};   ///< if set, `run` is `run_batches`
    std::chrono::milliseconds handler_time{0}; ///< of each call by `run`
    bool awaits_own_settlement = false;
    opt_out saving = opt_out::none;
    bool merges_acks = true;
    bool is_transactional = false;
    std::vector<step> steps{};
    /// Just before the end. That shows what has reached the library, but also delays the end.
    bool reads_counters = false;
    ending end = ending::close_client;

    /// True if the library settles the deliveries.
    bool is_run() const {
        return interface == api::run || interface == api::blocking_run || interface == api::pool;
    }
    /// True if a crash or the network cuts its connections.
    bool is_cut() const { return end == ending::crash || count({operation::disconnect}) != 0; }
    /// Other lives connect directly, because a proxy changes the timing.
    bool has_wiretap() const { return is_cut() || queue.is_near_limit(); }
    /// The number of its steps that are of one of these kinds.
    int count(std::initializer_list<operation> kinds) const;
};

/// The same seed gives the same plan, on every platform and for every broker.
plan draw_plan(std::uint64_t seed);

std::string_view name_of(operation kind);
std::ostream& operator<<(std::ostream& output, const plan& life);

} // namespace taskwire::test::lives
