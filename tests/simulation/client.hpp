#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <simulation/network.hpp>
#include <simulation/producer.hpp>
#include <simulation/recovery_judge.hpp>
#include <simulation/tasks.hpp>
#include <simulation/worker.hpp>
#include <taskwire/detail/recovery/restoration.hpp>
#include <taskwire/proto/connection.hpp>

namespace taskwire::simulation {

namespace restoring = detail::restoration_action;
using detail::member_id;

/// The purpose of a request.
enum class purpose : std::uint8_t {
    setup_open,
    setup,
    step_open,
    step,
    probe,
    producer_open,
    producer_select,
    worker_open,
    worker_qos,
    worker_start,
    worker_resubscribe,
    worker_cancel,
    queue_check,
};

/// An application whose connection is restored after each loss: the connection and the restoration
/// under test, with an owner that keeps to their contracts and judges them.
class client {
  public:
    client(network& net, const scenario& options, dice& roll, transcript& log, task_book& book,
           unsigned number, bool produces, std::uint32_t workers);

    time_point due() const;
    void step(time_point now);
    void shut_down(time_point now);
    /// True if the connection and all that it had are restored.
    bool is_established() const;
    bool is_over() const { return restoration_.has_ended() && !machine_; }
    /// Fails unless the broker has the recorded topology, as far as it could be restored.
    void judge_topology();

    // for producer and workers
    proto::connection& machine() { return *machine_; }
    detail::restoration& restoration() { return restoration_; }
    recovery_judge& referee() { return referee_; }
    bool is_paused(proto::channel_id channel) const {
        return paused_epochs_.contains(channel.epoch);
    }
    link& wire() { return *link_; }
    broker& host() { return net_.host(); }
    /// `subject` is a member, or the number of a probe.
    template <class Method>
    void request(proto::channel_id where, const Method& method, purpose kind, std::uint64_t subject,
                 time_point now) {
        ask({machine_->request(where, method, now), kind, subject});
    }

  private:
    struct asked {
        proto::request_id request = 0;
        purpose kind{};
        std::uint64_t subject = 0;
        proto::encoded_method step{};
    };

    // client.cpp: the connection and its loss
    bool is_usable() const { return restoration_.is_connected() && is_set_up_; }
    void on_attempt(time_point now);
    void receive(time_point now);
    void write(time_point now);
    void write_rest(time_point now);
    void drain(time_point now);
    void lose(std::error_code why, time_point now);
    void judge(time_point now) const;

    // client_events.cpp: the events of the connection
    void judge_event(const proto::any_event& event);
    void on_event(const proto::any_event& event, time_point now);
    void ask(asked request);
    void open_channel(purpose kind, std::uint64_t subject, time_point now);
    void on_answer(proto::request_id request, proto::channel_id channel,
                   const taskwire::failure& fault, std::string_view arguments, time_point now);
    void on_worker_answer(const asked& request, proto::channel_id channel,
                          const taskwire::failure& fault, std::string_view arguments,
                          time_point now);
    void on_step_answer(const asked& request, proto::channel_id channel,
                        const taskwire::failure& fault, std::string_view arguments, time_point now);
    void on_channel_closed(const proto::event::channel_closed& closed, time_point now);
    void on_closed(const proto::close_reason& reason, time_point now);
    worker* find_worker(member_id id);

    // client_actions.cpp: the actions of the restoration
    void execute_actions(time_point now);
    void execute(const restoring::connect& action, time_point now);
    void execute(const restoring::disconnect& action, time_point now);
    void execute(const restoring::close_channel& action, time_point now);
    void execute(const restoring::open_step_channel& action, time_point now);
    void execute(const restoring::send_step& action, time_point now);
    void execute(const restoring::open_probe& action, time_point now);
    void execute(const restoring::open_publisher& action, time_point now);
    void execute(const restoring::start_publisher& action, time_point now);
    void execute(const restoring::open_consumer& action, time_point now);
    void execute(const restoring::start_consumer& action, time_point now);
    void execute(const restoring::confirm_consumer& action, time_point now);
    void execute(const restoring::refuse_consumer& action, time_point now);
    void execute(const restoring::end_member& action, time_point now);
    void execute(const restoring::report& action, time_point now);
    void execute(const restoring::ready& action, time_point now);
    static void execute(const restoring::give_up& action, time_point now);
    static void execute(const restoring::rename_queue& action, time_point now);
    static void execute(const restoring::renew_queue& action, time_point now);
    static void execute(const restoring::warn_of_unguarded& action, time_point now);
    static void execute(const restoring::warn_of_interruptions& /*action*/, time_point /*now*/) {}
    static void execute(const restoring::warn_of_outage& /*action*/, time_point /*now*/) {}
    void judge_patience(time_point now);

    // client_setup.cpp: what the application declares
    bool wants_setup() const;
    void continue_setup(proto::channel_id channel, time_point now);
    void on_setup_answer(proto::channel_id channel, const taskwire::failure& fault,
                         std::string_view arguments, time_point now);
    std::size_t next_setup() const;
    bool is_wanted(std::size_t setup) const;
    std::optional<proto::encoded_method> setup_step() const;
    std::string own_queue() const { return restoration_.topology().present_name(own_queue_); }

    network& net_;
    const scenario& options_;
    dice& roll_;
    transcript& log_;
    std::string name_;
    std::string exclusive_name_; ///< of a queue

    detail::restoration restoration_;
    recovery_judge referee_;
    std::optional<proto::connection> machine_;
    link* link_ = nullptr;
    std::uint64_t epoch_next_ = 1;
    network::attempt attempt_;
    time_point failing_since_;
    std::size_t writing_ = 0; ///< bytes with the socket
    time_point written_at_ = never;

    // what the machine owes
    std::vector<asked> asked_;
    std::vector<proto::channel_id> channels_; ///< opened and not reported closed
    std::set<std::uint64_t> paused_epochs_;   ///< of channels that channel.flow has stopped
    bool opened_ = false;
    bool closed_ = false;

    time_point setup_at_ = beginning; ///< `never` while a step of it is under way
    std::size_t setup_done_ = 0;
    bool is_set_up_ = false;          ///< the queues of the workers were declared
    std::string own_queue_;           ///< the first name of the server-named queue
    bool extra_is_refused_ = false;   ///< the broker closed the connection when we asked for it
    bool foreign_is_refused_ = false; ///< when it was bound first
    bool all_restored_ = true;        ///< on this connection, or put off
    bool lost_a_step_ = false;        ///< to a fault that closed its channel, or left it none
    std::vector<std::string> fatal_;  ///< steps for which the broker closed the connection

    std::optional<producer> producer_;
    std::vector<worker> workers_;
};

} // namespace taskwire::simulation
