#pragma once

#include <queues/management/api.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// The queues and exchanges that the management API has listed. It knows only about names that
/// start with one of its prefixes, so an empty listing knows nothing.
class vhost_listing {
  public:
    /// *Errors*: throws management::api_error.
    static asio::awaitable<vhost_listing> read(management::api& api,
                                               std::vector<std::string> prefixes);

    bool lacks_queue(const std::string& name) const {
        return !queues_.contains(name) && covers(name);
    }
    bool lacks_exchange(const std::string& name) const {
        return !exchanges_.contains(name) && covers(name);
    }
    /// Those of the named queues that are listed.
    std::vector<management::queue_info> find(const std::vector<std::string>& names) const;
    /// The retry and lease queues of `queue`.
    std::set<std::string> timer_queues_of(const std::string& queue) const;
    /// All listed queues except exclusive queues, reply queues, the queues of shared limits, and
    /// the related queues (retry, failed and so on) of another listed queue.
    std::vector<std::string> work_queues() const;

  private:
    bool covers(const std::string& name) const;

    std::vector<std::string> prefixes_;
    std::map<std::string, management::queue_info> queues_;
    std::set<std::string> exchanges_;
};

} // namespace taskwire::tools::stats
