#include "consumer.hpp"

#include <algorithm>
#include <string>

#include <taskwire/table.hpp>

namespace taskwire::simulation::handlers {

model_consumer::model_consumer(std::vector<message_record> backlog, std::uint16_t prefetch,
                               const run_options& options,
                               const std::optional<batch_options>& batching)
    : messages(std::move(backlog)), options_(options), batching_(batching), prefetch_(prefetch) {
    for (std::size_t number = 0; number < messages.size(); ++number)
        queue_.insert(number);
}

detail::consumer_port model_consumer::port() {
    return {.now = [this] { return now; },
            .status = [this] { return status(); },
            .is_on_hold = [this] { return is_on_hold; },
            .is_stale = [this](delivery_id message) { return is_stale(message); },
            .facts_of = [this](const delivery& message) { return facts_of(message); },
            .take = [this] { return ready_.pop_front(); },
            .put_back = [this](std::vector<delivery> batch, bool) { put_back(std::move(batch)); },
            .acknowledge = std::bind_front(&model_consumer::acknowledge, this),
            .requeue = [this](delivery_id message) { requeue(message); },
            .give_back = [this](const delivery& message) { requeue(message); },
            .give_up = [this](const delivery& message, auto&&...) { give_up(message); },
            .raise_prefetch = [this](std::uint16_t count) { raise_prefetch(count); },
            .renew_prefetch = [this] { renew_prefetch(); },
            .probe_queue_type = [this] { is_probing = true; }};
}

std::size_t model_consumer::number_of(const delivery& message) {
    return std::stoul(std::string{message.routing_key()});
}

bool model_consumer::is_stale(delivery_id message) const {
    return !unsettled_.contains(message.delivery_tag);
}

bool model_consumer::is_prefetch_used_up() const {
    return std::ranges::count_if(
               unsettled_, [](const auto& each) { return each.second.uses_prefetch; }) >= prefetch_;
}

detail::consumer_status model_consumer::status() const {
    std::size_t bytes = 0;
    for (std::size_t index = 0; index < ready_.size(); ++index)
        bytes += ready_[index].size();
    return {.ready = ready_,
            .ready_bytes = bytes,
            .prefetch = prefetch_,
            .is_prefetch_used_up = is_prefetch_used_up(),
            .is_raising_prefetch = is_raising_prefetch,
            .is_ending = has_ended,
            .has_ended = has_ended};
}

detail::failure_facts model_consumer::facts_of(const delivery& message) const {
    const auto found = unsettled_.find(message.delivery_tag());
    return {.may_be_stream = may_be_stream && !message.redelivered(),
            .needs_order = options_.deferred_count_max == 0,
            .uses_prefetch = found != unsettled_.end() && found->second.uses_prefetch};
}

bool model_consumer::deliver() {
    if (has_ended || is_raising_prefetch || queue_.empty() || is_prefetch_used_up())
        return false;
    const auto number = queue_.extract(queue_.begin()).value();
    auto& record = messages[number];
    record.has_succeeded = false;
    unsettled_.emplace(++last_tag_, unsettled_delivery{number});
    const table headers{{"x-delivery-count", record.return_count}};
    const auto key = std::to_string(number);
    const std::string body(record.size, 'x');
    const spec::basic::deliver method{
        .delivery_tag = last_tag_, .redelivered = record.return_count != 0, .routing_key = key};
    delivery message{{}, method, {{.headers = headers}, {}, body}};
    detail::set_arrival(message, now);
    ready_.push_back(std::move(message));
    return true;
}

void model_consumer::requeue(delivery_id message) {
    if (const auto returned = unsettled_.extract(message.delivery_tag)) {
        ++messages[returned.mapped().number].return_count;
        queue_.insert(returned.mapped().number);
    }
}

void model_consumer::lose_connection() {
    while (!unsettled_.empty())
        requeue({{}, unsettled_.begin()->first});
    ready_.clear();
    is_raising_prefetch = false;
}

void model_consumer::put_back(std::vector<delivery> batch) {
    while (!ready_.empty())
        batch.push_back(ready_.pop_front());
    std::ranges::sort(batch, {}, &delivery::delivery_tag);
    for (auto& message : batch)
        ready_.push_back(std::move(message));
}

void model_consumer::acknowledge(detail::delivery_span batch, bool is_urgent) {
    for (const auto& message : batch) {
        if (unsettled_.erase(message.delivery_tag()) == 0)
            continue;
        auto& record = record_of(message);
        check(record.has_succeeded, "only a delivery whose handler has returned is acknowledged");
        check(is_urgent || !batching_ || record.return_count < 2,
              "the acknowledgement of a crash suspect leaves at once");
        record.is_gone = true;
    }
}

void model_consumer::give_up(const delivery& message) {
    auto& record = record_of(message);
    check(unsettled_.erase(message.delivery_tag()) == 1, "a settled delivery is not given up");
    const auto attempts_max = options_.attempts_max;
    check(record.is_bad ? record.solo_failure_count != 0
                        : attempts_max != 0 && record.solo_failure_count >= attempts_max,
          "a message is given up only for its own failures");
    record.is_gone = true;
}

void model_consumer::raise_prefetch(std::uint16_t count) {
    check(is_prefetch_used_up(), "no delivery can cross a raise of the prefetch");
    check(count > prefetch_ &&
              count <= options_.concurrency * (batching_ ? batching_->size_max : 1),
          "the prefetch is raised no further than the handlers need");
    check(!batching_ || ready_.empty() || record_of(ready_.front()).return_count < 2,
          "the prefetch is not raised for a crash suspect");
    prefetch_ = count;
    is_raising_prefetch = true;
    renew_prefetch();
}

void model_consumer::renew_prefetch() {
    for (auto& [tag, each] : unsettled_)
        each.uses_prefetch = false;
}

} // namespace taskwire::simulation::handlers
