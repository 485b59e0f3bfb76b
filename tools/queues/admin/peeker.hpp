#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/work_queue_pass.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace taskwire::tools::admin {

inline constexpr std::uint64_t peeked_count_max = 10'000;

struct peeker_options {
    std::uint64_t count = 10;
    bool copies = false;       // --copy
    bool is_quick = false;     // --quick
    bool is_unchecked = false; // --unchecked
};

/// Reads the first tasks of a queue, and puts them back. A copy goes to the end of the queue, so
/// the queue keeps its order only if all tasks are copied or none. The tasks shown stay
/// unacknowledged while it is undecided whether to copy the whole queue. *Lifetimes*: the session
/// and the selection are borrowed.
class peeker {
  public:
    using show_function = std::function<void(const delivery&)>;

    /// `show` must not wait for a reader, because the task is not back in its queue yet.
    peeker(session& session, const peeker_options& options, const task_selection& selection,
           std::string queue, show_function show)
        : session_(session),
          options_(options),
          queue_(std::move(queue)),
          show_(std::move(show)),
          pass_(session.pool(), session.log()),
          search_(selection),
          is_search_(!selection.is_everything()) {}

    /// Returns the exit status. For `main_client`, see pass_over().
    asio::awaitable<int> read(client main_client = {});
    bool was_interrupted() const { return pass_.signal() != 0; }
    /// Returns the part of the summary about copied and reordered tasks, or "" if there are none.
    std::string describe_changes();
    /// Prints the summary, and returns the exit status.
    exit_code summarize();

  private:
    enum class return_mode { each_alone, undecided, copy_all };

    std::uint64_t ready_count();
    void adapt(const source_queue& source, browse::pass_plan& plan);
    asio::awaitable<bool> check_order(std::function<asio::awaitable<bool>()> approve);
    bool needs_copy(const delivery& task) const;
    asio::awaitable<void> visit(browse::read_task task);
    void decide_return_mode();
    asio::awaitable<void> release_held();

    session& session_;
    peeker_options options_;
    std::string queue_;
    show_function show_;
    browse::queue_pass pass_;
    task_search search_;
    std::uint64_t shown_count_ = 0;
    std::vector<browse::read_task> held_;
    std::string reorder_reason_;
    /// Selects the tasks that are put back as copies. If null, every task goes to
    /// queue_pass::keep().
    bool (*needs_copy_)(const delivery&) = nullptr;
    return_mode return_mode_ = return_mode::each_alone;
    bool is_search_;
    bool has_queue_ttl_ = false;
};

} // namespace taskwire::tools::admin
