#pragma once

#include <commands/worker/worker_options.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

/// What stands before the lines of a task: the end of its id, where ids differ most. The colour is
/// the slot's, so that neighbours differ.
std::string tag_of(std::string_view id, std::size_t slot, bool has_color);

/// What --output makes of one stream of one command.
/// *Lifetimes*: a result is valid until the next call, and as long as the bytes that were given.
/// *Thread safety*: none.
class output_shape {
  public:
    /// A group may have a `tag`, too. `held_max`: one that grows beyond it is passed on in parts.
    explicit output_shape(output_mode mode = output_mode::raw, std::string tag = {},
                          std::size_t held_max = 0)
        : mode_(mode), tag_(std::move(tag)), held_max_(held_max) {}

    /// Both return what is to be printed.
    std::string_view take(std::string_view bytes);
    std::string_view end();

  private:
    output_mode mode_;
    std::string tag_;
    std::size_t held_max_;
    std::string held_;
    std::string result_;
    char last_byte_ = '\n'; // of tagged output
};

} // namespace taskwire::tools::worker
