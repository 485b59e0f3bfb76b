#include <taskwire/proto/correlation.hpp>

#include <taskwire/wire.hpp>

namespace taskwire::proto {

/// Drops the number of an earlier publish: a received message that is published again has one.
table_view correlation::stamp(table_view given, std::uint64_t sequence) {
    headers_.clear();
    headers_.append(1, static_cast<char>(return_correlation_header.size()));
    headers_.append(return_correlation_header).append(1, static_cast<char>(field_kind::int64));
    headers_.resize(headers_.size() + sizeof sequence);
    wire::store(headers_.data() + headers_.size() - sizeof sequence, sequence);
    if (!given.contains(return_correlation_header)) {
        headers_.append(given.bytes());
    } else {
        table kept{given};
        kept.erase(return_correlation_header);
        headers_.append(kept.view().bytes());
    }
    return table_view::of_validated(headers_);
}

std::uint64_t correlation::sequence_of(const spec::basic::properties& properties) {
    const auto own =
        properties.headers ? properties.headers->find(return_correlation_header) : std::nullopt;
    return own ? static_cast<std::uint64_t>(own->as_integer().value_or(0)) : 0;
}

} // namespace taskwire::proto
