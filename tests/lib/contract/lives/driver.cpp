#include "driver.hpp"

#include <algorithm>
#include <deque>
#include <thread>

#include <taskwire/detail/broker/broker_version.hpp>

#include "asio_programs.hpp"
#include "blocking_programs.hpp"
#include "ledger.hpp"
#include "loop_program.hpp"
#include "pool_program.hpp"
#include "rules.hpp"
#include "surroundings.hpp"
#include "wiretap.hpp"

namespace taskwire::test::lives {
namespace {

/// How long a program waits for a delivery that need not come. No verdict depends on it.
constexpr std::chrono::milliseconds glance{40};
/// The program's own messages are numbered apart from those of the producer.
constexpr int first_own_message = 1'000'000;

/// Performs the steps of a plan. It keeps the deliveries that the program holds.
template <class Program>
class driver {
  public:
    driver(const plan& life, Program& program, surroundings& others, std::optional<wiretap>& tap,
           journal& log)
        : life_(life), program_(program), others_(others), tap_(tap), log_(log) {}

    void end() {
        if (life_.reads_counters && life_.count({operation::disconnect}) == 0)
            read_counters();
        if (life_.end == ending::crash) {
            tap_->cut_for_good();
            log_.add({event_kind::disconnected});
        }
        log_.add({event_kind::stopping});
        if (life_.end == ending::crash)
            log_.note_crash();
        else
            program_.end();
    }

    void perform(const step& next) {
        switch (next.kind) {
        case operation::take:
            return receive(reaction::hold, next.count);
        case operation::work:
            return receive(reaction::finish, next.count);
        case operation::catch_up:
            return catch_up();
        case operation::fail:
            may_have_resubscribed_ = may_have_resubscribed_ || !manual_.orders_retries();
            return receive(reaction::fail, next.count);
        case operation::give_up:
            return receive(reaction::fail_permanently, next.count);
        case operation::outage:
            return fail_past_timeout();
        case operation::get:
            return get(next.count);
        case operation::ack:
        case operation::nack_requeue:
        case operation::nack_discard:
        case operation::reject_requeue:
        case operation::ack_or_discard:
        case operation::reject_discard:
            return settle_held(next);
        case operation::ack_up_to:
        case operation::ack_up_to_settled:
        case operation::ack_up_to_unknown:
        case operation::nack_up_to_requeue:
        case operation::nack_up_to_discard:
            return settle_up_to(next);
        case operation::publish:
        case operation::commit:
        case operation::rollback:
            return use_channel(next);
        case operation::pause:
        case operation::resume:
        case operation::set_prefetch:
        case operation::cancel:
            return change_subscription(next);
        case operation::disconnect:
            return disconnect();
        case operation::burst:
            return others_.feed(next.count);
        case operation::idle:
            return std::this_thread::sleep_for(std::chrono::milliseconds{next.count});
        }
    }

  private:
    static constexpr bool has_subscription = requires(Program& program) { program.pause(); };
    static constexpr bool can_hold = requires(Program& program) { program.ack(receipt{}); };

    void read_counters() {
        const auto count = static_cast<int>(program_.received_count());
        log_.access([count](history& past) { past.received_count = count; });
    }

    void disconnect() {
        read_counters();
        log_.add({event_kind::disconnected});
        tap_->cut();
        held_.clear();
        may_have_resubscribed_ = true;
    }

    /// The messages before it may leave the queue without the program having seen them.
    int first_certain_message() const {
        const int count = manual_.initial_count(0);
        const bool may_leave =
            life_.queue.is_near_limit() &&
            (manual_.hides(0, count, /*is_from_get=*/true) ||
             (may_have_resubscribed_ &&
              (manual_.delivery_limit() == default_limit || manual_.saves(/*is_from_get=*/true))));
        return may_leave ? life_.queue.first_fresh_message() : 0;
    }
    bool has_unseen_message(int fed_count) {
        const int first = first_certain_message();
        return log_.seen_count(first) < fed_count - first;
    }

    /// True only if the broker must send the program another message.
    bool is_delivery_due() {
        const auto& queue = life_.queue;
        const bool has_competition = queue.second_consumer == rival::busy &&
                                     (!queue.has_single_active_consumer || may_have_resubscribed_);
        const bool may_be_discarded = queue.delivery_limit && may_have_resubscribed_;
        // A stream renews its credit only after several acknowledgements.
        const int room = queue.kind == queue_kind::stream ? 1 : prefetch_;
        return is_subscribed_ && !has_competition && !may_be_discarded &&
               std::ranges::count(held_, false, &receipt::is_from_get) < room &&
               has_unseen_message(others_.fed_count());
    }

    bool receive_one(reaction response) {
        if constexpr (has_subscription) {
            const bool is_due = is_delivery_due();
            const auto arrival = program_.receive(response, is_due ? patience : glance);
            if (!arrival && is_due)
                throw std::runtime_error{"no delivery comes, although messages wait"};
            if (arrival && response == reaction::hold)
                held_.push_back(*arrival);
            return arrival.has_value();
        }
        return false;
    }

