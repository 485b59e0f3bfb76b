#include <taskwire/detail/session/session.hpp>

#include <taskwire/detail/transport/connector.hpp>

/// From a list of endpoints to a login.
namespace taskwire::detail {

void session::start(operation_id operation, close_callback opened) {
    opened_.add(operation, std::move(opened));
    if (options_.endpoints.empty())
        return give_up_connecting(make_error_code(asio::error::invalid_argument),
                                  "no endpoint is given");
    try_host({});
}

/// The present endpoint, at these addresses if they are known.
void session::try_host(std::vector<asio::ip::tcp::endpoint> addresses) {
    const auto& name = options_.protocol.connection_name;
    queue().records().who =
        name + (name.empty() ? "" : " ") + to_string(options_.endpoints[endpoint_]);
    log(queue(), log_level::debug, "connecting");
    const auto attempt = std::make_shared<connector>(
        get_strand(), options_.endpoints[endpoint_], options_,
        [self = running()](const diagnosis& fault, stream opened, connector::addresses untried) {
            if (self->is_finished())
                return;
            self->untried_ = std::move(untried);
            if (fault)
                return self->try_next_host(fault);
            self->stream_ = std::move(opened);
            self->log_in();
        },
        host_);
    attempt_ = attempt;
    attempt->start(std::move(addresses));
}

bool session::has_more_hosts() const {
    return !untried_.empty() || endpoint_ + 1 < options_.endpoints.size();
}

/// The next address of this endpoint, else the next endpoint.
void session::try_next_host(const diagnosis& fault) {
    if (!has_more_hosts() || fault.is_final)
        return give_up_connecting(fault.code, fault.text);
    if (fault)
        log(queue(), log_level::error, describe(failure_with(fault.code, fault.text)));
    if (untried_.empty())
        ++endpoint_;
    try_host(std::exchange(untried_, {}));
}

/// A balancer accepts and hangs up when what is behind it is down, and a broker that shuts down
/// says so. A login that is refused here would be refused everywhere.
bool session::moves_on(const close_reason& why) {
    const bool is_refused = why.code == errc::login_refused ||
                            why.code == reply_code::access_refused ||
                            why.code == reply_code::not_allowed;
    if (state_ != state::running || opened_.empty() || is_refused || !has_more_hosts())
        return false;
    state_ = state::moving_on;
    timer_.cancel();
    armed_for_ = never;
    stream_.close();
    move_on_when_idle();
    return true;
}

/// The machine's memory is what the last host's stream reads to and writes from.
void session::move_on_when_idle() {
    if (pending_.read || pending_.write)
        return;
    asio::post(get_strand(), [self = running()] {
        if (self->state_ != state::moving_on)
            return;
        self->state_ = state::connecting;
        self->machine_ = self->new_machine();
        self->reason_ = nullptr;
        self->try_next_host({});
    });
}

void session::log_in() {
    if (!options_.credentials_provider)
        return on_credentials({});
    auto on_fetched = [self = running()](std::error_code fault, const proto::credentials& fetched) {
        self->options_.protocol.credentials = fetched;
        self->on_credentials(fault);
    };
    ask_provider(options_.credentials_provider, std::move(on_fetched));
}

void session::on_credentials(std::error_code fault) {
    if (is_finished()) // it was closed while the provider ran
        return;
    if (fault)
        return give_up_connecting(fault, "there are no credentials to log in with");
    state_ = state::running;
    machine_ = new_machine(); // the handshake's time begins now
    turn();
}

void session::give_up_connecting(std::error_code fault, std::string_view why) {
    machine_.on_lost(fault);
    reason_ =
        with_endpoint({.code = fault, .text = std::string{why}, .scope = close_scope::connection});
    drain_events();
    finish();
}

std::shared_ptr<const close_reason> session::with_endpoint(close_reason reason) const {
    if (endpoint_ < options_.endpoints.size())
        reason.endpoint = to_string(options_.endpoints[endpoint_]);
    return std::make_shared<const close_reason>(std::move(reason));
}

void session::stop_connecting() {
    if (const auto attempt = attempt_.lock())
        attempt->cancel();
}

} // namespace taskwire::detail
