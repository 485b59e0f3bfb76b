#include <worker/services/waiting_tasks.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// From the beginning of a task's wait until we know of it.
constexpr std::chrono::seconds confirm_time_max{2};

} // namespace

void waiting_tasks::drop_due(clock::time_point now) {
    std::erase_if(tasks_, [now](const task& each) { return each.until <= now; });
}

std::optional<waiting_tasks::clock::time_point> waiting_tasks::next_due() const {
    const auto first = std::ranges::min_element(tasks_, {}, &task::until);
    return first == tasks_.end() ? std::nullopt : std::optional{first->until};
}

std::size_t waiting_tasks::lose_all(clock::time_point now) {
    drop_due(now);
    return std::exchange(tasks_, {}).size();
}

bool waiting_tasks::on_count(std::uint32_t ready, clock::time_point asked_at,
                             clock::time_point now) {
    drop_due(now);
    const auto expected = std::ranges::count_if(tasks_, [asked_at, now](const task& each) {
        return each.since < asked_at && each.until > now + confirm_time_max;
    });
    if (ready >= expected) {
        too_few_since_.reset();
        return false;
    }
    too_few_since_ = too_few_since_.value_or(now);
    return now - *too_few_since_ >= doubt_time && !std::exchange(is_told_, true);
}

std::uint64_t kept_tasks::on_count(std::uint32_t ready) {
    const std::uint64_t expected = ready_ + std::exchange(kept_, 0);
    ready_ = ready;
    return expected - std::min<std::uint64_t>(expected, ready);
}

bool rung_watch::on_count(std::uint32_t ready, clock::time_point now) {
    if (ready == 0 || ready < ready_ || ready_ == 0) {
        moved_at_ = now;
        is_told_ = false;
    }
    ready_ = ready;
    return now - moved_at_ > time_ + grace && !std::exchange(is_told_, true);
}

} // namespace taskwire::tools::worker
