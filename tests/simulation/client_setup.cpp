// The part of the simulated client that declares the application's topology, one request at a time.
#include <simulation/client.hpp>

namespace taskwire::simulation {
namespace {

/// The steps of the setup, in their order.
enum setup : std::uint8_t {
    declare_input,
    declare_jobs,
    bind_jobs,
    declare_silent,
    declare_extra,
    declare_own,
    bind_own,
    declare_exclusive,
    bind_foreign,
    setup_end,
};

} // namespace

bool client::wants_setup() const {
    return restoration_.is_connected() && restoration_.recovery().is_established() &&
           next_setup() != setup_end;
}

bool client::is_established() const {
    return restoration_.recovery().state() == proto::recovery_state::established &&
           next_setup() == setup_end;
}

bool client::is_wanted(std::size_t setup) const {
    switch (setup) {
    case declare_silent:
        return options_.declares_silent_queue;
    case declare_extra:
    case declare_own:
    case bind_own:
        return options_.extra_topology && !extra_is_refused_;
    case declare_exclusive:
        return options_.exclusive_queue;
    case bind_foreign:
        return options_.foreign_binding && !foreign_is_refused_;
    default:
        return true;
    }
}

std::size_t client::next_setup() const {
    auto next = setup_done_;
    while (!is_wanted(next))
        ++next;
    return next;
}

std::optional<proto::encoded_method> client::setup_step() const {
    namespace q = spec::queue;
    using proto::encode_method;
    switch (next_setup()) {
    case declare_input:
        return encode_method(
            spec::exchange::declare{.exchange = "in", .type = "direct", .durable = true});
    case declare_jobs: {
        const table single_active{{"x-single-active-consumer", true}};
        return encode_method(q::declare{.queue = "jobs",
                                        .durable = true,
                                        .arguments = options_.has_single_active_consumer
                                                         ? single_active.view()
                                                         : table_view{}});
    }
    case bind_jobs:
        return encode_method(q::bind{"jobs", "in", "jobs", {}});
    case declare_silent:
        return encode_method(q::declare{.queue = silent_queue, .durable = true});
    case declare_extra:
        return encode_method(
            spec::exchange::declare{.exchange = "extra", .type = "direct", .durable = false});
    case declare_own:
        return encode_method(q::declare{.durable = false, .exclusive = true});
    case bind_own:
        return encode_method(q::bind{own_queue(), "extra", own_queue(), {}});
    case declare_exclusive:
        return encode_method(
            q::declare{.queue = exclusive_name_, .durable = false, .exclusive = true});
    case bind_foreign:
        return encode_method(q::bind{"jobs", foreign_exchange, name_, {}});
    default:
        return std::nullopt;
    }
}

void client::continue_setup(proto::channel_id channel, time_point now) {
    is_set_up_ = next_setup() > declare_silent;
    if (auto method = setup_step())
        return request(channel, *method, purpose::setup, 0, now);
    machine_->close_channel(channel, now);
}

void client::on_setup_answer(proto::channel_id channel, const taskwire::failure& fault,
                             std::string_view arguments, time_point now) {
    if (!fault) {
        const auto method = setup_step().value();
        restoration_.topology().note(channel, method, arguments);
        if (method.id == spec::queue::bind::id)
            referee_.on_bound(
                std::string{proto::decoded<spec::queue::bind>(method.arguments).exchange});
        if (next_setup() == declare_own)
            own_queue_ = restoration_.topology().last_declared_queue(channel);
        setup_done_ = next_setup() + 1;
        return continue_setup(channel, now);
    }
    setup_at_ = now + std::chrono::milliseconds{10};
    const auto reason = reason_of(fault);
    if (fault.is_cause) {
        extra_is_refused_ = extra_is_refused_ || !proto::is_away_answer(reason);
    } else if (reason.text.find(foreign_exchange) != std::string::npos) {
        foreign_is_refused_ = true; // the application is told, and goes on without
    } else if (reason.code == reply_code::not_found && !proto::is_away_answer(reason)) {
        // A replay has lost the queue or the exchange: begin with a new queue, or with none.
        setup_done_ = std::min<std::size_t>(setup_done_, declare_extra);
        extra_is_refused_ = extra_is_refused_ || !fatal_.empty();
    }
}

void client::judge_topology() {
    referee_.judge_end();
    auto& there = net_.host();
    check(restoration_.topology().is_complete(),
          "what was refused for a while is there in the end");
    check(!options_.exclusive_queue || lost_a_step_ || there.find_queue(exclusive_name_) != nullptr,
          "an exclusive queue is declared again, whatever else is refused");
    check(!options_.foreign_binding || foreign_is_refused_ || lost_a_step_ ||
              there.is_bound({std::string{foreign_exchange}, "jobs", name_}),
          "a binding waits for another program's exchange");
    if (!options_.extra_topology || extra_is_refused_ || !all_restored_)
        return;
    check(there.find_exchange("extra") != nullptr, "an exchange is declared again");
    check(there.find_queue(own_queue()) != nullptr, "a server-named queue is declared again");
    check(there.is_bound({"extra", own_queue(), own_queue()}),
          "a binding follows its queue's new name");
}

} // namespace taskwire::simulation
