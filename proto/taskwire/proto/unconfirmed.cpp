#include <taskwire/proto/unconfirmed.hpp>

#include <algorithm>

namespace taskwire::proto {

bool unconfirmed_publishes::settle(std::uint64_t sequence) {
    if (sequence < first_)
        return settle_older(sequence);
    if (sequence >= next_)
        return false;
    if (sequence != first_)
        older_.emplace_hint(older_.end(), sequence - 1, first_);
    first_ = sequence + 1;
    --count_;
    return true;
}

/// Splits a run: what is in front of the number becomes one of its own.
bool unconfirmed_publishes::settle_older(std::uint64_t sequence) {
    const auto run = older_.lower_bound(sequence);
    if (run == older_.end() || run->second > sequence)
        return false;
    if (run->second != sequence)
        older_.emplace_hint(run, sequence - 1, run->second);
    run->second = sequence + 1;
    if (run->first == sequence)
        older_.erase(run);
    --count_;
    return true;
}

std::optional<ledger::range> unconfirmed_publishes::settle_up_to(std::uint64_t sequence) {
    const auto run = older_.begin();
    const bool is_newest = run == older_.end();
    auto& first = is_newest ? first_ : run->second;
    const auto end = is_newest ? next_ : run->first + 1;
    if (first == end || first > sequence)
        return std::nullopt;
    const range settled{first, std::min(sequence, end - 1)};
    first = settled.last + 1;
    count_ -= static_cast<std::size_t>(settled.last - settled.first + 1);
    if (!is_newest && first == end)
        older_.erase(run);
    return settled;
}

bool unconfirmed_publishes::is_outstanding(std::uint64_t sequence) const {
    if (sequence >= first_)
        return sequence < next_;
    const auto run = older_.lower_bound(sequence);
    return run != older_.end() && run->second <= sequence;
}

} // namespace taskwire::proto
