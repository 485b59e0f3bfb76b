#include <queues/browse/queue_reader.hpp>

#include <queues/broker/errors.hpp>
#include <queues/broker/queue_stats.hpp>

#include <taskwire/proto/growing_pause.hpp>

#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::browse {

namespace {

constexpr std::size_t first_page_size = 100; // before the size of messages is known
constexpr std::size_t page_size_min = 16;
constexpr std::size_t page_size_max = 5'000; // see close()
constexpr std::uint64_t page_bytes = std::uint64_t{8} << 20U;
/// The consumer stops reading from the socket at this size. It exceeds a page, unless the page's
/// messages are larger than the earlier ones, so reading rarely stops. That matters because the
/// broker drops a connection that reads nothing for 30 s, and a blocked publisher may delay the
/// pass for longer.
constexpr std::size_t waiting_bytes_max = std::size_t{32} << 20U;

constexpr std::chrono::milliseconds silence{100}; // without a delivery, check for an empty queue
// After so many periods of `silence`, the reader assumes that nothing more will come.
constexpr int silence_count_max = 100;
constexpr std::size_t return_group_size = 30;
constexpr std::chrono::milliseconds return_pause_first{1};
constexpr std::chrono::milliseconds return_pause_last{20};
constexpr std::chrono::seconds return_time_max{1};
constexpr int silence_count_max_unasked = 10; // the limit if the user may not count messages

/// Polls a queue's counts on one channel. False if they do not meet the condition in time.
template <class Condition>
asio::awaitable<bool> await_counts(client on, std::string queue,
                                   std::chrono::milliseconds first_pause, Condition condition) {
    asio::steady_timer pause(on.get_executor());
    proto::growing_pause backoff(first_pause, return_pause_last);
    const auto end = std::chrono::steady_clock::now() + return_time_max;
    const channel temporary = co_await on.open_channel();
    queue_counts counts = co_await read_queue_counts(temporary, queue);
    while (!condition(counts) && std::chrono::steady_clock::now() < end) {
        pause.expires_after(backoff.next());
        co_await pause.async_wait(asio::use_awaitable);
        counts = co_await read_queue_counts(temporary, queue);
    }
    co_await temporary.close();
    co_return condition(counts);
}

} // namespace

queue_reader::queue_reader(client on, std::string queue)
    : client_(std::move(on)), queue_(std::move(queue)) {}

asio::awaitable<bool> queue_reader::open() {
    try {
        const queue_counts counts = co_await read_queue_counts(client_, queue_);
        has_company_ = counts.consumers > 0;
        // Zeros may also mean a quorum queue whose leader was too busy to answer.
        if (counts.ready > 0 || has_company_)
            count_ = counts.ready;
    } catch (const error& fault) {
        if (is_missing(fault))
            co_return false;
        if (fault.code() != reply_code::access_refused)
            throw;
        may_ask_ = false;
    }
    co_return true;
}

asio::awaitable<std::optional<read_task>> queue_reader::next() {
    int silence_count = 0;
    has_stopped_ = has_stopped_ || read() >= read_count_max();
    while (!has_stopped_ && !has_read_all()) {
        if (early_)
            co_return take_early();
        if (is_full())
            co_return std::nullopt;
        if (pages_.empty() || pages_.back().at == stage::over) {
            if (co_await are_only_repeats_left())
                break;
            co_await begin_page(page_size());
        } else if (pages_.back().taken >= pages_.back().size) {
            end_page(); // its prefetch is used up
        }
        auto got = co_await take(silence);
        if (got)
            co_return got;
        if (has_stopped_ || pages_.back().at != stage::consuming)
            continue;
        bool is_over = ++silence_count > (may_ask_ ? silence_count_max : silence_count_max_unasked);
        if (may_ask_ && !is_over) {
            is_over = co_await is_queue_empty();
            auto late = co_await take(std::chrono::milliseconds::zero());
            if (late)
                co_return late;
        }
        if (is_over)
            break;
    }
    if (!has_stopped_ && count_)
        held_elsewhere_ = *count_ - std::min<std::uint64_t>(*count_, read());
    if (!has_stopped_ && !has_read_all())
        has_stopped_ = is_exhausted_ = true;
    co_return std::nullopt;
}

