#include <queues/browse/returner.hpp>

#include <queues/broker/broker_facts.hpp>
#include <queues/browse/dead_letters.hpp>

#include <asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <format>
#include <iterator>
#include <utility>

namespace taskwire::tools::browse {

namespace {

/// While the queue has unread tasks, a copy that exceeds a length limit may make it drop one of
/// them. So a group starts with a single copy, and never has more than this many.
constexpr std::size_t group_size = 20;
constexpr std::chrono::milliseconds count_pause{25};
constexpr int count_pause_count_max = 20;

/// Returns -1 for a task without a priority, which a quorum queue does not treat as priority 0.
int priority_of(const delivery& task) {
    const auto priority = task.properties().priority;
    return priority ? int{*priority} : -1;
}

std::pair<std::size_t, std::uint64_t> position_of(const read_task& task) {
    return {task.where.page, task.where.id.delivery_tag};
}

} // namespace

returner::returner(client on, queue_reader& from, control_channel& copies, const run_marks& marks,
                   reporter& say, std::string queue, keeping_rules rules, requeue_rule requeues)
    : client_(std::move(on)),
      reader_(from),
      copies_(copies),
      marks_(marks),
      say_(say),
      queue_(std::move(queue)),
      rules_(std::move(rules)),
      requeues_(requeues) {}

asio::awaitable<void> returner::prepare() {
    facts_ = co_await broker_facts_of(client_);
    is_long_ = reader_.count().value_or(0) > queue_reader::held_count_max;
    if (reader_.has_company()) // another consumer would take the task of a trial
        requeues_.on_trial(false);
}

void returner::prefer_requeues() {
    rules_.prefers_copies = false;
    for (read_task& each : std::exchange(tasks_, {}))
        requeue(std::move(each));
}

void returner::add(read_task task) {
    if (can_replace_ && rules_.prefers_copies &&
        (rules_.needs_copy == nullptr || rules_.needs_copy(task.message)))
        tasks_.push_back(std::move(task));
    else
        requeue(std::move(task));
}

void returner::requeue(read_task task) {
    const requeue_risk risk = requeues_.risk_of(task.message);
    if (!can_replace_ || (risk == requeue_risk::none && undecided_.empty()))
        keep(task);
    else
        (risk == requeue_risk::high ? tasks_ : undecided_).push_back(std::move(task));
}

/// Requeues the first ordinary dead letter. If it does not return, it is published again from
/// memory, and the others are copied.
asio::awaitable<void> returner::run_trial() {
    const bool has_returned = co_await reader_.try_requeue(undecided_.front());
    requeues_.on_trial(has_returned);
    if (has_returned) {
        undecided_.erase(undecided_.begin());
        co_return keep(undecided_);
    }
    say_.warning(std::format("'{}' did not return a requeued dead letter, so it is published "
                             "again, and the others are copied; if the cause is no delivery-limit "
                             "of 0 but a delayed-retry-type, that one will be there twice",
                             queue_));
    for (read_task& each : std::exchange(undecided_, {}))
        requeue(std::move(each));
}

/// Estimates how many more repeats precede the next unread task. If one copy has overtaken the
/// unread tasks, all copies of its priority will. For retried tasks that have failed again, the
/// number is unknown, so the estimate is the number of repeats so far.
void returner::add_repeat(read_task task) {
    std::uint64_t ahead = repeats_.size();
    if (marks_.origin_of(task.message.headers()) == run_marks::origin::kept) {
        std::uint64_t& queued = queued_copies_[priority_of(task.message)];
        queued -= std::min<std::uint64_t>(queued, 1);
        ahead = queued;
    }
    std::uint64_t total = 0;
    for (const auto& [priority, count] : queued_copies_)
        total += count;
    reader_.note_repeat(ahead, total);
    reader_.pin(task.where);
    repeats_.push_back(std::move(task));
}

asio::awaitable<void> returner::make_room() {
    co_await copies_.drain(); // the outcomes settle the originals
    if (!reader_.is_full())
        co_return;
    co_await replace_all();
    if (reader_.is_full())
        reader_.hold_all();
}

/// Restores the order in which the tasks were first read. The repeats were read before all tasks
/// that have no copy yet, so they go first. The others are sorted, because some were added late.
asio::awaitable<void> returner::finish() {
    co_await copies_.drain();
    std::ranges::sort(tasks_, {}, position_of);
    if (!rules_.prefers_copies)
        for (read_task& each : std::exchange(repeats_, {}))
            requeue(std::move(each));
    tasks_.insert(tasks_.begin(), std::make_move_iterator(repeats_.begin()),
                  std::make_move_iterator(repeats_.end()));
    repeats_.clear();
    co_await replace_all();
    std::optional<read_task> unread = co_await reader_.surplus(); // a trial may have taken one
    if (unread) {
        requeue(std::move(*unread));
        co_await replace_all();
    }
}

void returner::keep_all() {
    keep(repeats_);
    keep(undecided_);
    keep(tasks_);
}

void returner::keep(const read_task& task) {
    takes_risk_ |= requeues_.risk_of(task.message) != requeue_risk::none;
    may_have_lost_ |= task.where.is_gone;
    reader_.keep(task.where);
}

void returner::keep(std::vector<read_task>& tasks) {
    for (const read_task& each : std::exchange(tasks, {}))
        keep(each);
}

void returner::on_missing_tasks() {
    if (reader_.has_company())
        return;
    may_have_lost_ |= takes_risk_;
    if (!takes_risk_ && !requeues_.is_counted() && !rules_.may_have_workers) {
        say_.warning(
            std::format("the tasks that were requeued in '{}' are not visible yet; a policy "
                        "with delayed-retry-type hides them until its delay has passed",
                        queue_));
    }
}

std::optional<advice> returner::harm() const {
    if (may_have_lost_)
        return advice{std::format("tasks in '{}' were requeued instead of copied, and have not "
                                  "returned; its delivery limit may have dropped them",
                                  queue_),
                      "look for them behind its dead-letter exchange, and raise its "
                      "delivery-limit before you read it again",
                      exit_code::temporary};
    if (may_have_duplicated_)
        return advice{std::format("copying the tasks in '{}' was interrupted", queue_),
                      "no task is lost, but some may be there twice, or in another order",
                      exit_code::temporary};
    return std::nullopt;
}

/// True if a copy would alter some task, and all tasks can safely be requeued. Either all tasks are
/// requeued or none, because a mix would change their order.
bool returner::is_requeueing_better() const {
    const auto is_altered = [this](const read_task& each) {
        return rules_.prefers_requeue != nullptr &&
               rules_.prefers_requeue(each.message, copies_.login());
    };
    const auto needs_copy = [this](const read_task& each) {
        return requeues_.risk_of(each.message) == requeue_risk::high;
    };
    return !requeues_.is_counted() && !is_long_ && !has_replaced_ &&
           std::ranges::any_of(tasks_, is_altered) && std::ranges::none_of(tasks_, needs_copy);
}

asio::awaitable<void> returner::replace_all() {
    if (is_requeueing_better())
        prefer_requeues();
    if (!undecided_.empty()) {
        co_await run_trial();
        std::ranges::sort(tasks_, {}, position_of);
    }
    while (can_replace_ && !tasks_.empty()) {
        const std::size_t size =
            needs_small_groups() ? std::min(group_size, tasks_.size()) : tasks_.size();
        const auto end = tasks_.begin() + static_cast<std::ptrdiff_t>(size);
        std::vector<read_task> group(std::make_move_iterator(tasks_.begin()),
                                     std::make_move_iterator(end));
        tasks_.erase(tasks_.begin(), end);
        can_replace_ = co_await replace(std::move(group));
    }
    keep(tasks_);
}

/// Replaces the tasks with copies, and returns false if the queue does not accept them all. A full
/// queue can confirm a copy and drop it at once, or drop another task instead, so only the queue's
/// length reveals a loss. The length is reliable as long as nothing has been acknowledged, or once
/// the reader has stopped consuming.
asio::awaitable<bool> returner::replace(std::vector<read_task> group) {
    const bool is_rest = reader_.has_read_all();
    std::optional<std::uint32_t> before;
    if (!rules_.may_have_workers && (is_rest || !has_replaced_))
        before = co_await reader_.count_now();
    is_copied_.assign(group.size(), false);
    bool is_taken = co_await copy(group, needs_small_groups() ? 1 : group.size());
    std::uint32_t dropped = co_await count_dropped(before);
    if (is_taken && dropped == 0 && needs_small_groups()) {
        is_taken = co_await copy(group, group.size());
        dropped = co_await count_dropped(before);
    }
    if (dropped > 0) {
        // Nothing is lost only if the reader holds every original. Otherwise the queue may have
        // dropped unread tasks, or copies whose originals are already acknowledged.
        const bool holds_all = is_rest && !has_replaced_;
        const std::string lost = holds_all ? "" : std::format("; {} are lost", dropped);
        say_.warning_once(std::format("'{}' has a length limit and drops tasks{}; this policy "
                                      "keeps them: {}",
                                      queue_, lost, rules_.safe_policy));
        if (holds_all)
            co_await remove_copies();
        if (holds_all || dropped >= before) // some or all of the copies are gone
            is_copied_.assign(group.size(), false);
    }
    settle(group);
    has_replaced_ = true;
    const bool is_done = is_taken && dropped == 0;
    co_return is_done;
}

/// Copies the tasks before index `end` that have no copy yet. Returns false unless the broker
/// confirms all copies.
asio::awaitable<bool> returner::copy(const std::vector<read_task>& group, std::size_t end) {
    std::string problem;
    const auto first = std::ranges::find(is_copied_, false) - is_copied_.begin();
    for (auto i = static_cast<std::size_t>(first); i < end && problem.empty(); ++i) {
        const delivery& task = group[i].message;
        message_copy copy = rules_.copy(task, copies_.login());
        keep_deaths(copy.headers(), task, facts_);
        marks_.mark_kept(copy.headers());
        const auto on_outcome = [this, &problem, i](const publish_outcome& outcome) {
            is_copied_[i] = outcome.confirmed();
            was_copy_nacked_ |= outcome.what() == publish_outcome::kind::nacked;
            may_have_duplicated_ |= outcome.what() == publish_outcome::kind::unknown &&
                                    outcome.code() != reply_code::access_refused;
            if (!outcome.confirmed())
                problem = std::format("{} ({})", to_string(outcome.what()), outcome.text());
        };
        try {
            co_await publish_copy(copies_, queue_, copy, task.body(), on_outcome);
        } catch (const error& fault) {
            problem = fault.what();
        }
    }
    co_await copies_.drain();
    const bool is_limited =
        requeues_.is_counted() || std::ranges::any_of(group, [this](const read_task& each) {
            return requeues_.risk_of(each.message) != requeue_risk::none;
        });
    if (!problem.empty() && (is_limited || (was_copy_nacked_ && rules_.may_have_workers))) {
        say_.warning_once(std::format(
            "'{}' does not accept copies of its tasks: {}; requeueing them instead, "
            "which {}",
            queue_, problem,
            is_limited ? "counts towards the queue's delivery limit" : "can change their order"));
    }
    const bool are_confirmed = problem.empty();
    co_return are_confirmed;
}

asio::awaitable<std::uint32_t> returner::count_dropped(std::optional<std::uint32_t> before) {
    std::uint32_t missing = 0;
    asio::steady_timer pause(client_.get_executor());
    const auto copied = static_cast<std::uint32_t>(std::ranges::count(is_copied_, true));
    for (int i = 0; before && !reader_.has_company() && i < count_pause_count_max; ++i) {
        const auto now = co_await reader_.count_now();
        const std::uint32_t expected = *before + copied;
        missing = expected - std::min(now.value_or(expected), expected);
        if (missing == 0)
            break;
        pause.expires_after(count_pause);
        co_await pause.async_wait(asio::use_awaitable);
    }
    co_return missing;
}

/// Removes this run's remaining copies from the queue. Call it only while all originals are held.
asio::awaitable<void> returner::remove_copies() {
    try {
        const channel temporary = co_await client_.open_channel();
        const spec::basic::get question{.queue = queue_};
        while (true) {
            const got next = co_await temporary.request(question);
            if (next.empty)
                break;
            if (marks_.origin_of(next.message.headers()) != run_marks::origin::kept) {
                const spec::basic::nack back{.delivery_tag = next.message.delivery_tag(),
                                             .requeue = true};
                co_await temporary.send(back);
                break;
            }
            const spec::basic::ack done{.delivery_tag = next.message.delivery_tag()};
            co_await temporary.send(done);
        }
        co_await temporary.close();
    } catch (const error& fault) {
        say_.detail(std::format("some tasks may be in '{}' twice: {}", queue_, fault.what()));
    }
}

void returner::report_copy(const delivery& original) {
    if (facts_.ignores_published_deaths || rules_.copy != copy_to_keep ||
        !is_foreign_dead_letter(original))
        return;
    say_.warning_once(std::format(
        "dead letters in '{}' were replaced with copies, which have no x-death; their origin "
        "is in the headers {}, {} and {}",
        queue_, exchange_header, routing_key_header, source_queues_header));
}

void returner::settle(const std::vector<read_task>& group) {
    for (std::size_t i = 0; i < group.size(); ++i) {
        if (is_copied_[i]) {
            ++replaced_count_;
            report_copy(group[i].message);
            ++queued_copies_[priority_of(group[i].message)];
            reader_.acknowledge(group[i].where, [this](settle_result result) {
                may_have_duplicated_ |= result != settle_result::sent;
            });
        } else {
            keep(group[i]);
        }
    }
}

} // namespace taskwire::tools::browse
