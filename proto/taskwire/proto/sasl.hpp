#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace taskwire::proto {

/// Overwrites a secret and empties it; no optimiser removes that.
void wipe(std::string& secret) noexcept;

/// The client's login. Never printed; every copy wipes its password when it is destroyed.
struct credentials {
    std::string user = "guest";
    std::string password = "guest"; ///< or a token
    /// If a `credentials_provider` sets this, it is asked for a new secret before then.
    std::optional<std::chrono::system_clock::time_point> expires_at{};

    ~credentials() { wipe(password); }
};

/// The password or token for the next login of a client that renews it while it is connected.
///
/// When a connection is lost before a renewal was answered, nobody knows which secret the broker
/// takes: the new one comes first, and after each refused login the other one.
class login_secret {
  public:
    explicit login_secret(std::string first) : next_(std::move(first)) {}
    login_secret(const login_secret&) = delete;
    login_secret& operator=(const login_secret&) = delete;
    ~login_secret() {
        wipe(next_);
        wipe(other_);
    }

    /// The secret that the next login would use.
    const std::string& next() const { return next_; }
    /// A login begins with the secret that is returned.
    const std::string& begin_login();
    /// The broker has taken it, or refused it; not called after other failures.
    void end_login(bool is_accepted);
    void renew(std::string_view secret, bool is_confirmed);

  private:
    std::string next_;
    std::string other_;         ///< empty: there is no doubt about `next_`
    bool is_under_way_ = false; ///< a login with `next_`
};

/// The first of `wanted` that we know and that is among the server's space-separated `offered`;
/// empty when none is.
std::string_view choose_mechanism(std::string_view offered, const std::vector<std::string>& wanted);

/// The initial response of `mechanism`: PLAIN sends "\0user\0password", AMQPLAIN a table's fields
/// without the table's length, EXTERNAL nothing.
/// *Errors*: credentials_contain_nul; no_common_mechanism for a mechanism we do not know.
/// *Source*: RFC 4616; RabbitMQ's authentication mechanisms; RFC 4422, appendix A.
[[nodiscard]] std::error_code initial_response(std::string_view mechanism, const credentials& who,
                                               std::string& response);

} // namespace taskwire::proto
