// Handler threads around a real `handler_machine`. A seed decides which thread takes the next step.
#include <algorithm>
#include <deque>
#include <map>
#include <utility>
#include <variant>

#include <taskwire/detail/handlers/handler_machine.hpp>
#include <taskwire/detail/saving/limit_watch.hpp>

#include <simulation/world.hpp>

#include "consumer.hpp"

namespace taskwire::simulation {
namespace handlers {
namespace {

using namespace std::chrono_literals;
using detail::handler_call;

struct plan {
    explicit plan(dice& random)
        : options{.concurrency = static_cast<std::uint16_t>(random.between(1, 4)),
                  .deferred_count_max = random.chance(40) ? 0 : random.between(1, 5),
                  .attempts_max = random.chance(30) ? 3U : 0U},
          prefetch(static_cast<std::uint16_t>(random.chance(50) ? 1 : random.between(2, 30))),
          loss_count(random.chance(30) ? random.between(1, 4) : 0),
          end_step(random.chance(30) ? random.between(1, 300) : 0),
          backlog(random.between(1, 40)) {
        if (random.chance(60))
            batching = {.size_max = static_cast<std::uint16_t>(random.between(1, 12)),
                        .bytes_max = random.chance(30) ? 200U : 10'000U};
        const bool has_own_requeues = random.chance(30);
        for (auto& message : backlog)
            message = {.size = random.chance(10) ? 250 : random.between(1, 30),
                       .failures_left = random.chance(10) ? static_cast<int>(random.below(8)) : 0,
                       .is_bad = random.chance(4),
                       .is_requeued_by_handler = has_own_requeues && random.chance(20)};
        has_outage = options.attempts_max == 0 && loss_count == 0 && end_step == 0 &&
                     !has_own_requeues && random.chance(50);
        if (has_outage)
            for (auto& message : backlog)
                message = {.size = message.size};
        keeps_order =
            options.concurrency == 1 && options.deferred_count_max == 0 && !has_own_requeues;
    }

    run_options options;
    std::optional<batch_options> batching;
    std::uint16_t prefetch;
    std::uint64_t loss_count;
    std::uint64_t end_step; ///< 0: the program works until the queue is empty
    std::vector<message_record> backlog;
    bool keeps_order = false;
    bool has_outage = false; ///< all calls of the first seven minutes fail, and no others
};

class program {
  public:
    program(std::uint64_t seed, bool tracing) : random_(seed), transcript_(tracing) {
        machine_.set_handlers({plan_.options.concurrency, plan_.batching, 1});
    }

