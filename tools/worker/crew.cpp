#include <worker/crew.hpp>

#include <broker/broker_version.hpp>
#include <broker/queues.hpp>
#include <io/escalate.hpp>
#include <worker/event_text.hpp>
#include <worker/task.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// Older versions wait for as long as their consumer_timeout says, whatever the consumer wants.
constexpr broker_version heeds_consumers{4, 3, 0};
constexpr std::chrono::hours longest_task{24 * 365};
constexpr std::chrono::seconds leases_end_time_max{5};

/// How long the broker has to wait with a body for stdout while there is no room.
constexpr std::chrono::seconds hold_time_max{10};

/// What a connection may have read before it stops, meanwhile.
constexpr std::size_t waiting_bytes_max = std::size_t{1} << 20U;
/// Until a channel that is lent takes no more tasks, or takes them again.
constexpr std::chrono::seconds lending_time_max{5};
/// The broker counts a channel for a moment longer than it is open.
constexpr std::chrono::milliseconds count_lag{200};

} // namespace

crew::crew(const strand& executor, scheduling::desk& tasks, const run_tools& tools, carrier& by,
           uuid_source& ids, work_queues& queues, handlers tell)
    : strand_(executor),
      desk_(tasks),
      tools_(tools),
      by_(by),
      queues_(queues),
      tell_(std::move(tell)),
      ids_(ids),
      bodies_(
          tools.out, tools.options.terminator(),
          [this](const auto& written) { this->tell(&scheduling::desk::written, written); },
          tools.options.writes_json),
      alarm_(executor),
      changed_(executor) {
    const std::chrono::milliseconds longest = longest_task;
    for (work_queue& each : queues)
        if (desk_.options().has_commands)
            each.consumer_arguments.append("x-consumer-timeout", std::int64_t{longest.count()});
    for (std::size_t channel = 0; channel < desk_.options().channel_count; ++channel)
        add_intake(channel);
}

void crew::add_intake(std::size_t channel) {
    const scheduling::desk_options& rules = desk_.options();
    work_queue& queue = queues_[rules.queue_of(channel)];
    consumer_options how{.prefetch_count =
                             static_cast<std::uint16_t>(rules.prefetch_of(rules.queue_of(channel))),
                         .on_cancel = tools_.options.when_cancelled};
    if (!rules.has_commands) {
        how.on_overflow = on_overflow::stop_reading;
        how.delivery_bytes_max = waiting_bytes_max;
        rooms_.emplace_back(strand_);
    }
    intake::handlers told{
        .on_overdue = [this, channel](const error& why) { on_overdue(channel, why); },
        .on_away = [this, &queue](const error& refusal) { tell_.on_away(queue, refusal); },
        .on_back = [this, &queue] { tell_.on_back(queue); },
        .on_phase = [this, channel](auto phase) { tell(&scheduling::desk::channel_is, channel, phase); },
        .returned_count = [this] { return desk_.returned_count(); }};
    intakes_.push_back(std::make_unique<intake>(strand_, queue, how, std::move(told)));
    if (rules.needs_rota())
        intakes_.back()->pause(true);
}

asio::awaitable<void> crew::open(client on, std::size_t queue) {
    client_ = on;
    co_await ask_for_patience();
    for (const auto& each : intakes(queue))
        co_await each->open(on);
}

/// The nodes of a cluster that is being upgraded differ, so each connection is asked whether the
/// broker waits for any acknowledgement. Without one no acknowledgement is due.
asio::awaitable<void> crew::ask_for_patience() {
    bool is_patient = false;
    try {
        const table server = co_await client_.server_properties();
        is_patient = version_of(server) >= heeds_consumers;
    } catch (const error&) { // the connection is lost again
        is_patient = true;
    }
    tell(&scheduling::desk::connection_open, is_patient);
}

void crew::start() {
    for (std::size_t channel = 0; channel < intakes_.size(); ++channel)
        asio::co_spawn(strand_, read(channel), escalate);
}

void crew::on_connection_back() {
    if (client_) // otherwise open() will ask
        asio::co_spawn(strand_, ask_for_patience(), escalate);
}

void crew::kill() const {
    for (const auto& [number, run] : runs_)
        run->kill();
}

std::span<const std::unique_ptr<intake>> crew::intakes(std::size_t queue) const {
    const std::size_t count = intakes_.size() / queues_.size();
    return std::span(intakes_).subspan(queue * count, count);
}

