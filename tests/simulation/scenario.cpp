#include <simulation/scenario.hpp>

#include <algorithm>

namespace taskwire::simulation {

using namespace std::chrono_literals;

namespace {

void draw_client(scenario& s, dice& roll) {
    auto& c = s.connection;
    c.input_buffer_size = std::size_t{16} << roll.below(9);
    c.heartbeat = std::chrono::seconds{roll.chance(70) ? roll.between(1, 10) : 0};
    c.channel_max = channel_count_max;
    c.frame_max = roll.chance(50) ? 8192 : 131'072;
    c.handshake_timeout = std::chrono::milliseconds{roll.between(1'500, 10'000)};
    c.request_timeout = std::chrono::milliseconds{roll.between(800, 10'000)};
    c.close_timeout = std::chrono::milliseconds{roll.between(500, 5'000)};
    s.connect_timeout = roll.between(duration{500ms}, duration{3s});

    auto& r = s.recovery;
    r.endpoint_count = roll.chance(30) ? 2 : 1;
    r.pause_first = std::chrono::milliseconds{roll.between(1, 1'000)};
    r.pause_max = std::chrono::milliseconds{roll.between(500, 10'000)};
    r.stable_after = std::chrono::milliseconds{roll.chance(50) ? 0 : roll.between(1, 5'000)};
}

void draw_network(scenario& s, dice& roll) {
    s.latency = roll.chance(30) ? duration{0} : roll.between(duration{100us}, duration{80ms});
    s.jitter = roll.chance(50) ? duration{0} : roll.between(duration{1us}, duration{20ms});
    s.cut_reads = roll.chance(50) ? 0 : static_cast<unsigned>(roll.between(1, 60));
    s.piece_max = static_cast<std::uint32_t>(roll.chance(20) ? 1 : roll.between(2, 400));
    s.write_size_max = static_cast<std::uint32_t>(roll.chance(60) ? 0 : roll.between(60, 4'000));
    s.socket_capacity = static_cast<std::uint32_t>(roll.between(2'000, 100'000));
}

void draw_tasks(scenario& s, dice& roll) {
    s.task_count = static_cast<std::uint32_t>(roll.between(1, roll.chance(20) ? 40 : 12));
    s.body_size_max = static_cast<std::uint32_t>(roll.chance(90) ? roll.below(60) : 12'000);
    s.one_connection = roll.chance(60);
    s.publishing.unconfirmed_count_max = roll.between(1, 12);
    s.publish_pause = roll.chance(40) ? duration{0} : roll.between(duration{1ms}, duration{2s});
    s.worker_count = static_cast<std::uint32_t>(roll.between(1, 3));
    s.prefetch = static_cast<std::uint16_t>(roll.chance(15) ? 0 : roll.between(1, 8));
    s.work_max = roll.chance(40) ? duration{0} : roll.between(duration{1ms}, duration{3s});
    const auto sometimes = [&](std::uint64_t most) {
        return roll.chance(50) ? 0U : static_cast<unsigned>(roll.between(1, most));
    };
    s.ack_multiple = sometimes(100);
    s.hand_back = sometimes(25);
    s.stale_ack = sometimes(100);
    s.wrong_ack = sometimes(30);
    s.extra_topology = roll.chance(30);
}

/// Uses its own random generator, so the other draws stay the same.
void draw_window(scenario& s, dice roll) {
    auto& w = s.publishing;
    w.unconfirmed_bytes_max =
        roll.chance(60) ? 1'000'000 : roll.between(1, 2 * s.body_size_max + 1);
    w.waiting_count_max = roll.below(20);
    w.waiting_bytes_max = roll.chance(60) ? 1'000'000 : roll.between(1, 4 * s.body_size_max + 1);
    w.confirm_timeout = std::chrono::milliseconds{roll.between(4'000, 60'000)};
    w.on_loss = roll.chance(60) ? on_loss::publish_again : on_loss::report;
    w.republish_max = static_cast<std::uint32_t>(roll.below(5));
    s.cancel = roll.chance(60) ? 0 : static_cast<unsigned>(roll.between(1, 30));
    s.immediate = roll.chance(80) ? 0 : static_cast<unsigned>(roll.between(1, 30));
    s.die_of_publish = roll.chance(80) ? 0 : static_cast<unsigned>(roll.between(1, 100));
    s.message_size_max =
        roll.chance(80) ? 0 : static_cast<std::uint32_t>(roll.between(1, s.body_size_max + 1));
}

void draw_broker(scenario& s, dice& roll) {
    constexpr std::array<std::uint32_t, 4> frame_sizes{0, 4096, 8192, 131'072};
    s.broker_frame_max = frame_sizes[roll.below(frame_sizes.size())];
    s.broker_channel_max =
        static_cast<std::uint16_t>(roll.chance(50) ? 0 : roll.between(channel_count_max, 2047));
    s.broker_heartbeat = static_cast<std::uint16_t>(roll.chance(70) ? roll.between(1, 10) : 0);
    s.confirm_delay = roll.chance(40) ? duration{0} : roll.between(duration{1ms}, duration{600ms});
    s.confirm_multiple = static_cast<unsigned>(roll.below(101));
    s.nack = roll.chance(70) ? 0 : static_cast<unsigned>(roll.between(1, 30));
    s.refuse_handshake = roll.chance(85) ? 0 : static_cast<unsigned>(roll.between(1, 40));
}

void order_faults(scenario& s) {
    std::sort(s.faults.begin(), s.faults.end(),
              [](const fault& a, const fault& b) { return a.at < b.at; });
    for (const auto& each : s.faults)
        s.faults_end = std::max(s.faults_end, each.at + each.lasts);
}

void draw_faults(scenario& s, dice& roll) {
    std::array<fault_kind, common_fault_kind_count> enabled{};
    std::size_t kinds = 0;
    const bool silence_is_noticed = s.connection.heartbeat.count() != 0 || s.broker_heartbeat != 0;
    for (std::size_t kind = 0; kind < common_fault_kind_count; ++kind)
        if (roll.chance(30) &&
            (silence_is_noticed || static_cast<fault_kind>(kind) != fault_kind::half_open))
            enabled[kinds++] = static_cast<fault_kind>(kind);
    s.faults_end = beginning + roll.between(duration{1s}, duration{20s});
    if (kinds == 0)
        return;
    const auto count = roll.below(7);
    for (std::uint64_t i = 0; i < count; ++i) {
        fault each;
        each.at = beginning + roll.between(duration{0}, s.faults_end - beginning);
        each.kind = enabled[roll.below(kinds)];
        each.lasts = roll.between(duration{1ms}, duration{6s});
        each.number = static_cast<std::uint32_t>(roll.below(roll.chance(50) ? 4 : 30));
        s.faults.push_back(each);
    }
    order_faults(s);
}

/// Uses its own random generator, so a new kind does not change the other draws.
void draw_rare_faults(scenario& s, dice roll) {
    s.second_host_hangs = roll.chance(20);
    for (auto kind = common_fault_kind_count; kind < fault_kind_count; ++kind)
        if (roll.chance(8))
            s.faults.push_back(
                {.at = beginning + roll.between(duration{0}, s.faults_end - beginning),
                 .kind = static_cast<fault_kind>(kind),
                 .lasts = roll.between(duration{1ms}, duration{10s}),
                 .number = static_cast<std::uint32_t>(roll.below(40))});
    order_faults(s);
}

/// Some requests that close the connection are refused for ever.
void draw_refusals(scenario& s, dice roll) {
    s.exclusive_queue = roll.chance(20);
    for (std::size_t kind = 0; kind < refusal_kind_count; ++kind) {
        if (!roll.chance(10)) // most seeds have none
            continue;
        auto& each = s.refusals[kind];
        each.from = beginning + roll.between(duration{0}, s.faults_end - beginning);
        const bool is_node = kind == static_cast<std::size_t>(refusal_kind::node);
        each.until = each.from + roll.between(duration{1ms}, duration{is_node ? 4s : 20s});
        const bool may_last = kind == static_cast<std::size_t>(refusal_kind::exchange_type) ||
                              kind == static_cast<std::size_t>(refusal_kind::transient_queue);
        if (may_last && roll.chance(50))
            each.until = never;
    }
    s.foreign_binding = s.refusal_of(refusal_kind::binding).from != never;
    s.away_answer = roll.below(proto::away_answers().size());
}

void draw_endings(scenario& drawn, dice roll) {
    constexpr std::array choices{on_close::automatic, on_close::keep_attempts, on_close::keep_order,
                                 on_close::plain};
    if (roll.chance(30))
        drawn.consumer_life_max = roll.between(duration{200ms}, duration{6s});
    drawn.on_close = choices[roll.below(choices.size())];
    drawn.has_single_active_consumer = roll.chance(25);
    drawn.has_free_requeue = roll.chance(70);
}

/// The crash of the queue's node also ends the connections.
void draw_silence(scenario& drawn, dice roll) {
    if (!roll.chance(15))
        return;
    drawn.silent_consumer_count = static_cast<std::uint32_t>(roll.below(4));
    drawn.declares_silent_queue = drawn.silent_consumer_count == 0 || roll.chance(70);
    drawn.silence.from = beginning + roll.between(duration{1s}, drawn.faults_end - beginning);
    drawn.silence.until = drawn.silence.from + roll.between(duration{1s}, duration{40s});
    if (roll.chance(70))
        drawn.connection.request_timeout = std::chrono::seconds{roll.between(10, 30)};
    drawn.faults.push_back({.at = drawn.silence.from, .kind = fault_kind::reset});
    order_faults(drawn);
}

/// Lets a missing exchange outlast `retry_refused_for`, if nothing else needs that time.
void draw_late_exchange(scenario& drawn, dice roll) {
    const auto refusal_count = std::ranges::count_if(
        drawn.refusals, [](const refusal& each) { return each.from != never; });
    if (drawn.foreign_binding && refusal_count == 1 && !drawn.exclusive_queue &&
        drawn.silence.from == never && roll.chance(50))
        drawn.recovery.retry_refused_for = std::chrono::milliseconds{roll.between(0, 2'000)};
}

void draw_ack_delay(scenario& drawn, dice roll) {
    if (!drawn.merges_acks || !roll.chance(50))
        return;
    drawn.ack_delay = std::chrono::milliseconds{roll.between(1, 2'000)};
    if (roll.chance(30))
        drawn.ack_delay.reset();
}

void draw_bad_messages(scenario& drawn, dice roll) {
    if (roll.chance(20))
        drawn.bad_message = static_cast<unsigned>(roll.between(1, 40));
}

} // namespace

scenario::scenario(dice& roll) {
    draw_tasks(*this, roll);
    draw_client(*this, roll);
    draw_network(*this, roll);
    draw_broker(*this, roll);
    draw_faults(*this, roll);
    draw_window(*this, roll);
    draw_refusals(*this, dice{dice{roll}.next()});
    draw_rare_faults(*this, dice{~dice{roll}.next()});
    merges_acks = roll.chance(50);
    draw_endings(*this, dice{roll.next()});
    draw_silence(*this, dice{roll.next()});
    // With these offsets, the seeds in regressions.cpp draw no delay and no bad message, and so
    // still find their bugs.
    draw_ack_delay(*this, dice{dice{roll}.next() + 10});
    draw_late_exchange(*this, dice{dice{roll}.next() + 11});
    draw_bad_messages(*this, dice{dice{roll}.next() + 13});
}

} // namespace taskwire::simulation