    void receive(reaction response, int count) {
        while (count > 0 && receive_one(response))
            --count;
    }

    void catch_up() {
        settle_held({operation::ack, static_cast<int>(held_.size())});
        const int fed_count = others_.fed_count();
        for (bool has_more = true; has_more && has_unseen_message(fed_count);)
            has_more = receive_one(reaction::finish);
    }

    /// Before 4.3, RabbitMQ checks consumer timeouts only once a minute, or not at all.
    void fail_past_timeout() {
        if constexpr (has_subscription) {
            const auto margin = life_.is_run() ? 4s : 1s;
            const auto length =
                version_ < detail::broker_version{4, 3, 0} ? 2s : short_consumer_timeout + margin;
            const auto end = std::chrono::steady_clock::now() + length;
            while (std::chrono::steady_clock::now() < end && !log_.has_errors())
                program_.receive(reaction::fail, glance);
        }
    }

    void get(int count) {
        if constexpr (can_hold) {
            for (; count > 0; --count) {
                const auto reply = program_.get(others_.queue_name());
                if (reply.empty)
                    return;
                held_.push_back(record_arrival(log_, event_kind::delivered, reply.message,
                                               /*is_from_get=*/true));
            }
        }
    }

    void record_settlement(event_kind kind, const receipt& held) {
        if (life_.is_transactional)
            uncommitted_.emplace_back(kind, held);
        else
            log_.add({kind, held.message});
    }

    void settle(operation kind, std::size_t position) {
        if constexpr (can_hold) {
            const auto held = held_[position];
            held_.erase(held_.begin() + static_cast<std::ptrdiff_t>(position));
            const bool requeues =
                kind == operation::nack_requeue || kind == operation::reject_requeue;
            record_settlement(requeues ? event_kind::requeued : event_kind::finished, held);
            if (kind == operation::ack)
                program_.ack(held);
            else if (kind == operation::nack_requeue || kind == operation::nack_discard)
                program_.nack(held, requeues);
            else
                program_.reject(held, requeues);
        }
    }

    void settle_held(const step& next) {
        for (std::size_t done = 0; std::cmp_less(done, next.count) && !held_.empty(); ++done) {
            const auto newest = held_.size() - 1;
            const auto alternate = (done + 1) % held_.size();
            auto kind = next.kind;
            if (kind == operation::ack_or_discard)
                kind = done % 2 == 0 ? operation::ack : operation::reject_discard;
            settle(kind, next.order == sequence::oldest_first   ? 0
                         : next.order == sequence::newest_first ? newest
                                                                : alternate);
        }
    }

    /// A client has no `ack_up_to` for the messages of basic.get.
    void settle_up_to(const step& next) {
        if constexpr (can_hold) {
            std::vector<std::size_t> positions;
            for (std::size_t position = 0; position < held_.size(); ++position)
                if (!has_subscription || !held_[position].is_from_get)
                    positions.push_back(position);
            if (positions.empty())
                return;
            const auto position =
                positions[std::min(static_cast<std::size_t>(next.count), positions.size() - 1)];
            auto last = held_[position].id;
            const bool is_unknown = next.kind == operation::ack_up_to_unknown;
            if (is_unknown)
                last.delivery_tag += 1'000'000;
            if (next.kind == operation::ack_up_to_settled) {
                const bool rejects = life_.queue.kind != queue_kind::stream && next.count % 2 == 0;
                settle(rejects ? operation::reject_discard : operation::ack, position);
            }
            const bool requeues = next.kind == operation::nack_up_to_requeue;
            const bool is_nack = requeues || next.kind == operation::nack_up_to_discard;
            const auto effect = requeues ? event_kind::requeued : event_kind::finished;
            const int unsettled_count = is_unknown ? 0 : record_up_to(last, effect);
            if (const auto result =
                    is_nack ? program_.nack_up_to(last, requeues) : program_.ack_up_to(last))
                log_.access([&](history& past) {
                    past.ack_up_to_calls.push_back({unsettled_count, *result});
                });
        }
    }

    int record_up_to(delivery_id last, event_kind effect) {
        const auto is_covered = [last](const receipt& held) {
            return held.id.channel == last.channel && held.id.delivery_tag <= last.delivery_tag;
        };
        for (const auto& held : held_)
            if (is_covered(held))
                record_settlement(effect, held);
        return static_cast<int>(std::erase_if(held_, is_covered));
    }

