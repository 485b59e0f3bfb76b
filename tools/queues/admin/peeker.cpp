#include <queues/admin/peeker.hpp>

#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <common/units/size.hpp>
#include <queues/admin/idle_check.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::admin {

namespace {

/// The longest queue that is copied whole to keep its order. Copying more would take too long.
constexpr std::uint64_t ordered_count_max = 10'000;
constexpr std::uint64_t ordered_bytes_max = std::uint64_t{64} << 20U;

/// True if workers would count a requeue of this task as a crash. On a quorum queue, they count
/// every requeue of a task except the first.
bool would_gain_crashes(const delivery& task) {
    const crash_marks marks = crash_marks_of(task);
    return marks.noted > 0 || (task.redelivered() && marks.counted);
}

void choose_return_mode(reporter& log, bool copies, const source_queue& source,
                        browse::pass_plan& plan) {
    // taskwire's own failed queue keeps getting copies: under a policy with delayed retries, a
    // requeue would hide the failed tasks from `failed retry`.
    if (source.is_ours && source.requeues.is_like_ours() &&
        plan.keeping.copy == browse::copy_to_keep) {
        if (!source.requeues.is_counted())
            plan.on_alarm = browse::alarm_rule::requeue;
        return;
    }
    if (!source.requeues.is_counted() && !copies) {
        // On a classic queue, even one requeue looks like a crash.
        if (!source.requeues.is_classic())
            plan.keeping.needs_copy = would_gain_crashes;
        else if (!source.is_ours)
            log.info(std::format(
                "'{}' may belong to another application, so its messages are requeued; "
                "a taskwire worker would count that as one crash, which peek --copy avoids",
                source.name));
        // No worker reads a failed queue or another application's queue, so a requeue is harmless.
        if (!source.is_ours || plan.keeping.copy == browse::copy_to_keep) {
            plan.keeping.prefers_copies = false;
            plan.on_alarm = source.requeues.is_classic() ? browse::alarm_rule::ignore
                                                         : browse::alarm_rule::requeue;
        }
        return;
    }
    if (is_timer_queue(source.name))
        throw advice_error(
            {std::format(
                 "'{}' was not read, because copies of its tasks would start their wait again",
                 source.name),
             "taskwire status counts these tasks, and peek --retries QUEUE lists the retries",
             exit_code::configuration});
    if (!source.is_ours && !copies)
        throw advice_error(
            {std::format("'{}' was not read: it may belong to another application, and on "
                         "this broker a requeue counts towards its delivery limit",
                         source.name),
             "peek --copy replaces the messages read with copies at the end of the queue, which "
             "lose their exchange, routing key and user_id, and on RabbitMQ 3 their x-death",
             exit_code::configuration});
}

} // namespace

asio::awaitable<int> peeker::read(client main_client) {
    browse::pass_plan plan;
    plan.queue = queue_;
    plan.on_alarm = browse::alarm_rule::requeue_if_unchecked;
    plan.is_unchecked = options_.is_unchecked;
    plan.limit = options_.count;
    plan.visit = std::bind_front(&peeker::visit, this);
    plan.make_room = plan.conclude = [this] { return release_held(); };
    return pass_over(session_, std::move(main_client), pass_, std::move(plan),
                     std::bind_front(&peeker::adapt, this));
}

std::string peeker::describe_changes() {
    const std::uint64_t copied = pass_.replaced_count();
    if (copied == 0)
        return pass_.may_have_reordered() ? "; the order may have changed" : "";
    if (const auto count = pass_.reader().count();
        count && copied >= *count && pass_.reader().read() > *count)
        return "; all were copied; new tasks may have changed the order";
    if (copied >= ready_count())
        return "; all were copied in order, which restarts a TTL from a policy (see peek --quick)";
    return std::format("; {} moved to the end of the queue{}", grouped(copied), reorder_reason_);
}

