#include <queues/broker/credential_store.hpp>

#include <common/cli/shared_options.hpp>
#include <common/cli/usage_error.hpp>

#include <algorithm>
#include <filesystem>
#include <format>
#include <system_error>
#include <utility>

namespace taskwire::tools {

namespace {

/// The backoff between logins that test new credentials. The broker logs each refused login, and a
/// directory service may lock the account after too many.
constexpr std::chrono::seconds trial_pause_min{2};
constexpr std::chrono::seconds trial_pause_max = std::chrono::minutes{5};

bool are_equal(const proto::credentials& left, const proto::credentials& right) {
    return left.user == right.user && left.password == right.password;
}

std::string address_of(const connect_options& broker) {
    std::string result = broker.protocol.virtual_host;
    for (const endpoint& each : broker.endpoints)
        result += " " + to_string(each);
    return result;
}

} // namespace

credential_store::credential_store(const connect_options& first, std::string url_file,
                                   reporter& log)
    : address_(address_of(first)), log_(log), accepted_(first.protocol.credentials) {
    std::error_code ignored;
    if (std::filesystem::is_regular_file(url_file, ignored))
        path_ = std::move(url_file);
}

void credential_store::reload() {
    std::error_code ignored; // a script may delete the file after the start
    if (!std::filesystem::is_regular_file(path_, ignored) ||
        std::filesystem::is_empty(path_, ignored))
        return;
    connect_options found;
    try {
        found = connect_options::from_uri(read_url_file(path_, "--url-file"));
    } catch (const usage_error& mistake) {
        return log_.warning_once(std::format("{}; keeping the old credentials", mistake.what()));
    } catch (const std::system_error&) { // not logged: the text could show the password
        return log_.warning_once(
            std::format("{} no longer holds a valid URL; keeping the old credentials", path_));
    }
    if (address_of(found) != address_)
        log_.warning_once(
            std::format("{} now names another host or vhost, which takes a restart", path_));
    const proto::credentials& latest = found.protocol.credentials;
    if (are_equal(latest, accepted_)) {
        candidate_.reset();
    } else if (!candidate_ || !are_equal(latest, *candidate_)) {
        candidate_ = latest;
        prefers_candidate_ = true;
        is_refusal_reported_ = false;
        next_trial_at_ = {};
        trial_pause_ = trial_pause_min;
    }
}

const proto::credentials& credential_store::for_login() {
    reload();
    return candidate_ && prefers_candidate_ ? *candidate_ : accepted_;
}

bool credential_store::start_trial(time_point now) {
    reload();
    if (!candidate_ || now < next_trial_at_)
        return false;
    next_trial_at_ = now + trial_pause_;
    trial_pause_ = std::min(2 * trial_pause_, trial_pause_max);
    prefers_candidate_ = true;
    return true;
}

void credential_store::on_accepted(const proto::credentials& used) {
    if (!candidate_ || !are_equal(used, *candidate_))
        return;
    const std::string old_user = std::exchange(accepted_, used).user;
    candidate_.reset();
    if (accepted_.user == old_user)
        return log_.info(std::format("using the new credentials in {}", path_));
    log_.warning(
        std::format("using the new credentials in {} for new connections, but open ones "
                    "keep the old user '{}'; restart this process before you delete that user",
                    path_, old_user));
}

bool credential_store::on_refused(const proto::credentials& used, const error& refusal) {
    prefers_candidate_ = !candidate_ || !are_equal(used, *candidate_);
    if (!prefers_candidate_ && !std::exchange(is_refusal_reported_, true))
        log_.warning(std::format(
            "login refused with the new credentials in {}, so the old ones stay for now: {}", path_,
            refusal.what()));
    return candidate_.has_value();
}

} // namespace taskwire::tools
