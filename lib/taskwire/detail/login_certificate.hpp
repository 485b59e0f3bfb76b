#pragma once

#include <optional>

#include <taskwire/failure.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire::detail {

/// Chooses the certificate and key of a client's next login. Their files are read each time. If
/// those fail, as in the middle of a rotation, the pair that has last logged in is tried.
class login_certificate {
  public:
    /// Returns the options with that pair in memory.
    const tls_options& begin_login(const tls_options& configured);
    /// Returns true if the attempt should be repeated at once, with the earlier pair.
    bool end_login(const failure& fault);
    /// Of the last attempt. The earlier pair may have expired, so its refusal does not count.
    const failure& outcome() const { return outcome_; }

  private:
    tls_options tried_;
    std::optional<tls_options> accepted_;
    failure outcome_;
    bool falls_back_ = false;
};

} // namespace taskwire::detail
