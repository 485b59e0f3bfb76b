#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/detail/test_broker/binding.hpp>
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
    void bind(std::string_view source, const binding& added);
    void unbind(std::string_view source, const binding& removed);
    void remove_bindings_to(const destination& target);
    void remove_transient();

    /// Refuses an exchange that is missing or internal.
    void require_publishable(std::string_view name);
    /// The names of the queues for a message; none if the exchange is missing.
    std::set<std::string> route(const message& item) const;

    std::string location = " in vhost '/'"; ///< for error texts

  private:
    struct exchange {
        std::string type;
        bool is_durable = true;
        bool is_auto_delete = false;
        bool is_internal = false;
        std::optional<std::string> alternate{};
        bool was_bound = false;
        std::vector<binding> bindings{};

        /// Those of the matching bindings, or else the alternate exchange.
        std::vector<destination> destinations(const message& item) const;
    };

    exchange& find(std::string_view name);
    void remove_exchange(std::string_view name);
    void remove_exchanges(bool (*condition)(const exchange&));
    void remove_unused();

    std::map<std::string, exchange, std::less<>> exchanges_; ///< without the default exchange
};

} // namespace taskwire::detail::test_broker
