#include <main/subcommands.hpp>

#include <commands/bench/options.hpp>
#include <commands/bench/run.hpp>
#include <commands/cancel/cancel.hpp>
#include <commands/check/run.hpp>
#include <commands/delete/delete.hpp>
#include <commands/failed/options.hpp>
#include <commands/failed/run.hpp>
#include <commands/move/move.hpp>
#include <commands/pause_resume/pause_resume.hpp>
#include <commands/peek/peek.hpp>
#include <commands/producer/options.hpp>
#include <commands/producer/run.hpp>
#include <commands/purge/purge.hpp>
#include <commands/schedule/options.hpp>
#include <commands/schedule/run.hpp>
#include <commands/status/status.hpp>
#include <commands/top/top.hpp>
#include <commands/topology/options.hpp>
#include <commands/topology/run.hpp>
#include <commands/wait/wait.hpp>
#include <commands/worker/options/options.hpp>
#include <commands/worker/run.hpp>

#include <algorithm>
#include <array>

namespace taskwire::tools {

std::span<const subcommand> subcommands() {
    static constexpr std::array all{subcommand{"producer", producer::run, producer::manual_table},
                                    subcommand{"worker", worker::run, worker::manual_table},
                                    subcommand{"schedule", schedule::run, schedule::manual_table},
                                    subcommand{"status", admin::run_status, admin::status_table},
                                    subcommand{"top", admin::run_top, admin::top_table},
                                    subcommand{"wait", admin::run_wait, admin::wait_table},
                                    subcommand{"peek", admin::run_peek, admin::peek_table},
                                    subcommand{"move", admin::run_move, admin::move_table},
                                    subcommand{"cancel", admin::run_cancel, admin::cancel_table},
                                    subcommand{"purge", admin::run_purge, admin::purge_table},
                                    subcommand{"delete", admin::run_delete, admin::delete_table},
                                    subcommand{"pause", admin::run_pause, admin::pause_table},
                                    subcommand{"resume", admin::run_resume, admin::resume_table},
                                    subcommand{"failed", failed::run, failed::manual_table},
                                    subcommand{"topology", topology::run, topology::manual_table},
                                    subcommand{"check", checking::run, checking::manual_table},
                                    subcommand{"bench", bench::run, bench::manual_table}};
    return all;
}

const subcommand* find_subcommand(std::string_view name) {
    const auto all = subcommands();
    const auto found = std::ranges::find(all, name, &subcommand::name);
    return found == all.end() ? nullptr : &*found;
}

} // namespace taskwire::tools