void queue_reader::read_all_in_parts() {
    is_in_parts_ = true;
    if (count_)
        limit_ = no_limit;
}

std::uint64_t queue_reader::expected_count() const {
    return count_ ? std::min<std::uint64_t>(*count_, limit_) : limit_ == no_limit ? 0 : limit_;
}

/// At most two pages are held at a time, because the caller may keep their bodies in memory. The
/// reader is also full if so many messages are held that the next page would be tiny.
bool queue_reader::is_full() const {
    if (must_hold_all_ || head_size_ > 0 || has_stopped_ || has_read_all() || pages_.empty() ||
        pages_.back().at != stage::over) {
        return false;
    }
    const auto open =
        std::ranges::count_if(pages_, [](const page& each) { return each.held > each.pinned; });
    return open > 1 || (open > 0 && (is_in_parts_ || held_ > held_count_max / 2));
}

bool queue_reader::can_hold_more() const {
    return held_ < held_count_max && (taken_ < first_page_size || bytes_taken_ < 2 * page_bytes);
}

void queue_reader::note_repeat(std::uint64_t ahead, std::uint64_t queued_copies) {
    ++repeats_;
    repeats_ahead_ = ahead;
    queued_copies_ = queued_copies;
    pages_.back().has_repeats = true;
}

void queue_reader::pin(const read_place& which) {
    ++pages_[which.page].pinned;
    ++pinned_;
}

/// A repeat is a copy that this run has published and then read again. Repeats arrive either
/// because they have overtaken unread messages, or because another consumer has taken the unread
/// messages. In the second case, reading on would only leave the whole queue unacknowledged.
asio::awaitable<bool> queue_reader::are_only_repeats_left() {
    if (pages_.empty() || !pages_.back().has_repeats)
        co_return false;
    const auto counted = co_await count_now();
    const std::uint32_t ready = counted.value_or(0);
    co_return ready > 0 && ready <= queued_copies_; // zero may be a busy leader
}

/// A delivery that is in flight when the consumer ends never reaches the reader, and the broker
/// counts it as a failed delivery. So the page is read to its end first.
asio::awaitable<std::optional<read_task>> queue_reader::surplus() {
    if (early_)
        co_return take_early();
    for (int i = 0; i < silence_count_max && !pages_.empty(); ++i) {
        const page& last = pages_.back();
        if (last.at != stage::consuming || last.taken >= last.size)
            break;
        auto got = co_await take(silence);
        if (got)
            co_return got;
        bool is_empty = !may_ask_;
        if (may_ask_)
            is_empty = co_await is_queue_empty();
        got = co_await take(std::chrono::milliseconds::zero());
        if (got)
            co_return got;
        if (is_empty)
            break;
    }
    if (!pages_.empty())
        end_page();
    while (!pages_.empty() && pages_.back().at != stage::over) {
        auto got = co_await take(silence);
        if (got)
            co_return got;
    }
    co_return std::nullopt;
}

/// The number of messages that fit into page_bytes, judging by the average size so far. It never
/// exceeds the number that is still wanted, because any surplus would have to be put back.
std::size_t queue_reader::page_size() const {
    std::uint64_t size = first_page_size;
    if (taken_ > 0) {
        const std::uint64_t mean = std::max<std::uint64_t>(bytes_taken_ / taken_, 1);
        size = std::clamp<std::uint64_t>(page_bytes / mean, page_size_min, page_size_max);
    }
    if (count_)
        size = std::min(size, *count_ + arrivals_ - read() + repeats_ahead_);
    size = std::min(size, read_count_max() - read() + repeats_ahead_);
    if (is_in_parts_ && count_)
        size = std::min(size, std::max<std::uint64_t>((*count_ + arrivals_) / 2, 1));
    if (!must_hold_all_) {
        const bool is_bound_lost = pinned_ + page_size_min > held_count_max;
        size = std::min<std::uint64_t>(size, held_count_max - (is_bound_lost ? 0 : held_));
    }
    return static_cast<std::size_t>(size);
}

