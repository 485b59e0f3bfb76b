#pragma once

#include <cassert>
#include <utility>

#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/proto/ring.hpp>

namespace taskwire::detail {

/// Handlers that wait for the same thing, first come, first served.
///
/// They are called inside of transitions, so calling one may only queue what it does: see
/// `completion_queue`.
/// Memory: as much as the most handlers that ever waited at a time need; freed at its end.
/// *Thread safety*: only on the strand.
template <class... Results>
class waiters {
  public:
    using done_callback = callback<const failure&, Results&&...>;

    bool empty() const { return list_.empty(); }

    void add(operation_id operation, done_callback&& done) {
        auto& added = list_.extend();
        added.operation = operation;
        added.done = std::move(done);
    }

    /// Completes one with operation_aborted; false when it does not wait here.
    bool cancel(operation_id operation) {
        assert(operation != 0);
        for (std::size_t i = 0; i < list_.size(); ++i)
            if (list_[i].operation == operation) {
                auto done = take(i);
                done({make_error_code(asio::error::operation_aborted)}, Results{}...);
                return true;
            }
        return false;
    }

    struct waiter {
        operation_id operation = 0;
        done_callback done;
    };
    /// The first one, to be served in another way.
    waiter take_first() { return list_.pop_front(); }

    void complete_first(const failure& what, Results&&... results) {
        auto first = list_.pop_front();
        first.done.call_in_place(what, std::move(results)...);
    }

    void complete_all(const failure& what) {
        for (auto left = list_.size(); left > 0; --left) {
            assert(left == list_.size()); // else a callback did more than queue
            complete_first(what, Results{}...);
        }
    }

    /// Destroys all handlers uncalled: the io_context is being destroyed.
    void abandon() { const auto dropped = std::exchange(list_, {}); }

  private:
    /// Those in front of it move up: most often there is none.
    done_callback take(std::size_t which) {
        auto done = std::move(list_[which].done);
        for (; which > 0; --which)
            list_[which] = std::move(list_[which - 1]);
        list_.drop_front();
        return done;
    }

    proto::ring<waiter> list_;
};

} // namespace taskwire::detail
