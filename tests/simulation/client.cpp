#include <simulation/client.hpp>

#include <algorithm>
#include <cstring>
#include <utility>

namespace taskwire::simulation {

client::client(network& net, const scenario& options, dice& roll, transcript& log, task_book& book,
               unsigned number, bool produces, std::uint32_t workers)
    : net_(net),
      options_(options),
      roll_(roll),
      log_(log),
      name_("client." + std::to_string(number)),
      exclusive_name_("own." + std::to_string(number)),
      restoration_(options.recovery, options.connection.request_timeout, roll.next()),
      referee_(options, net.host().rules) {
    if (produces)
        producer_.emplace(*this, options, roll, book);
    for (std::uint32_t i = 0; i < workers; ++i)
        workers_.emplace_back(*this, options, roll, book, "jobs");
    for (std::uint32_t i = 0; i < options.silent_consumer_count; ++i)
        workers_.emplace(workers_.begin(), *this, options, roll, book, silent_queue);
    restoration_.start(beginning);
    execute_actions(beginning);
}

time_point client::due() const {
    auto next = std::min({attempt_.at, restoration_.deadline(), written_at_});
    if (link_ != nullptr) {
        next = std::min(next, link_->to_client.due());
        if (machine_->queued_bytes() != 0 && writing_ == 0 && link_->to_broker.room() != 0)
            next = beginning; // the broker made room
    }
    if (machine_)
        next = std::min(next, machine_->deadline());
    if (wants_setup())
        next = std::min(next, setup_at_);
    if (producer_)
        next = std::min(next, producer_->deadline());
    if (is_usable()) {
        if (producer_)
            next = std::min(next, producer_->due());
        for (const auto& each : workers_)
            next = std::min(next, each.due());
    }
    return next;
}

void client::step(time_point now) {
    if (attempt_.at <= now)
        on_attempt(now);
    if (restoration_.deadline() <= now) {
        restoration_.on_deadline(now);
        execute_actions(now);
    }
    if (written_at_ <= now) {
        written_at_ = never;
        if (machine_)
            machine_->sent(writing_, now);
        writing_ = 0;
    }
    if (link_ != nullptr && link_->to_client.due() <= now)
        receive(now);
    if (machine_ && machine_->deadline() <= now) {
        machine_->on_deadline(now);
        drain(now);
        check(!machine_ || machine_->deadline() > now, "a deadline that has passed is dealt with");
    }
    if (wants_setup() && setup_at_ <= now) {
        setup_at_ = never;
        open_channel(purpose::setup_open, 0, now);
    }
    if (producer_ && producer_->deadline() <= now)
        producer_->on_deadline(now);
    if (is_usable() && producer_)
        producer_->step(now);
    for (auto& each : workers_)
        if (is_usable())
            each.step(now);
    execute_actions(now);
    if (machine_)
        drain(now);
}

void client::on_attempt(time_point now) {
    attempt_.at = never;
    link_ = attempt_.fault ? nullptr : net_.accept(now);
    if (link_ == nullptr) {
        const auto fault =
            attempt_.fault ? attempt_.fault : std::make_error_code(std::errc::connection_refused);
        restoration_.on_connect_failed({fault}, false, now);
        return execute_actions(now);
    }
    auto options = options_.connection;
    options.epoch_first = epoch_next_;
    machine_.emplace(std::move(options), now);
    opened_ = closed_ = false;
    drain(now);
}

void client::receive(time_point now) {
    auto piece = link_->to_client.take();
    log_.add(now);
    log_.add(piece);
    if (piece.empty())
        return lose(std::make_error_code(std::errc::connection_reset), now);
    while (!piece.empty() && machine_) {
        const auto room = machine_->input();
        check(!room.empty(), "there is always room for input");
        const auto part = std::min(room.size(), piece.size());
        std::memcpy(room.data(), piece.data(), part);
        machine_->received(part, now);
        piece.remove_prefix(part);
        drain(now);
    }
}

void client::lose(std::error_code why, time_point now) {
    link_->to_broker.finish(now); // a socket that is closed
    link_ = nullptr;
    machine_->on_lost(why);
    drain(now);
}

/// Polls and writes until nothing is left to do now.
void client::drain(time_point now) {
    while (machine_) {
        const auto* event = machine_->poll();
        if (event == nullptr)
            break;
        judge_event(*event);
        on_event(*event, now);
        execute_actions(now);
    }
    if (!machine_)
        return;
    check(machine_->poll() == nullptr, "nothing happens between two polls");
    write(now);
    judge(now);
}

void client::write(time_point now) {
    while (link_ != nullptr && writing_ == 0) {
        auto most = link_->to_broker.room();
        if (options_.write_size_max != 0)
            most = std::min<std::size_t>(most, options_.write_size_max);
        for (const auto piece : machine_->output()) {
            const auto part = piece.substr(0, most - writing_);
            link_->to_broker.write(part, now);
            writing_ += part.size();
        }
        if (writing_ == 0)
            return;
        if (options_.write_size_max % 2 != 0) { // the socket takes its time
            written_at_ = now + roll_.between(duration{1}, std::chrono::milliseconds{3});
            return;
        }
        machine_->sent(std::exchange(writing_, 0), now);
    }
}

/// After the end the queued bytes may still be written, once.
void client::write_rest(time_point now) {
    if (writing_ != 0)
        machine_->sent(std::exchange(writing_, 0), now);
    while (!machine_->output().empty()) {
        std::size_t size = 0;
        for (const auto piece : machine_->output()) {
            link_->to_broker.write(piece, now);
            size += piece.size();
        }
        machine_->sent(size, now);
    }
}

/// Checks the parts of the machine's contract that hold at any time.
void client::judge(time_point now) const {
    const bool closed = machine_->state() == proto::connection_state::closed;
    check(!closed, "a closed machine says so");
    if (machine_->state() != proto::connection_state::open || machine_->heartbeat().count() != 0 ||
        !asked_.empty())
        check(machine_->deadline() != never, "a deadline is set");
    if (producer_)
        producer_->judge();
    for (const auto& each : workers_)
        each.judge(net_.host().rules, now);
}

void client::shut_down(time_point now) {
    restoration_.stop({}, now);
    execute_actions(now);
    attempt_.at = never;
    if (!machine_)
        return;
    machine_->close(now);
    drain(now);
}

} // namespace taskwire::simulation