/// A connection has a limited number of channels, so those of settled pages are closed. That
/// happens one page after their acknowledgements were sent: see send_acks().
asio::awaitable<void> queue_reader::begin_page(std::size_t size) {
    for (page& each : pages_) {
        if (each.from && each.held == 0 && each.done.empty())
            co_await close_page(each);
        send_acks(each);
    }
    page next;
    next.size = size;
    consumer_options options;
    options.prefetch_count = static_cast<std::uint16_t>(next.size);
    options.on_close = on_close::plain; // see send_acks()
    options.delivery_bytes_max = waiting_bytes_max;
    options.on_overflow = on_overflow::stop_reading;
    next.from = co_await client_.open_consumer(queue_, options);
    pages_.push_back(std::move(next));
}

/// The answer to a request proves that the broker has the channel's earlier acknowledgements.
/// close() does not prove that, because it also succeeds if the connection is lost.
asio::awaitable<void> queue_reader::close_page(page& which) {
    const consumer from = std::exchange(which.from, {});
    settle_result result = settle_result::sent;
    try {
        const spec::basic::qos round_trip{};
        if (which.taken > 0)
            co_await from.request(round_trip);
    } catch (const error&) {
        result = settle_result::stale;
    }
    std::error_code closed; // an error means that it is closed already
    co_await from.close(asio::redirect_error(asio::use_awaitable, closed));
    for (const auto& done : std::exchange(which.unconfirmed, {}))
        done(result);
}

/// Does not wait for basic.cancel-ok. The broker may send it after further deliveries, and nobody
/// would take those during the wait.
void queue_reader::end_page() {
    page& last = pages_.back();
    if (last.at == stage::consuming) {
        last.at = stage::ending;
        last.from.cancel(asio::detached);
    }
}

asio::awaitable<std::optional<read_task>> queue_reader::take(std::chrono::milliseconds at_most) {
    const std::size_t number = pages_.size() - 1;
    std::optional<delivery> got;
    try {
        got = co_await pages_[number].from.next_within(at_most);
    } catch (const error& fault) {
        if (fault.code() != errc::cancelled || pages_[number].at != stage::ending)
            throw;
        pages_[number].at = stage::over;
    }
    if (!got)
        co_return std::nullopt;
    ++held_;
    ++pages_[number].taken;
    ++pages_[number].held;
    read_task result;
    result.where = {number, got->id()};
    if (keep_if_returned(*got, result.where))
        co_return std::nullopt;
    ++taken_;
    bytes_taken_ += got->size();
    result.message = std::move(*got);
    co_return result;
}

void queue_reader::keep(const read_place& place) {
    if (!place.is_gone)
        pages_[place.page].kept.push_back(place);
}

/// Asks twice, because a message that was in flight to this channel during the first count arrives
/// before the second answer. An answer without consumers must be wrong, since this reader is one:
/// it means that a quorum queue's leader was too busy to answer.
asio::awaitable<bool> queue_reader::is_queue_empty() {
    bool is_empty = true;
    for (int i = 0; i < 2 && is_empty; ++i) {
        const queue_counts counts = co_await read_queue_counts(pages_.back().from, queue_);
        is_empty = counts.ready == 0 && counts.consumers > 0;
    }
    co_return is_empty;
}

void queue_reader::acknowledge(const read_place& which, std::function<void(settle_result)> done) {
    if (which.is_gone)
        return done(settle_result::sent);
    page& of = pages_[which.page];
    auto on_sent = [this, number = which.page, done = std::move(done)](settle_result result) {
        if (result == settle_result::sent)
            pages_[number].unconfirmed.push_back(done);
        else
            done(result);
    };
    of.done.push_back({which.id, std::move(on_sent)});
    --of.held;
    --held_;
}

