#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <iosfwd>
#include <optional>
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
    burst, ///< another program publishes `count` messages at once
    idle,  ///< does nothing for `count` milliseconds, so that its acknowledgements grow old
};

/// The order in which held deliveries are settled.
enum class sequence { oldest_first, newest_first, every_other };

struct step {
    operation kind = operation::work;
    int count = 0;
    sequence order = sequence::oldest_first;
};

/// The destructors follow each of them.
enum class ending { close_consumer, close_client, destroy, drain };

inline constexpr std::chrono::seconds short_consumer_timeout{6};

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
};

struct plan {
    std::uint64_t seed = 0;
    api interface = api::asio;
    queue_plan queue{};
    consumer_options consumer{};
    run_options handler{};
    std::chrono::milliseconds handler_time{0}; ///< of each call by `run`
    bool merges_acks = true;
    bool is_transactional = false;
    std::vector<step> steps{};
    /// Just before the end. That shows what has reached the library, but also delays the end.
    bool reads_counters = false;
    ending end = ending::close_client;

    /// True if the library settles the deliveries.
    bool is_run() const { return interface == api::run || interface == api::blocking_run; }
    /// The number of its steps that are of one of these kinds.
    int count(std::initializer_list<operation> kinds) const;
};

/// The same seed gives the same plan, on every platform and for every broker.
plan draw_plan(std::uint64_t seed);

std::ostream& operator<<(std::ostream& output, const plan& life);

} // namespace taskwire::test::lives
