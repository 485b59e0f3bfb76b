#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/detail/test_broker/queue.hpp>
#include <taskwire/detail/test_broker/router.hpp>

namespace taskwire::detail::test_broker {

enum class publish_result { accepted, unroutable, rejected };

/// The queues and exchanges, and the routing of messages between them.
///
/// *Errors*: throws `refusal`.
class virtual_host {
  public:
    using queue_map = std::map<std::string, std::shared_ptr<queue>, std::less<>>;

    explicit virtual_host(broker_time start) : now_(start) {}

    /// The first connection names the virtual host, and later ones must use the same name.
    void open(std::string_view name);
    void ignore_argument(std::string_view name) { ignored_arguments_.emplace_back(name); }
    table without_ignored(table_view arguments) const;

    void permit_transient_queues() { permits_transient_queues_ = true; }
    void declare(spec::exchange::declare method);
    queue& declare(spec::queue::declare method, const link* client);
    /// Adds a queue under any name, also a reserved one.
    queue& add(const std::string& name, const spec::queue::declare& method, const link* client);
    queue& find(std::string_view name) const;
    /// Like `find`, but refuses the exclusive queue of another connection.
    queue& access(std::string_view name, const link* client) const;
    /// Returns the number of ready messages that the queue had.
    std::size_t remove(const spec::queue::delete_& method, const link* client);
    void remove_queues(const std::function<bool(const queue&)>& condition);
    /// Removes what does not survive a restart.
    void remove_transient();

    publish_result publish(const message& item);
    /// Delivers, dead-letters and deletes what is due. Call it after every change.
    void dispatch();
    void advance_time(milliseconds time);

    std::string unique_name(std::string_view prefix);
    const queue_map& queues() const { return queues_; }
    broker_time now() const { return now_; }

    /// " in vhost '/'", for error texts.
    const std::string& location() const { return exchanges.location; }

    router exchanges;

  private:
    queue& create(const spec::queue::declare& method, const link* client);
    publish_result route(const message& item);
    void route_dead_letter(const queue& source, dead_letter letter);

    std::optional<std::string> name_;
    std::vector<std::string> ignored_arguments_;
    queue_map queues_;
    broker_time now_;
    std::uint64_t name_count_ = 0;
    bool permits_transient_queues_ = false;
};

} // namespace taskwire::detail::test_broker
