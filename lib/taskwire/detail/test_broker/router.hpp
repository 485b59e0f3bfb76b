#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <taskwire/spec.gen.hpp>

namespace taskwire::detail::test_broker {

/// The exchanges and their bindings. It knows queues only by name.
///
/// *Errors*: throws `refusal`.
class router {
  public:
    router();

    void declare(const spec::exchange::declare& method);
    void remove(const spec::exchange::delete_& method);
    void bind(std::string_view name, std::string_view queue, std::string_view key);
    void unbind(std::string_view name, std::string_view queue, std::string_view key);
    void unbind_queue(std::string_view queue);
    void remove_transient();

    /// Refuses an exchange that is missing or internal.
    void require_publishable(std::string_view name);
    /// The names of the queues for a message; none if the exchange is missing.
    std::set<std::string> route(std::string_view name, std::string_view routing_key) const;

    std::string location = " in vhost '/'"; ///< for error texts

  private:
    struct exchange {
        std::string type;
        bool is_durable = true;
        bool is_auto_delete = false;
        bool is_internal = false;
        bool was_bound = false;
        std::set<std::pair<std::string, std::string>> bindings{}; ///< queue and binding key
    };

    exchange& find(std::string_view name);
    void remove_unused();

    std::map<std::string, exchange, std::less<>> exchanges_; ///< without the default exchange
};

} // namespace taskwire::detail::test_broker
