#include <worker/crew.hpp>

#include <io/escalate.hpp>
#include <worker/event_text.hpp>
#include <worker/task.hpp>

#include <asio/co_spawn.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

namespace taskwire::tools::worker {

namespace {

std::string host_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "localhost";
}

std::uint64_t now_s() {
    const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::seconds>(since_1970).count());
}

} // namespace

/// An order may lead to an event, and that to further orders.
void crew::carry_out() {
    if (std::exchange(is_busy_, true))
        return;
    while (const auto next = desk_.poll()) {
        if (tools_.say.verbosity() > 1 && !std::holds_alternative<scheduling::order::tell>(*next))
            tools_.say.trace(describe(*next));
        std::visit([this](const auto& what) { obey(what); }, *next);
    }
    is_busy_ = false;
    send_acks();
    alarm_.ring_by(desk_.deadline(), [this] { tell(&scheduling::desk::on_deadline); });
    changed_.now();
    for (wake_up& each : rooms_)
        each.now();
    if (desk_.is_idle())
        tell_.on_idle();
}

void crew::obey(const scheduling::order::run& what) {
    const taken_task& task = hand_.at(what.task);
    if (tools_.options.command.empty()) {
        if (hand_.bytes() - task.message->size() >= taken_bytes_max)
            return desk_.ended(what.task, {.what = scheduling::verdict::not_now}, clock::now());
        return bodies_.write(what.task, task.message);
    }
    const auto run = std::make_shared<task_run>(
        strand_, tools_, [this, number = what.task](scheduling::run_result how) {
            runs_.erase(number);
            desk_.ended(number, std::move(how), clock::now());
            carry_out();
        });
    runs_.emplace(what.task, run);
    run->start(what, hand_);
}

void crew::obey(const scheduling::order::terminate& what) {
    if (const auto found = runs_.find(what.task); found != runs_.end())
        return std::shared_ptr(found->second)->terminate();
    bodies_.forget(what.task);
    desk_.ended(what.task, {}, clock::now());
}

void crew::obey(const scheduling::order::look& what) {
    asio::co_spawn(strand_, look(what.channel), escalate);
}

asio::awaitable<void> crew::look(std::size_t channel) {
    bool is_empty = false;
    try {
        is_empty = co_await intakes_[channel]->is_queue_empty();
    } catch (const error&) { // read() notices the end of the channel
        is_empty = false;
    }
    tell(&scheduling::desk::looked, channel, is_empty);
}

void crew::obey(const scheduling::order::cancel& /*what*/) {
    for (const auto& each : intakes_)
        each->cancel();
}

// --- copies

task_copy crew::copy_of(const taken_task& task, const scheduling::order::copy& what) const {
    const delivery& original = *task.message;
    if (!what.failure) {
        const requeue_note note{
            .crashes = what.lost_runs, .ran_for = what.ran_for, .origin = origin_of(original)};
        return {original.properties(), note, task.id, by_.login()};
    }
    const scheduling::run_result& result = *what.failure;
    const failure_note note{.attempt = attempt_of(original.properties()),
                            .error = result.error,
                            .exit_status = result.exit_status,
                            .host = host_name(),
                            .failed_at_s = now_s(),
                            .queue = queues_[task.queue].name,
                            .origin = origin_of(original),
                            .stderr_tail = result.stderr_tail,
                            .retry_in = what.retry_in,
                            .crashes = what.lost_runs,
                            .is_redelivered = is_redelivered(original)};
    return {original.properties(), note, task.id, by_.login()};
}

void crew::obey(const scheduling::order::copy& what) {
    copies_.insert_or_assign(what.task, ++last_attempt_);
    asio::co_spawn(strand_, keep(what, last_attempt_, hand_.at(what.task)), escalate);
}

asio::awaitable<void> crew::keep(scheduling::order::copy what, std::uint64_t attempt, taken_task task) {
    task.from = {}; // its channel may close meanwhile
    task_copy copy = copy_of(task, what);
    copy.note_delay(what.delay);
    const auto result =
        co_await queues_[task.queue].copies.keep(what, std::move(copy), task.message->body());
    const auto found = copies_.find(what.task);
    if (found == copies_.end() || found->second != attempt)
        co_return; // nobody waits for it any longer
    copies_.erase(found);
    tell(&scheduling::desk::copied, what.task, result);
}

// --- leases

void crew::obey(const scheduling::order::lease& what) {
    asio::co_spawn(strand_, take(what, hand_.at(what.task)), escalate);
}

asio::awaitable<void> crew::take(scheduling::order::lease step, taken_task task) {
    const scheduling::lease_answer answer =
        co_await queues_[task.queue].leases.take(step, task.message, task.id);
    tell(&scheduling::desk::leased, step.lease, answer);
}

void crew::obey(const scheduling::order::remove& what) {
    asio::co_spawn(strand_, remove(what.queue), escalate);
}

asio::awaitable<void> crew::remove(std::string queue) {
    const auto fault = co_await queues_.front().leases.remove(queue); // of any queue
    const auto how = !fault                                        ? scheduling::removal::done
                     : fault->code() == reply_code::access_refused ? scheduling::removal::refused
                                                                   : scheduling::removal::failed;
    tell(&scheduling::desk::removed, queue, how, std::string(fault ? fault->what() : ""));
}

} // namespace taskwire::tools::worker