    outcome run() {
        const auto start = consumer_.now;
        std::uint32_t step = 0;
        while (!is_finished()) {
            check(++step < 200'000, "the handlers make progress");
            if (step == plan_.end_step)
                end();
            if (random_.chance(3))
                disturb();
            if (!take_any_step())
                await_timer();
            consumer_.now += 1ms;
        }
        check(is_ending_ || std::ranges::all_of(consumer_.messages, &message_record::is_gone),
              "every message is acknowledged or given up");
        return {transcript_.hash(), step, consumer_.now - start};
    }

  private:
    struct result {
        handler_call call;
        std::optional<detail::handler_failure> thrown{};
        bool has_gone_on = false;
    };

    bool is_finished() const {
        return queued_.empty() && running_.empty() && mailbox_.empty() &&
               (is_ending_ ? machine_.is_exhausted() : consumer_.is_drained());
    }

    /// False if no thread can do anything. Even a `dispatch` without a call can enable a step.
    bool take_any_step() {
        constexpr std::array steps{
            &program::deliver,      &program::dispatch, &program::start_call, &program::end_call,
            &program::read_mailbox, &program::answer,   &program::fire_timer};
        const auto first = random_.below(steps.size());
        for (std::size_t index = 0; index < 2 * steps.size(); ++index)
            if ((this->*steps[(first + index) % steps.size()])())
                return true;
        return false;
    }

    void await_timer() {
        check(is_finished() || machine_.deadline() != never, "no handler waits for ever");
        if (!is_finished())
            consumer_.now = machine_.deadline();
    }

    void note(std::string_view event, detail::delivery_span batch = {}) {
        std::string text{event};
        for (const auto& message : batch)
            text.append(" ").append(message.routing_key());
        transcript_.add(text);
        if (transcript_.printing())
            transcript_.print(consumer_.now, "program", text);
    }

    // --- the strand

    bool deliver() { return consumer_.deliver(); }

    bool dispatch() {
        handler_call call;
        if (!machine_.take_call(call))
            return false;
        check(!consumer_.is_on_hold, "no call starts during a hold");
        check(!returns_unstarted_, "no call starts in a drain that returns unstarted deliveries");
        check_batch(call.batch);
        queued_.push_back(std::move(call));
        check(queued_.size() + running_.size() <= plan_.options.concurrency,
              "no more calls run than there are handlers");
        while (!plan_.batching && !is_ending_ && random_.chance(70))
            if (auto message = machine_.take_ahead())
                lookahead_.push_back(std::move(*message));
        return true;
    }

    void check_batch(detail::delivery_span batch) {
        std::size_t bytes = 0;
        for (const auto& message : batch) {
            bytes += message.size();
            check(!consumer_.is_stale(message), "no handler gets a settled delivery");
            const auto last_size = failed_sizes_[message.delivery_tag()];
            check(last_size == 0 || batch.size() <= last_size, "no failed batch grows");
            check(!machine_.withholds(message), "a delivery in a call waits for no retry");
            check(batch.size() == 1 || consumer_.record_of(message).return_count < 2,
                  "a message that was redelivered twice runs alone");
        }
        check(batch.size() == 1 || (plan_.batching && batch.size() <= plan_.batching->size_max &&
                                    bytes <= plan_.batching->bytes_max),
              "a batch keeps its limits");
    }

    bool read_mailbox() {
        if (mailbox_.empty())
            return false;
        auto letter = std::move(mailbox_.front());
        mailbox_.pop_front();
        if (const auto* requeued = std::get_if<delivery_id>(&letter)) {
            consumer_.requeue(*requeued);
            return true;
        }
        auto& [call, thrown, has_gone_on] = std::get<result>(letter);
        if (!has_gone_on)
            machine_.on_unstarted({std::exchange(lookahead_, {})});
        for (const auto& message : call.batch)
            failed_sizes_[message.delivery_tag()] = thrown ? call.batch.size() : 0;
        if (thrown)
            machine_.on_threw(std::move(call), *thrown);
        else
            machine_.on_returned(call.batch);
        if (!has_gone_on)
            machine_.release();
        return true;
    }

    /// The broker answers what the consumer has asked, and a hold ends.
    bool answer() {
        if (!std::exchange(consumer_.is_probing, false))
            return std::exchange(consumer_.is_raising_prefetch, false) ||
                   std::exchange(consumer_.is_on_hold, false);
        consumer_.may_be_stream = false;
        machine_.on_probed();
        return true;
    }

    bool fire_timer() {
        machine_.advance();
        if (machine_.deadline() > consumer_.now)
            return false;
        machine_.on_timer();
        return true;
    }

    void recall() {
        machine_.on_unstarted({std::exchange(lookahead_, {})});
        for (; !queued_.empty(); queued_.pop_back()) {
            machine_.on_unstarted(std::move(queued_.back()));
            machine_.release();
        }
    }

    void disturb() {
        recall();
        consumer_.is_on_hold = random_.chance(50);
        if (plan_.loss_count == 0 || random_.chance(70))
            return;
        --plan_.loss_count;
        note("lost");
        consumer_.lose_connection();
        machine_.on_interrupted();
        is_interrupted_ = true;
    }

    void end() {
        note("end");
        is_ending_ = is_interrupted_ = true;
        recall();
        if (random_.chance(40))
            return machine_.stop();
        consumer_.has_ended = true;
        returns_unstarted_ = random_.chance(50);
        if (returns_unstarted_)
            machine_.return_unstarted();
        machine_.on_interrupted();
    }

    // --- the handlers' threads

    bool start_call() {
        if (queued_.empty())
            return false;
        running_.push_back(std::move(queued_.front()));
        queued_.pop_front();
        note("call", running_.back().batch);
        for (const auto& message : running_.back().batch)
            check(is_interrupted_ || consumer_.now >= consumer_.record_of(message).retry_at,
                  "a message that has failed alone waits for requeue_pause");
        return true;
    }

    bool end_call() {
        if (running_.empty())
            return false;
        std::swap(running_[random_.below(running_.size())], running_.back());
        result ended{std::move(running_.back())};
        running_.pop_back();
        ended.thrown = handle(ended.call.batch);
        note(ended.thrown ? "threw" : "returned", ended.call.batch);
        ended.has_gone_on = !ended.thrown && !lookahead_.empty();
        if (ended.has_gone_on) {
            queued_.emplace_back().batch.push_back(std::move(lookahead_.front()));
            lookahead_.erase(lookahead_.begin());
        }
        mailbox_.emplace_back(std::move(ended));
        return true;
    }

    std::optional<detail::handler_failure> handle(detail::delivery_span batch) {
        std::optional<detail::handler_failure> thrown;
        std::vector<const delivery*> unsettled;
        for (const auto& message : batch) {
            auto& record = consumer_.record_of(message);
            if (std::exchange(record.is_requeued_by_handler, false)) {
                mailbox_.emplace_back(message.id());
                continue;
            }
            unsettled.push_back(&message);
            check(!plan_.has_outage || std::cmp_less(record.return_count, detail::saving_count),
                  "an outage of seven minutes moves no message to the failed queue");
            if (record.is_bad || record.failures_left-- > 0 ||
                (plan_.has_outage && consumer_.now < outage_end_))
                thrown = {"", record.is_bad || (thrown && thrown->is_permanent)};
        }
        for (const auto* message : unsettled)
            if (!consumer_.is_stale(*message))
                record_call(*message, thrown.has_value(), batch.size() == 1);
        return thrown;
    }

    void record_call(const delivery& message, bool has_thrown, bool is_alone) {
        auto& record = consumer_.record_of(message);
        record.has_succeeded = !has_thrown;
        if (has_thrown && is_alone) {
            ++record.solo_failure_count;
            record.retry_at = consumer_.now + plan_.options.requeue_pause;
        }
        if (has_thrown || !plan_.keeps_order)
            return;
        const auto earlier =
            std::span{consumer_.messages}.first(model_consumer::number_of(message));
        check(std::ranges::all_of(
                  earlier, [](const auto& each) { return each.is_gone || each.has_succeeded; }),
              "where the order matters, no message overtakes another");
    }

    dice random_;
    transcript transcript_;
    plan plan_{random_};
    model_consumer consumer_{plan_.backlog, plan_.prefetch, plan_.options, plan_.batching};
    detail::handler_machine machine_{consumer_.port(), plan_.options};
    time_point outage_end_ = consumer_.now + 7min;
    std::deque<handler_call> queued_;
    std::vector<delivery> lookahead_;
    std::vector<handler_call> running_;
    std::deque<std::variant<delivery_id, result>> mailbox_; ///< a handler's requeue, or its result
    std::map<std::uint64_t, std::size_t> failed_sizes_; ///< of each tag's last batch, if that threw
    bool is_ending_ = false;
    bool is_interrupted_ = false;
    bool returns_unstarted_ = false;
};

} // namespace
} // namespace handlers

outcome run(std::uint64_t seed, bool tracing) {
    return handlers::program{seed, tracing}.run();
}

std::span<const regression> regressions() {
    return {};
}

} // namespace taskwire::simulation
