#include <queues/browse/queue_reader.hpp>

#include <asio/detached.hpp>

#include <string_view>
#include <utility>

namespace taskwire::tools::browse {

namespace {

/// Messages with the same fingerprint are interchangeable, also in the risk of a requeue.
std::size_t fingerprint_of(const delivery& message) {
    const std::hash<std::string_view> hash;
    return (hash(message.body()) * 31 + hash(message.properties().message_id.value_or(""))) * 31 +
           message.delivery_count();
}

} // namespace

std::optional<read_task> queue_reader::take_early() {
    ++taken_;
    return std::exchange(early_, std::nullopt);
}

/// The queue applies the requeue before it adds our next consumer, so a count taken after that
/// shows whether the message is back. Waiting for the count to rise instead would allow a newly
/// published message to be mistaken for ours. A requeued message is delivered before all others,
/// except those that were requeued earlier.
asio::awaitable<bool> queue_reader::try_requeue(read_task& task) {
    const std::optional<std::uint32_t> before = co_await count_now();
    const consumer source = pages_[task.where.page].from;
    source.nack(task.where.id, true, asio::detached);
    task.where.is_gone = true;
    --pages_[task.where.page].held;
    --held_;
    const spec::basic::qos round_trip{};
    co_await source.request(round_trip);
    co_await begin_page(1);
    std::optional<read_task> head = co_await surplus();
    if (!head)
        co_return false;
    --taken_;
    co_await surplus(); // ends the page
    const std::optional<std::uint32_t> after = co_await count_now();
    const bool is_same = fingerprint_of(head->message) == fingerprint_of(task.message);
    const bool is_back =
        before && after >= before && (is_same || (*before > 0 && head->message.redelivered()));
    if (is_back && is_same) {
        pages_[task.where.page].kept.push_back(head->where);
        co_return true;
    }
    if (is_back)
        returned_ = returned_task{task.where.page, fingerprint_of(task.message)};
    early_ = std::move(head);
    co_return is_back;
}

/// Returns true if this is the message that try_requeue() has requeued, and that has come back
/// behind other requeued messages.
bool queue_reader::keep_if_returned(const delivery& message, const read_place& place) {
    if (!returned_ || fingerprint_of(message) != returned_->fingerprint)
        return false;
    pages_[returned_->page].kept.push_back(place);
    returned_.reset();
    return true;
}

} // namespace taskwire::tools::browse
