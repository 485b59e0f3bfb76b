#pragma once

#include <scheduler/agenda.hpp>
#include <scheduler/breaker.hpp>
#include <scheduler/channel_choice.hpp>
#include <scheduler/channels.hpp>
#include <scheduler/desk_options.hpp>
#include <scheduler/held_task.hpp>
#include <scheduler/pace.hpp>
#include <scheduler/rota.hpp>
#include <scheduler/slots.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

namespace taskwire::tools::scheduling {

/// The channels of a worker, and the rules by which they take tasks or rest: for a task that runs
/// alone, for the breaker, for the rate, and for the shares of several queues. It orders `rest`,
/// `resume` and `look`, and touches no task.
/// *Lifetimes*: what it gets by reference is borrowed. *Thread safety*: none.
class channel_board {
  public:
    /// What the tasks in hand demand.
    struct demand {
        bool has_lone_task = false;                   // it must run alone
        std::optional<std::size_t> lone_channel = {}; // that settles it
        bool has_waiting = false;                     // for a slot
        bool takes_none = false;                      // the breaker lets no task begin
    };

    channel_board(const desk_options& how, const slots& places, const pace& rate,
                  const breaker& failures, agenda& out);

    task_channel& operator[](std::size_t channel) { return channels_[channel]; }
    const task_channel& operator[](std::size_t channel) const { return channels_[channel]; }
    std::size_t size() const { return channels_.size(); }
    auto begin() { return channels_.begin(); }
    auto end() { return channels_.end(); }

    // in
    void on_delivery(std::size_t channel);
    void on_look(std::size_t channel, bool is_empty, time_point now);
    void on_reconnected() { rota_.doubt_all(); }
    void on_breaker_closed();
    /// The queue has used the worker for so long besides its slots' time.
    void charge(std::size_t queue, std::chrono::duration<double> time) {
        rota_.charge(queue, time);
    }
    /// The task is about to leave its slot.
    void pass_slot_on(const held_task& task, time_point now);

    // do
    /// Chooses the channels that take tasks. Then direct() each, and look_around().
    void plan(const demand& need, time_point now);
    void direct(std::size_t channel);
    void look_around(time_point now);
    /// Lets the first channel rest, or take tasks again.
    void lend(bool is_lent) { is_lending_ = is_lent; }
    /// No channel is directed any more.
    void close() { is_open_ = false; }

    // ask
    bool is_open() const { return is_open_; }
    bool has_rota() const { return is_open_ && options_.needs_rota(); }
    /// True if tasks have failed or crashed: a channel takes one at a time.
    bool is_wary() const { return is_wary_; }
    /// False if the plan has no use for the tasks that wait there.
    bool wants_tasks_of(std::size_t channel) const {
        return !must_rest(channel) && choice_.includes(channel);
    }
    bool has_seat(std::size_t queue) const { return !has_rota() || rota_.has_seat(queue); }
    /// True if a channel is to bring a task of that queue.
    bool awaits_task(std::size_t queue) const;
    /// True if any channel can bring a further task.
    bool has_room() const;
    /// True if no task is on its way here; only the channel of a lone task may consume.
    bool is_quiet() const;
    bool has_ended() const;

  private:
    bool must_rest(std::size_t channel) const;
    void rest(std::size_t channel);
    std::vector<queue_load> loads() const;
    std::size_t seat_count(std::size_t free_count, time_point now) const;

    const desk_options& options_;
    const slots& slots_;
    const pace& pace_;
    const breaker& breaker_;
    agenda& out_;
    std::vector<task_channel> channels_;
    channel_choice choice_;
    rota rota_;
    demand need_; // of the last plan
    bool is_wary_ = false;
    bool is_lending_ = false;
    bool is_open_ = true;
};

} // namespace taskwire::tools::scheduling
