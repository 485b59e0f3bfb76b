#pragma once

#include <common/cli/option.hpp>

#include <taskwire/connect_options.hpp>

#include <optional>
#include <string>

namespace taskwire::tools::management {

/// Where the management API is, and how to log in to it.
struct api_address {
    connect_options connection; // one endpoint, with TLS options, credentials and vhost
    std::string path;           // what precedes "/api/" on that server; usually ""
    bool has_own_login = false;

    /// The URL without the credentials, for use in messages.
    std::string url() const;
};

/// Adds --api-url after --url-file. Call this function after add_shared_options().
void add_api_option(command_table& table, std::string& url);

/// Returns nothing if `url` is empty. What the URL does not give comes from `broker`.
/// *Errors*: throws usage_error, whose text never contains the password.
std::optional<api_address> resolve_api(const std::string& url, const connect_options& broker);

} // namespace taskwire::tools::management
