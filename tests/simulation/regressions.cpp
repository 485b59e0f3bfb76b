#include <array>

#include <simulation/world.hpp>

namespace taskwire::simulation {

namespace {

constexpr std::array known{
    // in the restoration
    regression{22519, "a consumer that subscribed again during a recovery was reported twice"},
    regression{1355823749047148, "silent consumers added up their waits after one had timed out"},
    // in the model, its owner of machines and its judges
    regression{32, "a publisher stayed on a channel that confirmed all but one message"},
    regression{65, "a write under way when the connection closed was written twice"},
    regression{1668, "a binding fails rightly when its exchange could not be declared"},
    regression{3016, "a reset swallowed the end of a connection that had been cut"},
    regression{20760, "a step fails rightly when closing consumers hold all channels"},
    regression{103350, "a request can time out before its queue is known to be silent"},
    regression{1355823749709976, "hundreds of copies of a task need more time to settle"},
    regression{3497351961640447, "a full socket, not a silent queue, delayed a recovery"},
    // bugs planted on trial
    regression{1, "commands were taken while a channel was closing"},
    regression{60, "a request that timed out did not take its channel along"},
    regression{1474, "a replay stopped at its first failure"},
};

} // namespace

std::span<const regression> regressions() {
    return known;
}

} // namespace taskwire::simulation
