#include <taskwire/detail/session/session.hpp>

#include <taskwire/detail/async/callback_host.hpp>

/// Asks the credentials provider, and renews the secret of an open connection.
namespace taskwire::detail {

void session::ask_provider(const decltype(connect_options::credentials_provider)& provider,
                           callback<std::error_code, const proto::credentials&> done) {
    proto::credentials fetched = options_.protocol.credentials;
    fetched.expires_at.reset();
    if (host_ != nullptr)
        return host_->fetch_credentials(provider, fetched, std::move(done));
    const std::error_code fault = provider(fetched);
    done(fault, fetched);
}

/// Waits for half of the remaining time. That leaves room for further tries if the provider fails,
/// or still has the old token in its cache.
void session::renew_before_expiry() {
    const auto& expiry = options_.protocol.credentials.expires_at;
    const auto present = std::chrono::system_clock::now();
    if (expiry && *expiry > present)
        renew_after((std::min(*expiry, present + std::chrono::days{365}) - present) / 2);
}

void session::renew_after(duration pause) {
    if (!options_.credentials_provider || has_ended() || renewable_from_ == never)
        return;
    renewal_timer_.expires_at(std::max(now() + pause, renewable_from_));
    renewal_timer_.async_wait([self = running()](std::error_code stopped) {
        if (!stopped && !self->has_ended() && std::exchange(self->renewable_from_, never) != never)
            self->renew();
    });
}

/// No operation waits for a renewal, so the provider's exception must not fail one.
void session::renew() {
    const auto thrown = std::make_shared<failure>();
    const auto guarded = [thrown,
                          provider = options_.credentials_provider](proto::credentials& login) {
        try {
            return provider(login);
        } catch (const std::exception& problem) {
            *thrown = failure_with(make_error_code(std::errc::operation_canceled),
                                   std::string{"credentials_provider threw: "} + problem.what());
            return thrown->code;
        }
    };
    ask_provider(guarded, [self = running(), thrown](std::error_code fault,
                                                     const proto::credentials& fetched) {
        self->on_renewal(*thrown ? *thrown : failure{fault}, fetched);
    });
}

void session::on_renewal(const failure& fault, const proto::credentials& fetched) {
    if (has_ended())
        return;
    const proto::credentials& used = options_.protocol.credentials;
    const bool is_unchanged =
        fetched.password.empty() || (fetched.expires_at && fetched.expires_at == used.expires_at);
    if (fault || is_unchanged)
        return end_renewal(fault);
    const spec::connection::update_secret method{fetched.password, "the token expires"};
    request({}, proto::encode_method(method), 0,
            [this, expiry = fetched.expires_at](const failure& update_fault,
                                                const proto::event::reply*) {
                if (!update_fault)
                    options_.protocol.credentials.expires_at = expiry;
                end_renewal(update_fault);
            });
}

void session::end_renewal(const failure& what) {
    constexpr std::chrono::seconds interval_min{1};
    if (what)
        log(queue(), log_level::warning, "cannot renew the secret: " + describe(what));
    renewable_from_ = now() + interval_min;
    renew_before_expiry();
}

} // namespace taskwire::detail
