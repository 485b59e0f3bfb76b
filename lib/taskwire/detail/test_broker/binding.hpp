#pragma once

#include <string>
#include <string_view>

#include <taskwire/detail/test_broker/message.hpp>

namespace taskwire::detail::test_broker {

/// The queue or exchange to which a binding leads.
struct destination {
    static destination of_queue(std::string_view name) { return {std::string{name}, false}; }
    static destination of_exchange(std::string_view name) { return {std::string{name}, true}; }
    bool operator==(const destination&) const = default;

    std::string name;
    bool is_exchange = false;
};

/// A binding of an exchange. Two are equal if their destinations, keys and arguments are.
class binding {
  public:
    binding(destination target, std::string_view key, table_view arguments);
    bool operator==(const binding&) const = default;

    /// Throws `refusal` if an exchange of this type does not accept the arguments.
    void validate(std::string_view exchange_type) const;
    bool matches(std::string_view exchange_type, const message& item) const;
    const destination& target() const { return target_; }

  private:
    destination target_;
    std::string key_;
    table arguments_; ///< sorted by name
};

} // namespace taskwire::detail::test_broker
