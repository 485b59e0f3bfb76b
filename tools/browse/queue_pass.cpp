#include <browse/queue_pass.hpp>

#include <broker/advice.hpp>
#include <units/number.hpp>

#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <utility>

namespace taskwire::tools::browse {

queue_pass::queue_pass(const strand& executor, const connect_options& to, reporter& say)
    : strand_(executor),
      say_(say),
      probe_changed_(executor),
      copies_(executor, with_alarm_reports(to)),
      signals_(executor) {
    how_.connect = to;
    how_.recovery.reconnect_for = std::chrono::milliseconds::zero();
}

asio::awaitable<void> queue_pass::connect() {
    client_ = co_await client::open(strand_, how_);
}

asio::awaitable<bool> queue_pass::open(std::string queue) {
    queue_ = std::move(queue);
    reader_ = std::make_unique<queue_reader>(client_, queue_);
    return reader_->open();
}

asio::awaitable<void> queue_pass::prepare(keeping_rules rules, std::string remedy) {
    returner_ = std::make_unique<returner>(client_, *reader_, copies_, marks_, say_, queue_, rules,
                                           std::move(remedy));
    return returner_->prepare();
}

// --- alarms and signals

connect_options queue_pass::with_alarm_reports(connect_options to) {
    to.on_blocked = [this](bool is_blocked, std::string_view reason) {
        on_blocked(is_blocked, reason);
    };
    return to;
}

void queue_pass::on_blocked(bool is_blocked, std::string_view reason) {
    alarm_reason_ = reason;
    probe_changed_.now();
    if (!is_started_) // find_alarm() returns it
        return;
    say_.warning(describe_blocked(is_blocked, reason));
    if (is_blocked)
        say_.warning_once("if this run ends before the alarm does, some tasks may be duplicated");
}

/// The broker reports an alarm only to a connection that publishes, and stores what that has sent
/// when the alarm ends, even if it is closed by then. So the first message goes to no queue.
/// It needs a body: the broker blocks after the content header, so an empty message is still
/// routed, and its return can overtake the report.
asio::awaitable<std::optional<std::string>> queue_pass::find_alarm() {
    if (reader_->seems_empty())
        co_return std::nullopt;
    try {
        co_await copies_.ready();
    } catch (const error&) {
        co_return std::nullopt; // the first copy reports it
    }
    const auto is_returned = std::make_shared<bool>(false);
    is_probing_ = true;
    copies_.publish("", {}, "?", [this, is_returned](const publish_outcome& outcome) {
        *is_returned = outcome.what() == publish_outcome::kind::returned;
        is_probing_ = false;
        probe_changed_.now();
    });
    while (is_probing_ && !copies_.is_blocked()) // until the confirm timeout at most
        co_await probe_changed_.wait();
    const bool has_alarm = copies_.is_blocked();
    if (has_alarm || !*is_returned)
        co_await copies_.rest();
    if (!has_alarm)
        co_return std::nullopt;
    co_return fmt::format("the broker has a memory or disk alarm ({})", alarm_reason_);
}

void queue_pass::start(carrier* outlet) {
    is_started_ = true;
    outlet_ = outlet != nullptr ? outlet : &copies_;
    signals_.start([this](int number) { on_signal(number); });
}

/// The second signal has its usual effect: the broker takes all tasks back.
void queue_pass::on_signal(int number) {
    signal_ = number;
    signals_.release();
    skip_rest();
    reader_->stop();
    for (carrier* const each : {&copies_, outlet_})
        if (each->is_blocked()) // no confirm would come
            each->close();
}

// --- reading

asio::awaitable<std::optional<read_task>> queue_pass::next() {
    while (true) {
        if (skips_rest_ && !returner_->needs_the_rest())
            reader_->stop();
        auto task = co_await reader_->next();
        if (task) {
            show_progress();
            if (!take_repeat(*task))
                co_return task;
        } else if (reader_->is_full()) {
            co_await outlet_->drain(); // the outcomes settle the originals
            co_await returner_->make_room();
        } else {
            co_return std::nullopt;
        }
    }
}

/// Returns true, and takes the task, if this run has read it before.
bool queue_pass::take_repeat(read_task& task) {
    const run_marks::origin from = marks_.origin_of(task.message.headers());
    if (from == run_marks::origin::unseen)
        return false;
    if (from == run_marks::origin::recopied) { // two runs would chase each other's copies
        is_chased_ = true;
        reader_->stop();
    }
    returner_->add_repeat(std::move(task));
    return true;
}

void queue_pass::show_progress() {
    const auto now = redrawn_line::clock::now();
    if (say_.line().due(now)) {
        say_.line().update(fmt::format("{} of {} read", grouped(reader_->read()),
                                       grouped(reader_->expected_count())),
                           now);
    }
}

asio::awaitable<void> queue_pass::end_reading() {
    co_await outlet_->drain();
    auto late = co_await reader_->surplus();
    while (late) {
        if (!take_repeat(*late))
            keep(std::move(*late));
        late = co_await reader_->surplus();
    }
}

// --- the end

asio::awaitable<void> queue_pass::close() {
    if (outlet_ != nullptr)
        co_await outlet_->drain();
    co_await copies_.drain();
    co_await copies_.rest();
    if (returner_)
        returner_->keep_all();
    if (reader_) {
        const bool are_back = co_await reader_->close();
        if (!are_back)
            returner_->warn_of_hidden_tasks();
    }
}

asio::awaitable<void> queue_pass::disconnect() {
    if (client_) {
        std::error_code lost;
        co_await client_.close(asio::redirect_error(asio::use_awaitable, lost));
    }
    signals_.stop();
    say_.line().erase();
}

} // namespace taskwire::tools::browse