exit_code peeker::summarize() {
    reporter& log = session_.log();
    const bool is_complete =
        !is_search_ || (check_search_is_complete(log, pass_, queue_) &&
                        (!pass_.has_overlapped() || check_overlap(log, queue_, search_)) &&
                        (!pass_.was_overtaken() || check_overtaking(log, queue_, search_)));
    const bool has_all_ids =
        is_complete && search_.report(log, std::format("ready task in '{}'", queue_));
    if (search_.found_count() == 0)
        warn_of_low_priorities(log, pass_, queue_);
    const std::string matches =
        is_search_ ? std::format("{} selected among ", grouped(search_.found_count())) : "";
    log.plain(std::format("{} of {}{} ready tasks in {}{}", grouped(shown_count_), matches,
                          grouped(ready_count()), queue_, describe_changes()));
    if (!is_complete)
        return exit_code::temporary;
    return has_all_ids ? exit_code::ok : exit_code::failed_tasks;
}

std::uint64_t peeker::ready_count() {
    return std::max<std::uint64_t>(pass_.reader().count().value_or(0), shown_count_);
}

void peeker::adapt(const source_queue& source, browse::pass_plan& plan) {
    choose_return_mode(session_.log(), options_.copies, source, plan);
    if (is_search_) {
        plan_search(pass_, plan);
    } else if (!plan.keeping.prefers_copies && !options_.is_quick) {
        plan.head_size = options_.count;
    } else if (source.is_ours && !options_.is_quick) {
        has_queue_ttl_ = source.arguments.find("x-message-ttl").has_value();
        needs_copy_ = std::exchange(plan.keeping.needs_copy, nullptr);
        plan.approve = std::bind_front(&peeker::check_order, this, plan.approve);
    }
}

asio::awaitable<bool> peeker::check_order(std::function<asio::awaitable<bool>()> approve) {
    bool can_keep_order = ready_count() <= ordered_count_max;
    if (can_keep_order && ready_count() > options_.count)
        can_keep_order = co_await is_queue_idle(pass_.copies(), queue_);
    if (can_keep_order)
        return_mode_ = return_mode::undecided;
    else if (ready_count() > ordered_count_max)
        reorder_reason_ = std::format(", because it has more than {}", grouped(ordered_count_max));
    else
        reorder_reason_ = ", because it is not idle";
    co_return co_await approve();
}

bool peeker::needs_copy(const delivery& task) const {
    return return_mode_ == return_mode::copy_all || needs_copy_ == nullptr || needs_copy_(task);
}

asio::awaitable<void> peeker::visit(browse::read_task task) {
    if (search_.check(task.message) && shown_count_ < options_.count) {
        ++shown_count_;
        show_(task.message);
    }
    held_.push_back(std::move(task));
    if (return_mode_ != return_mode::undecided || held_.size() == options_.count)
        co_await release_held();
}

/// Decides whether to copy the whole queue to keep its order. The tasks in held_ serve as a sample,
/// to estimate the queue's size and whether copies would restart a TTL.
void peeker::decide_return_mode() {
    bool is_copy_needed = false;
    bool has_ttl = has_queue_ttl_;
    std::uint64_t bytes = 0;
    for (const browse::read_task& each : held_) {
        is_copy_needed |= needs_copy(each.message);
        has_ttl |= each.message.properties().expiration && !browse::expiry_of(each.message);
        bytes += each.message.size();
    }
    return_mode_ = return_mode::each_alone;
    if (!is_copy_needed)
        return;
    if (has_ttl) {
        reorder_reason_ =
            " as with peek --quick, because copying the others would restart their TTL";
    } else if (bytes / held_.size() * ready_count() > ordered_bytes_max) {
        reorder_reason_ =
            std::format(" as with peek --quick, because it seems to hold more than {}",
                        format_size(ordered_bytes_max));
    } else {
        return_mode_ = return_mode::copy_all;
        pass_.reader().read_all_in_parts();
    }
}

asio::awaitable<void> peeker::release_held() {
    if (return_mode_ == return_mode::undecided)
        decide_return_mode();
    for (browse::read_task& each : std::exchange(held_, {}))
        if (needs_copy(each.message))
            pass_.keep(std::move(each));
        else
            pass_.requeue(std::move(each));
    co_return;
}

} // namespace taskwire::tools::admin
