#include <taskwire/detail/loop/loop_publisher.hpp>

namespace taskwire::detail {

publish_outcome refused_outcome(const failure& reason) {
    return {publish_outcome::kind::refused, reason.code, describe(reason)};
}

failure timeout_of(const client_core& client, const std::string& option) {
    auto text = option + " expired";
    if (client.last_fault())
        text += " without a connection: " + describe(client.last_fault());
    else if (client.is_blocked())
        text += " during a resource alarm";
    return failure_with(errc::request_timed_out, text);
}

void loop_publisher::publish(outgoing message, std::uint64_t step_count, outcome_callback done) {
    if (held_.empty() && step_count <= done_step_count_ && has_channel())
        return publisher_->publish(std::move(message), 0, std::move(done));
    const auto size = message.body().size();
    if (!held_.empty() && (held_.size() >= options_.waiting_count_max ||
                           held_bytes_ + size > options_.waiting_bytes_max))
        return done(refused_outcome({errc::window_full}));
    const bool outlasts_outage = options_.on_loss != on_loss::report;
    held_.push_back({std::move(message), std::move(done), step_count,
                     outlasts_outage ? never : deadline_after(options_.confirm_timeout)});
    held_bytes_ += size;
    if (held_.size() == 1)
        watch_deadline();
    send_held();
}

void loop_publisher::on_step_done() {
    ++done_step_count_;
    send_held();
}

void loop_publisher::close() {
    is_closing_ = true;
    send_held();
}

void loop_publisher::send_held() {
    while (!held_.empty() && held_.front().step_count <= done_step_count_) {
        if (!has_channel())
            return open_channel();
        auto first = take_held();
        publisher_->publish(std::move(first.message), 0, std::move(first.done));
    }
    if (is_closing_ && publisher_)
        std::exchange(publisher_, nullptr)->release({});
}

void loop_publisher::open_channel() {
    if (std::exchange(is_opening_, true))
        return;
    client_.open_publisher(
        options_, 0, [this, self = shared_from_this()](const failure& fault, auto opened) {
            client_.queue().push([this, self, fault, opened = std::move(opened)] {
                is_opening_ = false;
                publisher_ = opened;
                if (fault)
                    refuse_held(never, fault);
                send_held();
            });
        });
}

loop_publisher::held_message loop_publisher::take_held() {
    auto first = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= first.message.body().size();
    return first;
}

/// Refuses the messages that expire by that deadline.
void loop_publisher::refuse_held(time_point deadline, const failure& reason) {
    while (!held_.empty() && held_.front().deadline <= deadline)
        take_held().done(refused_outcome(reason));
}

void loop_publisher::watch_deadline() {
    if (held_.empty() || held_.front().deadline == never)
        return;
    timer_.expires_at(held_.front().deadline);
    timer_.async_wait([this, weak = weak_from_this()](std::error_code stopped) {
        if (stopped || weak.expired())
            return;
        refuse_held(now(), timeout_of(client_, "confirm_timeout"));
        watch_deadline();
    });
}

} // namespace taskwire::detail
