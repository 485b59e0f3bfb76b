#include <simulation/tasks/worker.hpp>

#include <memory>
#include <utility>

namespace taskwire::simulation::tasks {

using tools::scheduling::channel_phase;
namespace order = tools::scheduling::order;

void worker::on_open() {
    if (is_lost_ || is_dead_)
        return;
    if (shift_.is(tools::scheduling::shift::phase::starting))
        shift_.on_working(self_.now());
    desk_.connection_open(options_.is_broker_patient, self_.now());
    for (std::size_t number = 0; number < channels_.size(); ++number)
        if (channels_[number].is_wanted)
            consume(number);
    carry_out();
}

void worker::on_lost() {
    if (is_lost_)
        return;
    judge_.on_loss({});
    desk_.connection_lost(self_.now());
    for (std::size_t number = 0; number < channels_.size(); ++number)
        if (std::exchange(channels_[number].session, 0) != 0)
            set_phase(number, resting_phase(number));
    carry_out();
    if (options_.reconnects)
        return;
    is_lost_ = true;
    fail(69);
    end_judge_.on_final_loss();
    desk_.connection_ended(self_.now());
    carry_out();
}

channel_phase worker::resting_phase(std::size_t channel) const {
    return channels_[channel].has_ended   ? channel_phase::ended
           : channels_[channel].is_wanted ? channel_phase::changing
                                          : channel_phase::at_rest;
}

void worker::set_phase(std::size_t channel, channel_phase phase) {
    if (std::exchange(channels_[channel].phase, phase) != phase)
        desk_.channel_is(channel, phase, self_.now());
}

void worker::consume(std::size_t channel) {
    if (input_.session() == 0)
        return; // it will, once the connection is open
    const auto session = input_.open_channel();
    channels_[channel].session = session;
    set_phase(channel, channel_phase::consuming);
    const auto back = input_.way_back();
    const auto queue = options_.desk.queue_of(channel);
    const auto prefetch_count = channels_[channel].prefetch_count;
    input_.send([=, this, &host = host_] {
        host.consume(session, {[=, this](const delivery& next) {
                                   back([=, this] { on_delivery(channel, session, next); });
                               },
                               [=, this] { back([=, this] { on_overdue(channel, session); }); },
                               [=, this] { back([=, this] { on_deleted(channel, session); }); },
                               queue, prefetch_count});
    });
}

/// The broker has closed the channel, and delivers its task again. Of a channel that rests, only an
/// acknowledgement tells that.
void worker::on_overdue(std::size_t channel, broker::session by) {
    input_.forget_channel(by);
    if (channels_[channel].session != by)
        return;
    channels_[channel].session = 0;
    judge_.on_loss(channel);
    end_judge_.on_taken_back();
    shift_.on_taken_back(self_.now());
    desk_.channel_overdue(channel, self_.now());
    if (channels_[channel].is_wanted)
        consume(channel);
    else
        set_phase(channel, resting_phase(channel));
    carry_out();
}

void worker::on_deleted(std::size_t channel, broker::session by) {
    task_channel& gone = channels_[channel];
    if (gone.session != by)
        return;
    gone = {.is_wanted = false, .has_ended = true};
    const std::size_t queue = options_.desk.queue_of(channel);
    const bool is_unexpected = desk_.takes_tasks();
    desk_.channel_ended(channel, false, self_.now());
    carry_out();
    judge_.on_deleted(queue);
    desk_.queue_deleted(queue, self_.now());
    if (is_unexpected)
        fail(78);
    carry_out();
}

void worker::obey(const order::rest& what) {
    channels_[what.channel].is_wanted = false;
    rest(what.channel);
}

void worker::obey(const order::look& what) {
    const auto is_empty = std::make_shared<bool>();
    input_.call(
        [&host = host_, is_empty, queue = options_.desk.queue_of(what.channel)] {
            *is_empty = host.ready_since(queue) == never;
        },
        [=, this](bool is_answered) {
            desk_.looked(what.channel, is_answered && *is_empty, self_.now());
            carry_out();
        });
}

void worker::obey(const order::cancel&) {
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        channels_[number].is_wanted = false;
        channels_[number].has_ended = true;
        rest(number);
    }
}

/// Deliveries that cross with the cancel come before its answer.
void worker::rest(std::size_t channel) {
    const auto session = channels_[channel].session;
    if (session == 0)
        return set_phase(channel, resting_phase(channel));
    if (channels_[channel].phase == channel_phase::changing)
        return; // it was told so before
    set_phase(channel, channel_phase::changing);
    input_.call([&host = host_, session] { host.cancel(session); },
                [this, channel, session](bool) {
                    if (channels_[channel].session != session)
                        return;
                    channels_[channel].session = 0;
                    if (channels_[channel].is_wanted)
                        consume(channel);
                    else
                        set_phase(channel, resting_phase(channel));
                    carry_out();
                });
}

void worker::obey(const order::resume& what) {
    channels_[what.channel].is_wanted = true;
    channels_[what.channel].prefetch_count = what.prefetch_count;
    if (channels_[what.channel].session == 0) // else when its cancel is answered
        consume(what.channel);
}

} // namespace taskwire::simulation::tasks
