#pragma once

#include <simulation/world.hpp>

#include <array>
#include <span>

namespace taskwire::simulation {

/// Seeds of simulate_tasks that have found a fault.
inline constexpr std::array regression_seeds{
    regression{1325669680683201, "a batch started while a probe was bringing one of its tasks"},
    regression{2073555003387302, "a postponed task whose ack was held back counted as held"},
    regression{75902763616557, "a channel closed while the ack of a leased task waited"},
    regression{12948, "a probe that failed late restarted the wait for a batch"},
    regression{217498, "a probe's task released the slot that was reserved for a fetch"},
    regression{321397, "crashes multiplied the tasks that made way for a suspect"},
    regression{385152, "a fetch used up --max-tasks although a higher task was waiting"},
    regression{226554, "a task that needed a turn hid a delayed one from the room"},
    regression{8123185517, "a queue still counted as empty after its consumer had got a task"},
    regression{8123399605, "a failed poll counted as an empty queue after the reconnect"},
    regression{9123091000, "the simulation expected an id when a body was dropped"},
    regression{9123432263, "the same, with several queues"},
    regression{9123210075, "a new consumer's delivery was taken as proof of older acks"},
    regression{2438856272364859, "a task that timed out after its run was rerun for ever"},
    regression{7011155, "the simulation took a permit that was given up for a dead one"},
    regression{14515, "a fetch filled the batch of a task that had to run alone"},
    regression{8636, "the same, when its permit had just become free"},
    regression{37722, "a polled queue used the prefetch that consumers had been given"},
    regression{6879, "a fetch from an empty queue overtook a higher queue"},
    regression{129367, "a search for a redelivery handed delayed tasks back for ever"},
    regression{254774, "the poll of one queue made another's old count look fresh"},
    regression{309097, "a search that had nothing to find stayed pending for minutes"},
    regression{7100260376, "a fetched task lost its turn when a pinned consumer redelivered it"},
    regression{7200183178, "a duplicate took the crashes of a task that kept timing out"},
    regression{8100618973, "a redelivery was dropped in favour of a lease that had been deleted"},
    regression{8100027601, "a higher queue was passed over on an estimate of its length"},
    regression{8100404779, "the same, after polls that had skipped it during its fetches"},
    regression{8100555954, "a fetch overtook the probe of a higher queue that had a task"},
    regression{8100491766, "the last batch under --max-tasks started during its own fetch"},
    regression{8210997208, "a single active consumer took the other queues' prefetch"},
    regression{8210569973, "a leased task killed a worker that held its pinned consumer's next"},
    regression{8210866437, "a task waited for a receipt on a probe's silently lost connection"},
    regression{8300123963, "a search for a task that had failed by its crashes, without a run"},
    regression{8300500062, "a task outlived its queue, whose next consumer got the whole share"},
    regression{8400483566, "the same, in a worker without a command"},
    regression{8400371727, "a stalled reader let the broker's timeout end a run"},
    regression{19931341973, "a dropped task counted as waiting until a cancel had ended"},
    regression{3564358302118591, "a cancel after the drain timeout awaited its confirm for ever"},
    regression{2693543128328896, "a forbidden copy made a cancelled task loop through requeues"},
    regression{24662517510, "a cancelled task that was handed back lost its delay"}};
/// These were recorded without task_world::vary(), and keep their scenarios. Append new seeds.
inline constexpr auto unvaried_seeds = std::span(regression_seeds).first<14>();
/// These were recorded before the simulation cancelled tasks, and cancel none.
inline constexpr auto seeds_without_cancel = std::span(regression_seeds).first<37>();

} // namespace taskwire::simulation
