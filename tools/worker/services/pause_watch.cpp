#include <worker/services/pause_watch.hpp>

#include <broker/pause_marker.hpp>
#include <io/escalate.hpp>

#include <asio/co_spawn.hpp>
#include <fmt/format.h>

namespace taskwire::tools::worker {

pause_watch::pause_watch(const strand& executor, driver& tasks, carrier& by, reporter& log)
    : strand_(executor),
      driver_(tasks),
      by_(by),
      log_(log),
      queues_(tasks.queues().size()),
      stopped_(executor) {}

asio::awaitable<void> pause_watch::check(std::size_t queue) {
    queue_state& of = queues_[queue];
    const std::string& name = driver_.queues()[queue].name;
    std::optional<bool> found;
    of.has_missed = false;
    try {
        found = co_await read_pause(by_, name);
        of.is_forbidden = false;
    } catch (const error& fault) {
        of.is_forbidden = fault.code() == reply_code::access_refused;
        log_.detail(fmt::format("cannot check whether '{}' is paused: {}", name, fault.what()));
    }
    of.checked_at = clock::now();
    const bool was_paused = driver_.tasks().is_paused(queue);
    if (found.value_or(was_paused) != was_paused) {
        log_.info(was_paused ? fmt::format("queue '{}' has been resumed", name)
                             : fmt::format("queue '{}' is paused; to resume it: taskwire resume {}",
                                           name, shell_operands({name})));
    }
    driver_.call(&scheduling::scheduler::set_paused, queue, found.value_or(was_paused));
}

asio::awaitable<void> pause_watch::await_resumes() {
    while (!is_stopped_) {
        co_await stopped_.wait_for(answer_lifetime);
        for (std::size_t queue = 0; queue < queues_.size() && !is_stopped_; ++queue)
            if (driver_.tasks().is_paused(queue) && queues_[queue].is_stale() && !by_.is_blocked())
                co_await check(queue);
    }
}

void pause_watch::stop() {
    is_stopped_ = true;
    stopped_.now();
}

void pause_watch::set_announced(std::size_t queue, bool is_announced) {
    queues_[queue].is_announced = is_announced;
}

void pause_watch::on_delivery(std::size_t queue) {
    queue_state& of = queues_[queue];
    if (!of.is_stale() || of.is_forbidden || of.is_checking || by_.is_blocked() || is_stopped_)
        return;
    of.is_checking = true;
    driver_.call(&scheduling::scheduler::await_pause_check, queue);
    asio::co_spawn(strand_, check(queue), [this, queue](const std::exception_ptr& fault) {
        queues_[queue].is_checking = false;
        escalate(fault);
    });
}

void pause_watch::on_disconnected() {
    for (queue_state& each : queues_)
        each.has_missed = true;
}

} // namespace taskwire::tools::worker
