#include "saving_promises.hpp"

#include <set>

#include "exemptions.hpp"
#include "rules.hpp"

namespace taskwire::test::lives {
namespace {

/// The manual's "few seconds" for which a copy holds the other deliveries up are at least so many.
constexpr std::chrono::seconds hold_time_min{2};

/// True if the program has got a later delivery of the same consumer, and so soon that the library
/// must have had the confirm for its copy of this one.
bool is_overtaken(const history& past, std::vector<transmission>::const_iterator last_attempt) {
    const auto was_handed_over = [&](const transmission& later) {
        return !later.is_from_get && std::ranges::any_of(past.events, [&](const event& entry) {
            return entry.is_call() && entry.message == later.message &&
                   entry.id.delivery_tag == later.delivery_tag &&
                   entry.time < last_attempt->time + hold_time_min;
        });
    };
    return std::any_of(last_attempt + 1, past.transmissions.end(), was_handed_over);
}

} // namespace

std::string_view excuse_for_discard(const plan& life, const history& past, int message) {
    if (life.queue.has_dead_letter_queue)
        return {};
    if (life.queue.delivery_limit)
        return exempt::own_limit;
    if (!rules{life, past.broker_version}.saves())
        return exempt::opted_out;
    if (!life.has_wiretap())
        return {};

    const auto& sent = past.transmissions;
    const auto last_attempt = std::ranges::find_if(sent, [message](const transmission& each) {
        return each.message == message && each.delivery_count >= default_limit;
    });
    if (last_attempt == sent.end() || last_attempt - sent.begin() >= past.received_count)
        return exempt::on_its_way;
    if (life.end != ending::crash)
        return {};
    if (last_attempt->delivery_count > default_limit)
        return exempt::dead_letter;
    return last_attempt->is_from_get || is_overtaken(past, last_attempt) ? ""
                                                                         : exempt::unconfirmed_copy;
}

std::optional<finding> last_attempts_are_hidden(const plan& life, const history& past) {
    const rules manual{life, past.broker_version};
    if (!life.queue.is_near_limit() || !manual.saves(/*is_from_get=*/true))
        return {};
    std::vector<int> seen;
    for (const auto& entry : past.events)
        if (entry.kind == event_kind::delivered && entry.is_redelivered &&
            manual.hides(entry.message, entry.delivery_count, entry.is_from_get))
            seen.push_back(entry.message);
    return finding{"the program does not get a message that is to be saved",
                   list_of("handed over", seen)};
}

std::optional<finding> copies_have_a_reason(const plan& life, const history& past) {
    const rules manual{life, past.broker_version};
    std::set<int> endangered;
    for (const auto& sent : past.transmissions)
        if (sent.delivery_count >= saving_count && manual.saves(sent.is_from_get))
            endangered.insert(sent.message);
    for (const auto& entry : past.events) // without a wiretap, only the previous delivery shows
        if (!life.has_wiretap() && entry.is_call() && entry.delivery_count == saving_count - 1)
            endangered.insert(entry.message);
    std::set<int> abandoned;
    for (const auto& entry : past.events)
        if (entry.kind == event_kind::thrown && manual.fate_after(entry) == fate::copied)
            abandoned.insert(entry.message);

    std::vector<int> needless;
    for (const auto& [message, reason] : past.copies)
        if (!(reason.starts_with("limit") && endangered.contains(message)) &&
            !(reason.starts_with("exception") && abandoned.contains(message)))
            needless.push_back(message);
    finding result{"only a message at the limit or after its last attempt is copied",
                   list_of("copied", needless)};
    if (past.has_failed_queue && endangered.empty() && abandoned.empty() && needless.empty())
        result.evidence = "the failed queue was declared in vain";
    return result;
}

} // namespace taskwire::test::lives
