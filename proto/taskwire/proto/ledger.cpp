#include <taskwire/proto/ledger.hpp>

namespace taskwire::proto {

bool ledger::open(std::uint64_t tag, std::uint32_t consumer) {
    if (tag != last_opened_ + 1) [[unlikely]] {
        if (tag <= last_opened_)
            return false;
        has_skipped_tag_ = true;
    }
    tags_.open(tag, consumer);
    last_opened_ = tag;
    return true;
}

bool ledger::settle(std::uint64_t tag) {
    return tags_.close(tag);
}

std::optional<ledger::range> ledger::settle_up_to(std::uint64_t tag) {
    if (tags_.empty() || tags_.front()->tag > tag)
        return std::nullopt;
    range run{tags_.front()->tag, tags_.front()->tag};
    tags_.close(run.first);
    while (!tags_.empty() && run.last < tag && tags_.front()->tag == run.last + 1)
        tags_.close(++run.last);
    return run;
}

std::size_t ledger::count_of(std::uint32_t consumer) const {
    std::size_t count = 0;
    for (const auto* next = tags_.front(); next != nullptr; next = tags_.after(*next))
        count += next->value == consumer ? 1 : 0;
    return count;
}

std::size_t ledger::count_up_to(std::uint64_t tag) const {
    std::size_t count = 0;
    for (const auto* next = tags_.front(); next != nullptr && next->tag <= tag;
         next = tags_.after(*next))
        ++count;
    return count;
}

std::uint64_t ledger::last_outstanding_up_to(std::uint64_t tag) const {
    std::uint64_t last = 0;
    for (const auto* next = tags_.front(); next != nullptr && next->tag <= tag;
         next = tags_.after(*next))
        last = next->tag;
    return last;
}

std::size_t ledger::source_count_up_to(std::uint64_t tag) const {
    std::size_t count = 0;
    std::uint32_t previous = 0;
    for (const auto* next = tags_.front(); next != nullptr && next->tag <= tag;
         next = tags_.after(*next)) {
        count += next->value == 0 || next->value != previous ? 1 : 0;
        previous = next->value;
    }
    return count;
}

} // namespace taskwire::proto
