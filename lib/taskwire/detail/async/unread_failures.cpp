#include <taskwire/detail/async/unread_failures.hpp>

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/async/process.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {

/// What the notices of a client share.
///
/// *Thread safety*: may be used from any thread. The ledger's lock is taken while a blocking
/// client's lock is held, so the log function must not wait for the client's lock.
class failure_ledger {
  public:
    using log_function = std::function<void(const std::string& line)>;

    /// Without a log function, lines go to stderr.
    void set_log(log_function function) {
        const std::lock_guard locked{mutex_};
        log_.swap(function);
    }

    void hold(failure_notice& notice) {
        const std::lock_guard locked{mutex_};
        held_.insert(&notice);
    }

    void on_destroyed(failure_notice& notice) {
        if (origin_.is_inherited())
            return;
        const cancellation_deferred uninterrupted;
        const std::lock_guard locked{mutex_};
        held_.erase(&notice);
        discard(notice);
    }

    void discard_held() {
        const std::lock_guard locked{mutex_};
        for (auto* each : held_)
            discard(*each);
    }

    /// Prints the number of unread failures when a client ends without a `close`. The lines logged
    /// so far have named only one failure for each error code.
    void print_total() {
        if (origin_.is_inherited())
            return;
        const std::lock_guard locked{mutex_};
        std::size_t count = 0;
        for (const auto& [source, each] : std::exchange(discarded_, {}))
            count += each.count;
        if (!log_ && count > logged_causes_.size())
            print_to_stderr(std::to_string(count) + " messages have failed unnoticed");
    }

    /// Takes the unread failures of `source`, or of all sources if it is null.
    failure take(const failure_source* source) {
        const auto matches = [source](const failure_source& other) {
            return source == nullptr ||
                   (!source->owner_before(other) && !other.owner_before(*source));
        };
        const std::lock_guard locked{mutex_};
        tally total;
        std::erase_if(discarded_, [&](const auto& each) {
            if (matches(each.first))
                total.add(each.second);
            return matches(each.first);
        });
        for (auto* each : held_)
            if (matches(each->source_) && !each->is_read_.exchange(true))
                total.add({1, each->text_});
        if (total.count == 0)
            return {};
        return failure_with(errc::messages_unconfirmed, std::to_string(total.count) +
                                                            " failed unnoticed (" + total.example +
                                                            ")");
    }

  private:
    struct tally {
        void add(const tally& other) {
            if (count == 0)
                example = other.example;
            count += other.count;
        }

        std::size_t count = 0;
        std::string example;
    };

    void discard(failure_notice& notice) {
        if (notice.is_read_.exchange(true))
            return;
        if (!discarded_.contains(notice.source_))
            merge_ended_sources();
        discarded_[notice.source_].add({1, notice.text_});
        if (!logged_causes_.insert(notice.code_).second)
            return;
        const auto line = "a message has failed, and its outcome was not read: " + notice.text_;
        if (log_)
            log_(line);
        else
            print_to_stderr(line);
    }

    /// Bounds the memory of a program that opens a publisher for each message.
    void merge_ended_sources() {
        tally merged;
        std::erase_if(discarded_, [&merged](const auto& each) {
            const bool has_ended = each.first.expired();
            if (has_ended)
                merged.add(each.second);
            return has_ended;
        });
        if (merged.count != 0)
            discarded_[{}] = std::move(merged);
    }

    const process_mark origin_{};
    std::mutex mutex_;
    log_function log_;
    std::set<failure_notice*> held_;
    std::map<failure_source, tally, std::owner_less<>> discarded_;
    std::set<std::error_code> logged_causes_;
};

namespace {

/// The `on_log` of a blocking client only queues the line, and may be called from any thread.
failure_ledger::log_function make_ledger_log(completion_queue& queue) {
    const auto& shared = queue.records();
    if (!shared.on_log)
        return {};
    if (queue.get_errands() != nullptr)
        return [on_log = shared.on_log, who = printable(shared.who)](const std::string& line) {
            on_log(log_level::error, printable(line), who);
        };
    return [home = queue.get_strand(), weak = queue.weak_from_this()](const std::string& line) {
        post_to(home, [weak, line] {
            if (const auto alive = weak.lock())
                log(*alive, log_level::error, line);
            else
                print_to_stderr(line);
        });
    };
}

} // namespace

failure_notice::failure_notice(std::shared_ptr<failure_ledger> ledger, failure_source source,
                               std::error_code code, std::string text)
    : ledger_(std::move(ledger)), source_(std::move(source)), code_(code), text_(std::move(text)) {}

failure_notice::~failure_notice() {
    try {
        if (is_held_ || !is_read_)
            ledger_->on_destroyed(*this);
    } catch (const std::bad_alloc&) { // NOLINT(bugprone-empty-catch): no memory for the report
    }
}

void failure_notice::mark_held() {
    ledger_->hold(*this);
    is_held_ = true;
}

/// Resets the ledger's log function, which refers to the client's executor or thread: the ledger
/// may outlive the client.
unread_failures::~unread_failures() {
    if (!ledger_)
        return;
    ledger_->print_total();
    ledger_->set_log({});
}

std::unique_ptr<failure_notice> unread_failures::watch(completion_queue& queue,
                                                       failure_source source, std::error_code code,
                                                       std::string text) {
    if (code == make_error_code(asio::error::operation_aborted) ||
        code == errc::messages_unconfirmed)
        return nullptr;
    if (!ledger_) {
        ledger_ = std::make_shared<failure_ledger>();
        ledger_->set_log(make_ledger_log(queue));
    }
    return std::make_unique<failure_notice>(ledger_, std::move(source), code, std::move(text));
}

failure unread_failures::take(const failure_source& source) {
    return ledger_ ? ledger_->take(&source) : failure{};
}

failure unread_failures::take_all() {
    return ledger_ ? ledger_->take(nullptr) : failure{};
}

void unread_failures::discard_held() {
    if (!ledger_)
        return;
    ledger_->discard_held();
    ledger_->print_total();
}

} // namespace taskwire::detail
