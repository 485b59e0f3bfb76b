#pragma once

#include <optional>

#include <taskwire/failure.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire::detail {

/// Chooses the certificate and key for a client's next login. Their files are read for each login.
/// If that login fails, as in the middle of a rotation, the last pair that worked is tried.
class login_certificate {
  public:
    /// Returns the options with the chosen certificate and key loaded into memory.
    const tls_options& begin_login(const tls_options& configured);
    /// Returns true if the attempt should be repeated at once, with the earlier pair.
    bool end_login(const failure& fault);
    /// The result of the last login. A refusal of the earlier pair is ignored, because that pair
    /// may have expired.
    const failure& outcome() const { return outcome_; }

  private:
    tls_options tried_;
    std::optional<tls_options> accepted_;
    failure outcome_;
    bool falls_back_ = false;
};

} // namespace taskwire::detail
