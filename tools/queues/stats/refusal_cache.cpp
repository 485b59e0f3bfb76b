#include <queues/stats/refusal_cache.hpp>

#include <algorithm>

namespace taskwire::tools::stats {

void refusal_cache::add(const std::string& name, const error& refusal, time_point now) {
    constexpr std::chrono::seconds first_backoff{5};
    std::chrono::seconds backoff{0};
    if (const auto old = entries_.extract(name); old && old.mapped().is_suspected)
        backoff = std::clamp(2 * old.mapped().backoff, first_backoff, age_max);
    entries_.emplace(name, entry{refusal, now, backoff});
}

const error* refusal_cache::find(const std::string& name, time_point now) const {
    const auto found = entries_.find(name);
    if (found == entries_.end())
        return nullptr;
    const entry& known = found->second;
    return now < known.refused_at + (known.is_suspected ? known.backoff : age_max) ? &known.refusal
                                                                                   : nullptr;
}

bool refusal_cache::suspect(const std::string& name) {
    const auto found = entries_.find(name);
    if (found != entries_.end())
        found->second.is_suspected = true;
    return found != entries_.end();
}

} // namespace taskwire::tools::stats
