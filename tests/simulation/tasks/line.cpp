#include <simulation/tasks/line.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;

line::line(surroundings& all, const process& owner, broker& host, timeline::action on_open,
           timeline::action on_lost, timeline::action on_cut)
    : all_(all),
      owner_(owner),
      host_(host),
      on_open_(std::move(on_open)),
      on_lost_(std::move(on_lost)),
      on_cut_(std::move(on_cut)) {
    owner_.after(0s, [this] { open(); });
}

/// The process has died, and with it all that it waits for.
line::~line() {
    if (!wire_ || std::exchange(wire_->is_cut, true))
        return;
    if (!is_exiting_)
        note_fault();
    tell_broker(all_.roll.between(duration{0}, duration{100ms}));
}

void line::note_fault(time_point until) {
    for (const auto each : channels())
        host_.on_fault(each, until);
}

void line::tell_broker(duration after) {
    all_.time.after(after, [&host = host_, over = wire_] {
        host.close(over->number);
        for (const auto each : over->channels)
            host.close(each);
    });
}

void line::open() {
    wire_ = std::make_shared<wire>(wire{.number = host_.open(),
                                        .channels = {},
                                        .opened_at = all_.time.now(),
                                        .there_at = {},
                                        .here_at = {}});
    if (on_open_)
        on_open_();
}

broker::session line::open_channel() {
    return wire_->channels.emplace_back(host_.open());
}

const std::vector<broker::session>& line::channels() const {
    static const std::vector<broker::session> none;
    return wire_ ? wire_->channels : none;
}

duration line::until_arrival(time_point& last) {
    const auto now = all_.time.now();
    last = std::max(last, now + all_.roll.between(duration{0}, all_.latency_max));
    return last - now;
}

void line::call(timeline::action ask, std::function<void(bool)> answer) {
    const auto number = ++last_call_;
    waiting_.emplace(number, std::move(answer));
    const auto conclude = [this, number](bool is_answered) {
        const auto found = waiting_.extract(number);
        if (found)
            found.mapped()(is_answered);
    };
    if (!wire_)
        return owner_.after(100ms, [conclude] { conclude(false); });
    all_.time.after(until_arrival(wire_->there_at),
                    [over = wire_, ask = std::move(ask), back = way_back(), conclude] {
                        if (over->is_cut)
                            return;
                        ask();
                        back([conclude] { conclude(true); });
                    });
}

std::function<void(timeline::action)> line::way_back() {
    return [&all = all_, to = owner_.address(), over = wire_](timeline::action what) {
        const auto now = all.time.now();
        over->here_at =
            std::max(over->here_at, now + all.roll.between(duration{0}, all.latency_max));
        to.after(over->here_at - now, [over, what = std::move(what)] {
            if (!over->is_cut)
                what();
        });
    };
}

void line::cut(duration told_here_after, duration told_there_after) {
    if (!wire_ || std::exchange(wire_->is_cut, true))
        return;
    note_fault();
    on_cut_();
    tell_broker(told_there_after);
    owner_.after(told_here_after, [this, over = wire_] { lose(over); });
}

void line::lose(const std::shared_ptr<wire>& which) {
    if (wire_ != which)
        return;
    wire_.reset();
    for (auto& [number, answer] : std::exchange(waiting_, {}))
        answer(false);
    if (on_lost_)
        on_lost_();
    owner_.after(all_.roll.between(duration{10ms}, duration{2s}), [this] { open(); });
}

} // namespace taskwire::simulation::tasks
