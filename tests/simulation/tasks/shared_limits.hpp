#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include <commands/worker/scheduler/permit_pool.hpp>

#include <simulation/tasks/broker.hpp>

namespace taskwire::simulation::tasks {

/// The permits of --shared-jobs and --shared-rate as the broker counts them, and the judge of both
/// limits. As the manual says, a worker's runs count until the broker closes its connection.
class shared_limits {
  public:
    struct settings {
        std::uint64_t jobs = 0;              ///< 0: no limit
        std::uint64_t starts_per_second = 0; ///< 0: no limit
    };

    shared_limits(surroundings& all, const broker& host, const settings& limits)
        : all_(all), host_(host), limits_(limits) {}

    std::uint64_t answer(broker::session session, bool is_rate,
                         const tools::scheduling::permit_request& request);
    void on_run_started(broker::session session, std::size_t slot);
    void on_run_ended(broker::session session, std::size_t slot);
    /// Returns since when no other connection has held a permit, or `never` while one does.
    time_point uncontested_since(broker::session session) const;

  private:
    struct holder {
        std::array<std::uint64_t, 2> permits = {}; ///< of --shared-jobs and of --shared-rate
        std::array<std::uint64_t, 2> places_in_line = {};
        time_point changed_at = {}; ///< when `permits` was last set
        std::set<std::size_t> busy_slots = {};
        std::vector<time_point> starts = {};
    };

    void forget_closed_connections();

    surroundings& all_;
    const broker& host_;
    settings limits_;
    std::map<broker::session, holder> holders_;
    time_point forgotten_at_;
};

} // namespace taskwire::simulation::tasks
