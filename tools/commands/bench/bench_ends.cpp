#include <commands/bench/bench.hpp>

#include <common/units/number.hpp>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <format>
#include <utility>

/// Signals, the broker's notices, faults; and the end of a run.
namespace taskwire::tools::bench {

namespace {

constexpr std::chrono::seconds progress_interval{1};

} // namespace

void bench::on_lane_ended(const std::exception_ptr& fault) {
    changed_.now();
    if (fault && phase_ != phase::closing && !is_over())
        fail(fault);
}

void bench::fail(const std::exception_ptr& fault) {
    try {
        std::rethrow_exception(fault);
    } catch (const could_not_execute& thrown) {
        if (thrown.is_missing())
            fail({thrown.what(), "check the command after --", exit_code::configuration});
        else
            fail({thrown.what(), "is this machine short of processes, memory or descriptors?",
                  exit_code::temporary});
    } catch (const error& thrown) {
        fail(advise(thrown, context_));
    } catch (const std::exception& thrown) {
        fail({thrown.what(), {}, exit_code::failed_tasks});
    }
}

void bench::on_blocked(bool blocked, std::string_view reason) {
    load_.is_blocked = blocked;
    says_.warning(describe_blocked(blocked, reason));
}

/// After a lost connection every outcome is unknown: the loss is reported, not each outcome.
void bench::complain(const publish_outcome& outcome) {
    if (phase_ == phase::closing)
        return;
    if (outcome.what() == publish_outcome::kind::nacked)
        says_.error("the broker nacked a message");
    else
        says_.detail(std::format("a message was not confirmed: {}", outcome.text()));
}

void bench::fail(const advice& what) {
    fault_ = what.code;
    says_.error(what.problem, what.remedy);
    stop();
}

/// Stops publishing and consuming; running processes and outstanding confirms go on.
void bench::stop() {
    halt_publishing(clock::now());
    load_.wanted = load::goal::nothing;
    changed_.now();
}

void bench::halt_publishing(clock::time_point end) {
    const bool is_first = load_.wanted == load::goal::everything;
    if (is_first)
        load_.wanted = load::goal::consuming;
    for (const auto& each : producers_) {
        if (is_first)
            load_.counts.overdue += each->overdue(end);
        each->wake();
    }
}

void bench::on_signal(int number) {
    if (interrupted_ != interruption::none)
        second_signal_ = number;
    else
        interrupted_ = phase_ == phase::working ? interruption::early : interruption::late;
    if (second_signal_ != 0 || !queue_may_exist_) {
        io_.stop();
        return;
    }
    says_.info("stopping; a second signal exits immediately and leaves the queue behind");
    stop();
}

void bench::show_progress() {
    progress_.start(
        {.is_plain = options_.shared.progress == progress_choice::plain,
         .plain_interval = progress_interval,
         .redraw_interval = progress_interval},
        [this](std::size_t) { return phase_ == phase::closing ? "" : render_progress(); });
}

std::string bench::render_progress() {
    const auto now = clock::now();
    const load_counts& counts = load_.counts;
    rates& since = rates_ ? *rates_ : rates_.emplace(now);
    since.published.add(counts.confirmed - shown_.confirmed, now);
    since.consumed.add(counts.consumed - shown_.consumed, now);
    shown_ = counts;
    return std::format("{}confirmed {} {}  consumed {} {}",
                       load_.is_measuring ? "" : "not measured yet: ", grouped(counts.confirmed),
                       format_rate(since.published.rate_per_s(now)), grouped(counts.consumed),
                       format_rate(since.consumed.rate_per_s(now)));
}

int bench::finish() {
    says_.line().erase();
    if (queue_may_exist_)
        says_.error(std::format("queue '{}' was not deleted", load_.queue),
                    std::format("delete it: rabbitmqctl delete_queue {} {}",
                                vhost_option(context_.vhost), load_.queue));
    const bool is_printed = !after_ || fault_ || print_report(*after_);
    if (incomplete_ && !options_.verify)
        says_.error(std::format("{} of {} messages were not delivered", load_.counts.unconsumed(),
                                load_.counts.confirmed),
                    "use --verify for an exact count");
    const int status = exit_status();
    return is_printed || status != 0 ? status : to_int(exit_code::failed_tasks);
}

bool bench::print_report(const load_counts& after) {
    const bench_report report = make_report(after);
    const std::string text =
        options_.json ? render_json(report, options_) : render(report, options_);
    if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0)
        return true;
    says_.error("cannot write to stdout: " + std::generic_category().message(errno));
    return false;
}

int bench::exit_status() const {
    if (second_signal_ != 0)
        return exit_by_signal(second_signal_);
    if (fault_)
        return to_int(*fault_);
    if (load_.counts.nacked + load_.counts.failed > 0 || incomplete_ || stalled_)
        return to_int(exit_code::failed_tasks);
    if (interrupted_ == interruption::early) // some confirms may be missing
        return to_int(exit_code::temporary);
    const bool is_clean = !load_.check || load_.check->counts().is_clean();
    return to_int(is_clean && load_.counts.unknown == 0 ? exit_code::ok : exit_code::failed_tasks);
}

bench_report bench::make_report(const load_counts& after) const {
    bench_report result{
        .product = product_, .version = version_, .hosts = context_.hosts, .cpu = cpu_};
    if (!options_.fills_first())
        result.published = {after.confirmed - before_.confirmed, load_.last_confirm - began_};
    if (options_.mode != bench_mode::publish)
        result.consumed = {after.consumed - before_.consumed, load_.last_consumed - began_};
    if (options_.mode == bench_mode::exec) {
        result.children_cpu = children_cpu_;
        result.left = after.unconsumed();
    }
    result.overdue = load_.counts.overdue;
    result.confirm = summarize(load_.confirm_ns);
    result.consume = summarize(load_.consume_ns);
    result.process = summarize(load_.process_ns);
    result.nacked = load_.counts.nacked;
    result.unknown = load_.counts.unknown;
    result.failed = load_.counts.failed;
    const bool is_whole = interrupted_ != interruption::early;
    if (load_.check && is_whole)
        result.verified = load_.check->counts();
    result.interrupted = !is_whole;
    return result;
}

} // namespace taskwire::tools::bench
