#pragma once

#include <cstddef>

namespace taskwire::detail {

/// The rule by which a blocking caller writes half of its window early.
///
/// If a whole window of messages or acknowledgements shares one write, caller and broker wait for
/// each other in turn. With two halves under way, both work at once. But where the answers to both
/// come together all the same, the second write is wasted; then it is tried only at intervals.
class window_halves {
  public:
    /// Counts an item. True if it completes a half that is to be written at once.
    bool add(std::size_t window) {
        is_whole_ = ++count_ >= window;
        return count_ == window / 2 && whole_count_ % windows_per_try == 0;
    }
    /// The caller has to wait for the broker.
    void on_wait() {
        whole_count_ = is_whole_ ? whole_count_ + 1 : 0;
        count_ = 0;
    }

  private:
    static constexpr unsigned windows_per_try = 8;

    std::size_t count_ = 0;    ///< items since the last wait
    bool is_whole_ = false;    ///< they fill the window
    unsigned whole_count_ = 1; ///< such windows in a row; the first is written whole
};

} // namespace taskwire::detail