std::size_t crew::consumer_count(std::size_t queue) const {
    return static_cast<std::size_t>(std::ranges::count_if(intakes(queue), &intake::is_open));
}

asio::awaitable<void> crew::close() {
    for (const auto& each : intakes_)
        co_await each->close();
}

asio::awaitable<void> crew::end_leases() {
    co_await await_change([this] { return desk_.has_removed_leases(); }, leases_end_time_max);
    alarm_.stop();
}

asio::awaitable<void> crew::lend_channel(std::function<asio::awaitable<void>()> use) {
    intake& lender = *intakes_.front();
    tell(&scheduling::desk::lend_channel, true);
    co_await await_change([&] { return lender.is_at_rest(); }, lending_time_max);
    if (lender.is_at_rest() && desk_.is_idle() && desk_.takes_tasks()) {
        co_await lender.close();
        co_await await_change({}, count_lag);
        co_await use();
        co_await by_.rest();
        co_await await_change({}, count_lag);
    }
    tell(&scheduling::desk::lend_channel, false);
    co_await await_change([&] { return lender.is_open() || !desk_.takes_tasks(); },
                          lending_time_max);
}

/// Waits until the condition is true, but not for longer. Without a condition it waits that long.
asio::awaitable<void> crew::await_change(std::function<bool()> condition,
                                         std::chrono::milliseconds at_most) {
    const auto end = clock::now() + at_most;
    while (clock::now() < end && !(condition && condition()))
        co_await changed_.wait_until(end);
}

// --- what happens

asio::awaitable<void> crew::read(std::size_t channel) {
    intake& from = *intakes_[channel];
    const std::size_t queue = desk_.options().queue_of(channel);
    std::optional<error> fault;
    if (!from.source()) { // it has rested from the beginning
        const error rested(failure{make_error_code(errc::cancelled)});
        fault = co_await from.go_on_after(rested);
    }
    while (!fault) {
        try {
            if (!has_room())
                co_await await_room(channel);
            delivery next = co_await from.source().next();
            from.on_delivery();
            ++queues_[queue].delivery_count;
            auto task = std::make_shared<const delivery>(std::move(next));
            const auto now = clock::now();
            if (const auto number = has_room() && is_plain(*task) ? desk_.pass(channel, now) : 0) {
                if (tools_.say.verbosity() > 1)
                    tools_.say.trace(describe(scheduling::order::run{number}));
                bodies_.write(
                    number, hand_.add({number, queue, from.source(), std::move(task), {}}).message);
                continue;
            }
            const scheduling::task_facts facts = facts_for(*task, queues_[queue]);
            hand_.add({desk_.delivered(channel, facts, now), queue, from.source(), task, facts.id});
            carry_out();
            continue;
        } catch (const error& thrown) {
            fault.emplace(thrown);
        }
        auto end = co_await from.go_on_after(*fault);
        fault = std::move(end);
    }
    on_channel_end(channel, *fault);
}

scheduling::task_facts crew::facts_for(const delivery& task, const work_queue& from) {
    const bool has_command = desk_.options().has_commands;
    const bool needs_id = has_command && !message_id_of(task.properties());
    scheduling::task_facts facts = facts_of(task, needs_id ? ids_.next() : "", from.name, has_command);
    facts.fits_batch =
        desk_.options().has_batches() && fits_batch(task, tools_.options.terminator());
    return facts;
}

/// The connection reads little meanwhile, which RabbitMQ suffers for 30 s.
asio::awaitable<void> crew::await_room(std::size_t channel) {
    const auto end = clock::now() + hold_time_max;
    while (!has_room() && clock::now() < end)
        co_await rooms_[channel].wait_until(end);
}

void crew::on_overdue(std::size_t channel, const error& why) {
    const std::string id = desk_.channel_overdue(channel, clock::now());
    tell_.on_overdue(desk_.options().queue_of(channel), why, id);
    carry_out();
}

void crew::on_channel_end(std::size_t channel, const error& why) {
    const std::size_t queue = desk_.options().queue_of(channel);
    const bool is_unexpected = desk_.takes_tasks();
    const bool is_deleted = why.code() == reply_code::not_found && !is_away(why);
    const bool is_cancelled =
        why.code() == errc::cancelled || why.code() == errc::consumer_cancelled;
    tell(&scheduling::desk::channel_ended, channel, !is_deleted && !is_cancelled);
    if (is_deleted)
        tell(&scheduling::desk::queue_deleted, queue);
    if (is_unexpected)
        tell_.on_lost(queues_[queue], why);
}

} // namespace taskwire::tools::worker
