#include <commands/producer/kept_parts.hpp>

namespace taskwire::tools::producer {

void kept_parts::settle(std::uint64_t begin, std::uint64_t end, bool is_kept) {
    settled_ = end - dropped_;
    if (!is_kept)
        return;
    kept_ += end - begin;
    begin -= dropped_;
    if (!settled_parts_.empty() && settled_parts_.back().end == begin)
        settled_parts_.back().end = settled_;
    else
        settled_parts_.push_back({begin, settled_});
}

void kept_parts::on_shortened() {
    dropped_ += surplus();
    settled_ = kept_;
    settled_parts_.clear();
    if (kept_ > 0)
        settled_parts_.push_back({0, kept_});
}

std::vector<kept_parts::part> kept_parts::parts() const {
    std::vector<part> all = settled_parts_;
    if (settled_ < size())
        all.push_back({settled_, size()});
    return all;
}

bool kept_parts::is_surplus_at_end() const {
    return settled_ == size() &&
           (kept_ == 0 || (settled_parts_.size() == 1 && settled_parts_.front().begin == 0));
}

} // namespace taskwire::tools::producer