/// While 32 settlements of a channel are not yet committed by a quorum queue, RabbitMQ holds
/// further ones back, and drops them if the channel closes. So the acknowledgements are either sent
/// as one method with `multiple`, or before the next page starts, whose basic.consume waits for the
/// commit. Source: rabbit_fifo_client.erl, settle/3.
void queue_reader::send_acks(page& of) {
    std::vector<settlement> all = std::exchange(of.done, {});
    if (of.held > 0 || all.empty()) {
        for (settlement& each : all)
            of.from.ack(each.which, std::move(each.done));
        return;
    }
    const auto tag_of = [](const settlement& each) { return each.which.delivery_tag; };
    const delivery_id last = std::ranges::max_element(all, {}, tag_of)->which;
    of.from.ack_up_to(last, [all = std::move(all)](settle_result how) {
        for (const settlement& each : all)
            each.done(how);
    });
}

/// Requeues the kept messages explicitly, and waits until they are ready again. Closing the channel
/// would return them too, but as failed deliveries, and RabbitMQ 3.10 needs minutes for 20,000 of
/// them. The broker holds back the requeues after the first 32, and then applies those in reverse
/// order, so the requeues are sent in smaller groups.
asio::awaitable<bool> queue_reader::close(bool may_have_workers) {
    auto ready = co_await count_now();
    std::uint32_t expected = ready.value_or(0);
    bool must_wait = true;
    const auto has_kept = [](const page& each) { return !each.kept.empty(); };
    for (page& each : pages_) {
        for (std::size_t i = 0; i < each.kept.size(); ++i) {
            page& holder = pages_[each.kept[i].page];
            holder.from.nack(each.kept[i].id, true, asio::detached);
            --holder.held;
            ++expected;
            const bool is_checked = !may_have_workers || i >= return_group_size ||
                                    std::ranges::count_if(pages_, has_kept) > 1;
            const bool is_last = i + 1 == each.kept.size();
            // Requeues on two channels can overtake each other.
            const bool changes_channel = !is_last && each.kept[i + 1].page != each.kept[i].page;
            if (must_wait &&
                ((i + 1) % return_group_size == 0 || changes_channel || (is_checked && is_last)))
                must_wait = co_await await_ready(expected);
        }
        each.kept.clear();
        send_acks(each);
    }
    for (page& each : pages_)
        if (each.from)
            co_await close_page(each);
    if (!has_company_ && !pages_.empty())
        co_await await_no_consumer();
    co_return must_wait || !may_ask_;
}

/// A quorum queue counts this reader's consumers until it has applied their acknowledgements.
/// Without this wait, a command that runs right afterwards would mistake them for another reader.
asio::awaitable<void> queue_reader::await_no_consumer() {
    const auto is_unused = [](const queue_counts& now) { return now.consumers == 0; };
    try {
        if (may_ask_)
            co_await await_counts(client_, queue_, return_pause_last, is_unused);
    } catch (const error&) { // the connection is lost, and our consumers with it
        co_return;
    }
}

/// Waits until `count` messages are ready. Returns false if that does not happen in time, as when
/// another consumer takes them, or if the queue cannot be counted.
asio::awaitable<bool> queue_reader::await_ready(std::uint32_t count) {
    const auto has_all = [count](const queue_counts& now) { return now.ready >= count; };
    bool are_back = false;
    try {
        if (may_ask_)
            are_back = co_await await_counts(client_, queue_, return_pause_first, has_all);
    } catch (const error& fault) {
        may_ask_ = is_missing(fault); // otherwise the connection is lost
    }
    co_return are_back;
}

asio::awaitable<std::optional<std::uint32_t>> queue_reader::count_now() {
    std::optional<std::uint32_t> count;
    if (may_ask_ && !pages_.empty()) {
        try {
            count = co_await count_ready(client_, queue_);
        } catch (const error&) {
            may_ask_ = false; // the connection is lost
        }
    }
    co_return count;
}

} // namespace taskwire::tools::browse
