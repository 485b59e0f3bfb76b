#pragma once

#include <common/console/reporter.hpp>

#include <taskwire/connect_options.hpp>
#include <taskwire/failure.hpp>

#include <chrono>
#include <optional>
#include <string>

namespace taskwire::tools {

/// Provides the credentials for the next login. It rereads --url-file, and takes only the user and
/// the password from that file. The file can change before the broker does, or be half written, so
/// the old credentials are kept until the new ones have logged in.
/// *Lifetimes*: the reporter is borrowed. *Thread safety*: none.
class credential_store {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    /// `url_file` is ignored unless it is a regular file, because a pipe can be read only once.
    credential_store(const connect_options& first, std::string url_file, reporter& log);

    bool has_file() const { return !path_.empty(); }
    const proto::credentials& accepted() const { return accepted_; }
    /// Returns the credentials for the next login: the file's new credentials, if there are any.
    /// After each refusal, the result alternates between the old and the new credentials.
    const proto::credentials& for_login();
    /// True if new credentials should be tried now. Then for_login() returns them.
    bool start_trial(time_point now);

    void on_accepted(const proto::credentials& used);
    /// Returns true if there are other credentials to try.
    bool on_refused(const proto::credentials& used, const error& refusal);

  private:
    void reload();

    std::string path_;
    std::string address_; // the hosts and the vhost at the start
    reporter& log_;
    proto::credentials accepted_;
    std::optional<proto::credentials> candidate_;
    bool prefers_candidate_ = true;
    bool is_refusal_reported_ = false;
    time_point next_trial_at_ = {};
    std::chrono::seconds trial_pause_{0};
};

} // namespace taskwire::tools