    void use_channel(const step& next) {
        if constexpr (!has_subscription) {
            if (next.kind == operation::publish) {
                for (int count = 0; count < next.count; ++count) {
                    published_.push_back(next_own_message_++);
                    program_.publish(others_.queue_name(), published_.back());
                }
                return;
            }
            if (next.kind == operation::commit) {
                for (const auto& [kind, held] : uncommitted_)
                    log_.add({kind, held.message});
                program_.commit();
                log_.access([this](history& past) {
                    past.confirmed.insert(published_.begin(), published_.end());
                });
            } else {
                program_.rollback();
                for (const auto& [kind, held] : uncommitted_)
                    held_.push_back(held);
            }
            uncommitted_.clear();
            published_.clear();
        }
    }

    void change_subscription(const step& next) {
        if constexpr (has_subscription) {
            may_have_resubscribed_ = true;
            if (next.kind == operation::cancel) {
                is_subscribed_ = false;
                log_.add({event_kind::stopping});
                return program_.cancel();
            }
            log_.add({event_kind::resubscribing});
            if (next.kind == operation::set_prefetch) {
                prefetch_ = next.count;
                program_.set_prefetch(static_cast<std::uint16_t>(next.count));
            } else {
                is_subscribed_ = next.kind == operation::resume;
                is_subscribed_ ? program_.resume() : program_.pause();
            }
            log_.add({event_kind::resubscribing});
        }
    }

    const plan& life_;
    Program& program_;
    surroundings& others_;
    std::optional<wiretap>& tap_;
    journal& log_;
    detail::broker_version version_ =
        log_.access([](const history& past) { return past.broker_version; });
    rules manual_{life_, version_};

    std::deque<receipt> held_;
    int prefetch_ = life_.consumer.prefetch_count;
    bool is_subscribed_ = true;
    bool may_have_resubscribed_ = false;

    std::vector<std::pair<event_kind, receipt>> uncommitted_;
    std::vector<int> published_; ///< since the last commit or rollback
    int next_own_message_ = first_own_message;
};

client_options program_options(const plan& life, client_options options, journal& log) {
    options.connect.merge_acks = life.merges_acks;
    options.connect.save_at_delivery_limit = life.saving != opt_out::connection;
    options.recovery.pause_first = 20ms;
    if (life.end == ending::crash) // its destructors have no connection to wait for
        options.connect.flush_timeout = 0ms;
    options.connect.on_log = [&log](log_level level, std::string_view text, std::string_view) {
        if (level >= log_level::warning)
            log.access([text](history& past) { past.warnings.emplace_back(text); });
    };
    return options;
}

table consumer_arguments(const queue_plan& queue) {
    if (queue.kind == queue_kind::stream)
        return {{"x-stream-offset", "first"}};
    if (queue.timeout == timeout_source::consumer_argument)
        return {{"x-consumer-timeout", std::chrono::milliseconds{short_consumer_timeout}.count()}};
    return {};
}

template <class Program>
void run_as(const plan& life, client_options options, surroundings& others, journal& log) {
    std::optional<wiretap> tap;
    if (life.has_wiretap())
        options.connect.endpoints = {
            tap.emplace(options.connect.endpoints.front(), log).entrance()};
    Program program{life, program_options(life, options, log), log};
    if (life.queue.is_declared)
        program.declare(others.declaration());
    const auto arguments = consumer_arguments(life.queue);
    auto consuming = life.consumer;
    consuming.arguments = arguments;
    program.start(others.queue_name(), consuming);
    others.start_others();

    driver<Program> steps{life, program, others, tap, log};
    for (const auto& next : life.steps)
        steps.perform(next);
    steps.end();
}

void run_in_api(const plan& life, const client_options& options, surroundings& others,
                journal& log) {
    switch (life.interface) {
    case api::asio:
        return run_as<asio_program>(life, options, others, log);
    case api::run:
        return run_as<run_program>(life, options, others, log);
    case api::blocking:
        return run_as<blocking_program>(life, options, others, log);
    case api::loop:
        return run_as<loop_program>(life, options, others, log);
    case api::channel:
        return run_as<channel_program>(life, options, others, log);
    case api::blocking_run:
        return run_as<blocking_run_program>(life, options, others, log);
    case api::pool:
        return run_as<pool_program>(life, options, others, log);
    }
}

} // namespace

broker_under_test find_broker(std::string_view url) {
    const auto options = client_options::from_uri(url);
    client_thread thread;
    const auto link = take(connection::connect(thread.executor(), options.connect, use_future));
    return {options, detail::version_of(link.server_properties())};
}

history run_life(const plan& life, const broker_under_test& broker) {
    journal log;
    log.access([&](history& past) { past.broker_version = broker.version; });
    try {
        surroundings others{life.queue, broker.options, log};
        run_in_api(life, broker.options, others, log);
        log.add({event_kind::ended});
        others.read_rest([&] {
            return log.access([&](const history& past) { return misses_messages(life, past); });
        });
    } catch (const std::exception& fault) {
        log.add_error(fault.what());
    }
    return log.access([](history& past) { return std::move(past); });
}

} // namespace taskwire::test::lives
