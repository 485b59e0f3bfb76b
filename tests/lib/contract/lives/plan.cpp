#include "plan.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <string_view>
#include <utility>

namespace taskwire::test::lives {
namespace {

/// The standard's distributions differ between libraries, so it uses none.
class dice {
  public:
    explicit dice(std::uint64_t seed) : generator_(seed) {}

    int between(int low, int high) {
        return low + static_cast<int>(generator_() % static_cast<std::uint64_t>(high - low + 1));
    }
    bool chance(int percent) { return between(1, 100) <= percent; }

    /// Each choice comes with its weight.
    template <class Value>
    Value pick(const std::vector<std::pair<Value, int>>& choices) {
        int total = 0;
        for (const auto& choice : choices)
            total += choice.second;
        auto chosen = choices.begin();
        for (int rest = between(1, total); rest > chosen->second; ++chosen)
            rest -= chosen->second;
        return chosen->first;
    }

    /// One, a few, or more than the 32 commands that RabbitMQ forwards to a quorum queue.
    int amount(int high) {
        const int size = between(1, 10);
        return size <= 2 ? 1 : size <= 5 ? between(2, 32) : between(33, high);
    }

  private:
    std::mt19937_64 generator_;
};

/// The manual allows a quorum queue one second for a commit.
constexpr step idle_past_commit{operation::idle, 1200};

bool is_possible(const plan&) {
    return true;
}
bool has_consumer(const plan& life) {
    return life.interface != api::channel;
}
bool has_channel(const plan& life) {
    return life.interface == api::channel;
}
bool has_handler(const plan& life) {
    return life.is_run() || life.interface == api::loop;
}
bool has_transaction(const plan& life) {
    return life.is_transactional;
}
bool can_settle(const plan& life) {
    return !life.is_run();
}
bool can_take(const plan& life) {
    return can_settle(life) && has_consumer(life);
}
bool can_reject(const plan& life) {
    return can_settle(life) && life.queue.kind != queue_kind::stream;
}
bool can_get(const plan& life) {
    return can_reject(life) && !life.queue.has_single_active_consumer;
}
/// With spent attempts no new message comes, so that every delivery is a redelivery.
bool can_add_messages(const plan& life) {
    return life.queue.spent_attempts == 0;
}
bool can_publish(const plan& life) {
    return has_channel(life) && can_add_messages(life);
}

struct operation_row {
    operation kind;
    std::string_view name;
    bool (*is_available)(const plan&);
    int weight;    ///< 0: only `draw_plan` itself places it
    int count_max; ///< 0: it has no count
};

constexpr std::array<operation_row, 28> operations{{
    {operation::take, "take", can_take, 8, 120},
    {operation::work, "work", has_consumer, 10, 120},
    {operation::catch_up, "catch_up", has_consumer, 0, 0},
    {operation::fail, "fail", has_handler, 3, 4},
    {operation::give_up, "give_up", has_handler, 1, 3},
    {operation::outage, "outage", has_handler, 0, 0},
    {operation::get, "get", can_get, 2, 100},
    {operation::ack, "ack", can_settle, 6, 120},
    {operation::nack_requeue, "nack_requeue", can_reject, 1, 60},
    {operation::nack_discard, "nack_discard", can_reject, 1, 60},
    {operation::reject_requeue, "reject_requeue", can_reject, 1, 60},
    {operation::ack_or_discard, "ack_or_discard", can_reject, 2, 120},
    {operation::reject_discard, "reject_discard", can_reject, 1, 60},
    {operation::ack_up_to, "ack_up_to", can_settle, 2, 120},
    {operation::ack_up_to_settled, "ack_up_to_settled", can_take, 2, 120},
    {operation::ack_up_to_unknown, "ack_up_to_unknown", can_take, 1, 0},
    {operation::nack_up_to_requeue, "nack_up_to_requeue", can_reject, 1, 60},
    {operation::nack_up_to_discard, "nack_up_to_discard", can_reject, 1, 60},
    {operation::publish, "publish", can_publish, 6, 120},
    {operation::commit, "commit", has_transaction, 3, 0},
    {operation::rollback, "rollback", has_transaction, 1, 0},
    {operation::pause, "pause", has_consumer, 0, 0},
    {operation::resume, "resume", has_consumer, 0, 0},
    {operation::set_prefetch, "set_prefetch", has_consumer, 0, 500},
    {operation::cancel, "cancel", has_consumer, 0, 0},
    {operation::disconnect, "disconnect", has_consumer, 0, 0},
    {operation::burst, "burst", can_add_messages, 1, 200},
    {operation::idle, "idle", is_possible, 0, 0},
}};

const operation_row& row_of(operation kind) {
    return *std::ranges::find(operations, kind, &operation_row::kind);
}

void add_step(dice& random, plan& life, operation kind) {
    const auto& row = row_of(kind);
    if (!row.is_available(life))
        return;
    const int count = row.count_max > 32  ? random.amount(row.count_max)
                      : row.count_max > 0 ? random.between(1, row.count_max)
                                          : 0;
    const auto order = random.pick<sequence>(
        {{sequence::oldest_first, 2}, {sequence::newest_first, 1}, {sequence::every_other, 1}});
    life.steps.push_back({kind, count, order});
}

void add_random_steps(dice& random, plan& life, int count) {
    std::vector<std::pair<operation, int>> choices;
    for (const auto& row : operations)
        if (row.is_available(life))
            choices.emplace_back(row.kind, row.weight);
    for (; count > 0; --count)
        add_step(random, life, random.pick(choices));
}

void add_resubscription(dice& random, plan& life) {
    if (life.queue.kind == queue_kind::stream && can_settle(life) && random.chance(80))
        life.steps.push_back({operation::ack, 1000});
    if (random.chance(50)) {
        add_step(random, life, operation::set_prefetch);
    } else {
        add_step(random, life, operation::pause);
        add_random_steps(random, life, random.between(0, 1));
        add_step(random, life, operation::resume);
    }
    add_random_steps(random, life, random.between(0, 2));
}

/// What comes just before the end decides most about it.
void add_last_steps(dice& random, plan& life) {
    if (life.end == ending::drain && random.chance(25)) {
        add_step(random, life, operation::catch_up);
        add_step(random, life, operation::burst);
        life.steps.push_back({operation::work, 1});
        return;
    }
    if (random.chance(life.queue.has_single_active_consumer ? 10 : 30))
        add_step(random, life, random.chance(60) ? operation::cancel : operation::pause);
    if (random.chance(50))
        add_step(random, life, operation::publish);
    if (random.chance(70))
        add_step(random, life,
                 can_reject(life) && random.chance(30) ? operation::ack_or_discard
                                                       : operation::ack);
    if (random.chance(6))
        life.steps.push_back(idle_past_commit);
    if (random.chance(80))
        add_step(random, life, operation::commit);
}

void draw_steps(dice& random, plan& life) {
    const bool is_stream = life.queue.kind == queue_kind::stream;
    add_step(random, life, has_channel(life) ? operation::get : operation::work);
    if (random.chance(50))
        add_step(random, life, operation::take);
    add_random_steps(random, life, random.between(0, 5));
    for (int round = 0; round < 2; ++round)
        if (random.chance(is_stream ? 70 : 15))
            add_resubscription(random, life);
    if (is_stream)
        life.steps.push_back({operation::catch_up});
    add_last_steps(random, life);
}

queue_plan draw_queue(dice& random, bool has_subscription) {
    queue_plan queue;
    queue.kind = random.pick<queue_kind>({{queue_kind::classic, 2},
                                          {queue_kind::quorum, 7},
                                          {queue_kind::stream, has_subscription ? 2 : 0}});
    queue.is_declared = random.chance(50);
    queue.backlog = random.chance(15) ? random.between(1, 40) : random.between(100, 500);
    queue.has_producer = random.chance(25);
    if (queue.kind == queue_kind::stream)
        return queue;
    queue.has_dead_letter_queue = random.chance(20);
    queue.has_single_active_consumer = has_subscription && random.chance(50);
    queue.second_consumer =
        queue.has_single_active_consumer
            ? random.pick<rival>({{rival::none, 1}, {rival::busy, 7}})
            : random.pick<rival>(
                  {{rival::none, 4}, {rival::idle, 2}, {rival::busy, has_subscription ? 1 : 0}});
    if (queue.kind == queue_kind::quorum && random.chance(30)) {
        const int limit = random.between(0, 5);
        queue.delivery_limit = limit;
        queue.spent_attempts = random.chance(40) ? limit : random.between(0, limit);
        queue.has_producer = queue.has_producer && queue.spent_attempts == 0;
    }
    return queue;
}

void draw_options(dice& random, plan& life) {
    const int prefetch = random.amount(500);
    life.consumer.prefetch_count = static_cast<std::uint16_t>(prefetch);
    life.consumer.on_close = random.pick<on_close>(
        {{on_close::automatic, 4},
         {on_close::keep_order, life.queue.has_single_active_consumer ? 5 : 1},
         {on_close::keep_attempts, 2},
         {on_close::plain, 1}});
    life.merges_acks = random.chance(50);
    life.is_transactional = has_channel(life) && random.chance(40);
    life.handler.on_throw = random.pick<on_throw>(
        {{on_throw::requeue, 2}, {on_throw::requeue_uncounted, 1}, {on_throw::reject, 1}});
    life.handler.requeue_pause = std::chrono::milliseconds{random.between(5, 50)};
    life.handler.on_drain =
        random.chance(50) ? on_drain::finish_received : on_drain::finish_started;
    life.handler.concurrency =
        static_cast<std::uint16_t>(random.chance(25) ? std::min(prefetch, 4) : 1);
    life.handler.attempts_max =
        static_cast<std::uint32_t>(random.chance(20) ? random.between(1, 3) : 0);
    life.handler.deferred_count_max =
        life.is_run() && random.chance(15) ? 0 : run_options{}.deferred_count_max;
    life.saving = random.pick<opt_out>(
        {{opt_out::none, 16}, {opt_out::consumer, 1}, {opt_out::connection, 1}});
    life.handler_time = std::chrono::milliseconds{random.chance(50) ? 0 : 1};
    const bool is_run = life.interface == api::run;
    life.end = random.pick<ending>({{ending::close_consumer, life.interface == api::loop ? 0 : 3},
                                    {ending::close_client, 3},
                                    {ending::destroy, is_run ? 0 : 3},
                                    {ending::crash, life.queue.is_near_limit() ? 4 : 1},
                                    {ending::drain, is_run                        ? 14
                                                    : life.interface == api::asio ? 1
                                                                                  : 0}});
    life.reads_counters =
        life.queue.spent_attempts != 0 || life.end == ending::drain || random.chance(30);
}

/// Replaces the API, and so the options that depend on it.
void choose_api(dice& random, plan& life, api interface) {
    life.interface = interface;
    draw_options(random, life);
}

void choose_handler_api(dice& random, plan& life) {
    choose_api(random, life,
               random.pick<api>({{api::run, 1}, {api::blocking_run, 1}, {api::loop, 1}}));
}

/// A life with a short consumer timeout does little besides failing. Its program must never hold a
/// delivery for long, and neither may the prefetch of a handler that pauses and requeues.
void make_outage(dice& random, plan& life) {
    const bool is_declared = random.chance(60);
    life.queue = {.is_declared = is_declared,
                  .timeout = is_declared && random.chance(70) ? timeout_source::declaration
                                                              : timeout_source::consumer_argument,
                  .backlog = random.between(8, 12),
                  .spent_attempts = random.pick<int>({{0, 1}, {1, 1}, {5, 1}})};
    if (random.chance(30)) {
        life.queue.spent_attempts = 0;
        life.queue.source_limit = default_limit;
    }
    choose_handler_api(random, life);
    if (random.chance(30))
        life.consumer.on_close = on_close::keep_order;
    if (life.is_run() && life.consumer.on_close != on_close::keep_order)
        life.consumer.prefetch_count = 1;
    life.handler = {.on_throw = random.chance(50) ? on_throw::requeue : on_throw::requeue_uncounted,
                    .on_drain = life.handler.on_drain};
    life.steps = {{operation::outage}};
}

/// A single active consumer drains while its standby waits.
void make_ordered_drain(dice& random, plan& life) {
    life.queue = {.kind = random.chance(70) ? queue_kind::quorum : queue_kind::classic,
                  .is_declared = life.queue.is_declared,
                  .has_single_active_consumer = true,
                  .backlog = life.queue.backlog,
                  .second_consumer = rival::busy,
                  .has_producer = life.queue.has_producer};
    choose_api(random, life, api::run);
    const bool is_automatic = life.queue.is_declared && random.chance(50);
    life.consumer.on_close = is_automatic ? on_close::automatic : on_close::keep_order;
    life.end = ending::drain;
    life.reads_counters = true;
    add_step(random, life, operation::work);
    add_random_steps(random, life, random.between(0, 2));
}

/// One of several programs that each take a few messages and exit.
void make_short_run(dice& random, plan& life) {
    const int limit = random.between(2, 5);
    life.queue = {.is_declared = random.chance(30),
                  .delivery_limit = limit,
                  .backlog = random.between(150, 300),
                  .spent_attempts = random.between(1, limit)};
    choose_api(random, life, has_consumer(life) ? life.interface : api::blocking);
    life.steps = {{operation::work, random.between(1, 3)}};
}

/// The service stops just as a burst arrives, so that deliveries cross its cancel.
void make_drain_in_burst(dice& random, plan& life) {
    life.queue = {.is_declared = life.queue.is_declared};
    choose_api(random, life, api::run);
    life.consumer.prefetch_count = static_cast<std::uint16_t>(random.between(100, 500));
    life.handler_time = {};
    life.steps = {{operation::burst, random.between(80, 300)}, {operation::work, 1}};
    life.reads_counters = false;
    life.end = ending::drain;
}

/// A few old messages, mostly with fresh ones behind them.
queue_plan draw_old_backlog(dice& random) {
    return {.is_declared = random.chance(50),
            .has_single_active_consumer = random.chance(15),
            .backlog = random.chance(80) ? random.between(1, 12) : random.between(33, 50),
            .has_dead_letter_queue = random.chance(15),
            .fresh_count = random.chance(80) ? random.between(1, 60) : 0};
}

/// The pause of an old message has grown fiftyfold.
void draw_life_near_limit(dice& random, plan& life) {
    choose_api(random, life, has_consumer(life) ? life.interface : api::blocking);
    life.handler.requeue_pause = std::chrono::milliseconds{random.between(1, 4)};
    if (random.chance(50))
        add_step(random, life, operation::fail);
    if (random.chance(40))
        add_random_steps(random, life, random.between(0, 3));
    else
        draw_steps(random, life);
    if (life.end == ending::crash || random.chance(75))
        return;
    add_step(random, life, operation::disconnect);
    if (random.chance(50))
        add_step(random, life, operation::work);
}

/// Earlier programs have spent all or most attempts of the backlog, or it only looks like that.
void make_last_attempts(dice& random, plan& life) {
    life.queue = draw_old_backlog(random);
    life.queue.spent_attempts = random.pick<int>({{saving_count - 2, 1},
                                                  {saving_count - 1, 3},
                                                  {saving_count, 4},
                                                  {default_limit - 1, 1},
                                                  {default_limit, 2}});
    if (random.chance(10)) {
        life.queue.delivery_limit = 5 * default_limit;
    } else if (random.chance(10)) {
        life.queue.kind = queue_kind::classic;
        life.queue.has_copied_count = true;
        life.queue.spent_attempts = 1;
    }
    draw_life_near_limit(random, life);
}

/// The program reads a dead-letter queue.
void make_dead_letters(dice& random, plan& life) {
    life.queue = draw_old_backlog(random);
    life.queue.source_limit =
        default_limit - random.pick<int>({{0, 6}, {1, 1}, {2, 1}, {4, 1}, {5, 2}});
    draw_life_near_limit(random, life);
}

/// The handler fails until its pauses have grown, or until the library gives up.
void make_persistent_failure(dice& random, plan& life) {
    life.queue.backlog = std::min(life.queue.backlog, 100);
    choose_handler_api(random, life);
    life.handler.requeue_pause = std::chrono::milliseconds{1};
    if (random.chance(50))
        life.consumer.on_close = on_close::keep_order;
    if (random.chance(40))
        life.handler.attempts_max = static_cast<std::uint32_t>(random.between(1, 8));
    life.steps = {{operation::work, random.between(1, 3)},
                  {operation::fail, random.chance(70) ? random.between(3, 10) : default_limit + 2}};
    add_random_steps(random, life, random.between(0, 1));
}

/// The handler's own nacks race with the acknowledgements of `run`, and with the end.
void make_own_settlements(dice& random, plan& life) {
    life.queue = {.kind = random.chance(50) ? queue_kind::quorum : queue_kind::classic,
                  .is_declared = life.queue.is_declared,
                  .backlog = random.between(200, 500)};
    choose_api(random, life, api::run);
    life.interface = api::pool;
    life.awaits_own_settlement = random.chance(25);
    life.consumer.prefetch_count = static_cast<std::uint16_t>(random.between(8, 32));
    life.handler.concurrency = 4;
    life.steps = {{operation::work, random.between(20, 200)}};
    life.reads_counters = false;
}

/// The broker passes all settlements on at the commit, long after the program has sent them.
void make_slow_transaction(dice& random, plan& life) {
    const int count = random.between(40, 100);
    life.steps = {{operation::get, count},
                  {operation::ack_or_discard, count},
                  idle_past_commit,
                  {operation::commit}};
}

/// The prefetch covers the batches, so that `run_batches` does not subscribe again.
void draw_batching(dice& random, plan& life) {
    const int room = life.consumer.prefetch_count / life.handler.concurrency;
    if (life.is_run() && room > 1)
        life.batching = {
            .size_max = static_cast<std::uint16_t>(random.between(2, std::min(room, 40))),
            .wait_max = std::chrono::milliseconds{random.pick<int>({{0, 1}, {3, 2}, {25, 1}})}};
}

} // namespace

int plan::count(std::initializer_list<operation> kinds) const {
    int total = 0;
    for (const auto kind : kinds)
        total += static_cast<int>(std::ranges::count(steps, kind, &step::kind));
    return total;
}

plan draw_plan(std::uint64_t seed) {
    dice random{seed};
    plan life{.seed = seed};
    life.interface = random.pick<api>({{api::asio, 2},
                                       {api::run, 2},
                                       {api::blocking, 2},
                                       {api::loop, 3},
                                       {api::channel, 2},
                                       {api::blocking_run, 2}});
    const bool is_about_batches = (seed - 1) / seed_block_size % 4 == 1;
    if (is_about_batches)
        life.interface = random.chance(50) ? api::run : api::blocking_run;
    life.queue = draw_queue(random, has_consumer(life));
    draw_options(random, life);
    // Chance alone rarely gives these shapes, and any few dozen seeds should contain them all.
    if (seed % 24 == 0)
        make_outage(random, life);
    else if (seed % 12 == 3)
        make_ordered_drain(random, life);
    else if (seed % 12 == 6)
        make_drain_in_burst(random, life);
    else if (seed % 12 == 9)
        make_short_run(random, life);
    else if (seed % 12 == 1 || seed % 24 == 4)
        make_last_attempts(random, life);
    else if (seed % 12 == 7)
        make_dead_letters(random, life);
    else if (seed % 12 == 10)
        make_persistent_failure(random, life);
    else if (seed % 24 == 11)
        make_own_settlements(random, life);
    else if (life.is_transactional && random.chance(30))
        make_slow_transaction(random, life);
    else
        draw_steps(random, life);
    if (life.merges_acks) {
        constexpr int by_default = -1;
        if (const int delay_ms = random.pick<int>({{0, 1}, {by_default, 1}, {1, 1}, {30, 1}});
            delay_ms != by_default)
            life.consumer.ack_delay = std::chrono::milliseconds{delay_ms};
    }
    if (is_about_batches)
        draw_batching(random, life);
    life.consumer.save_at_delivery_limit = life.saving != opt_out::consumer;
    life.reads_counters = life.reads_counters || life.has_wiretap();
    return life;
}

std::string_view name_of(operation kind) {
    return row_of(kind).name;
}

} // namespace taskwire::test::lives
