#include <queues/broker/connection_pool.hpp>

#include <common/io/escalate.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/hang_up_retries.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <algorithm>
#include <array>
#include <utility>
#include <variant>
#include <vector>

namespace taskwire::tools {

namespace {

/// How long to wait for connection.close-ok. The broker sends none while the connection is blocked,
/// or while a request still waits for a queue's leader.
constexpr std::chrono::seconds close_time_max{1};
constexpr std::chrono::seconds control_idle_time{5};
/// How long a purpose shares a connection before it tries again to open its own. The attempts are
/// spaced out because the broker logs each refusal.
constexpr std::chrono::seconds sharing_time{30};
/// How often to try to connect at the broker's connection limit. A refusal is often temporary,
/// because workers open a second connection for a moment.
constexpr int connect_count_max = 7;
constexpr std::chrono::milliseconds connect_pause{500};
constexpr std::chrono::milliseconds channel_count_lag{200};
/// For this long after the first refusal of a channel, requests can still fail because they were
/// sent before the optional channels had closed.
constexpr std::chrono::seconds release_time_max{2};
constexpr std::chrono::seconds credentials_interval{1};
/// The request timeout of the probe connection. It exceeds the minute for which RabbitMQ 4 holds a
/// request to a queue on a dead node, with the request's channel still open. Source: RabbitMQ
/// 4.3.5, rabbit_amqqueue.erl, with/4.
constexpr std::chrono::seconds probe_time_max{90};

/// The suffix of a connection's name, indexed by purpose.
constexpr std::array name_suffixes{"",           " (replies)",   " (copies)",
                                   " (copies)",  " (roll call)", " (probe)",
                                   " (permits)", " (login)"};

} // namespace

connection_pool::connection_pool(const strand& executor, connect_options broker_options,
                                 const shared_options& shared, reporter& log)
    : strand_(executor),
      broker_(std::move(broker_options)),
      log_(log),
      fails_at_once_(shared.reconnect &&
                     shared.reconnect->at_most == std::chrono::milliseconds::zero()),
      credentials_(broker_, shared.url_file, log),
      credentials_timer_(executor),
      idle_timer_(executor) {}

bool connection_pool::is_current(purpose use, const connection_ptr& connection) const {
    const slot& own_slot = slot_of(use);
    return connection && connection == own_slot.connection && connection->is_open() &&
           clock::now() < own_slot.shares_until.value_or(clock::time_point::max());
}

bool connection_pool::is_blocked(purpose use) const {
    const connection_ptr& connection = slot_of(use).connection;
    return connection && connection->is_blocked && connection->is_open();
}

const std::string& connection_pool::user(purpose use) const {
    const connection_ptr& connection = slot_of(use).connection;
    return (connection && connection->is_open() ? connection->login : credentials_.accepted()).user;
}

// --- opening

asio::awaitable<client> connection_pool::open_client(purpose use, client_options options) {
    co_await connect_or_share(use, sharing::allowed, &options);
    const client opened = slot_of(use).connection->recovering;
    if (use == purpose::main)
        main_ = opened;
    co_return opened;
}

asio::awaitable<client> connection_pool::open_main() {
    client_options options;
    options.recovery.start_for = options.recovery.reconnect_for = std::chrono::milliseconds::zero();
    return open_client(purpose::main, std::move(options));
}

asio::awaitable<connection_ptr> connection_pool::connection_for(purpose use, sharing rule) {
    slot& own_slot = slot_of(use);
    const async_mutex::guard turn = co_await own_slot.connecting.lock();
    // The shared connection is reconnecting, and the broker is at its connection limit. Fail now: a
    // new connection could take the only free place, and lock the shared connection out.
    if (own_slot.shares_until && own_slot.has_met_limit && own_slot.connection &&
        own_slot.connection->is_reconnecting())
        throw error(failure{make_error_code(errc::connection_lost)});
    if (!is_current(use, own_slot.connection) || (own_slot.shares_until && rule == sharing::never))
        co_await connect_or_share(use, rule, nullptr);
    own_slot.connection->used_at = clock::now();
    watch_idle_time();
    co_return own_slot.connection;
}

/// Opens a connection for `use`. If the broker refuses it, this function decides whether to try
/// again, share another purpose's connection, or throw.
asio::awaitable<void> connection_pool::connect_or_share(purpose use, sharing rule,
                                                        const client_options* recovery) {
    slot& own_slot = slot_of(use);
    const bool retries_by_itself =
        recovery != nullptr && recovery->recovery.start_for != std::chrono::milliseconds::zero();
    // Retry even with --reconnect no if a connection is open: giving up would not end the program,
    // but make it share that connection.
    const bool retries_hang_ups = !retries_by_itself && (!fails_at_once_ || find_host(use));
    wake_up pause(strand_);
    for (int count = 1;; ++count) {
        const auto attempt = std::make_shared<pooled_connection>();
        try {
            if (retries_hang_ups)
                co_await connect_despite_hang_ups(use, attempt, recovery);
            else
                co_await connect(use, attempt, recovery);
            own_slot.connection = attempt;
            own_slot.shares_until.reset();
            watch_credentials();
            co_return;
        } catch (const error& fault) {
            if (is_login_refused(fault) && credentials_.on_refused(attempt->login, fault) &&
                count == 1)
                continue;
            own_slot.has_met_limit = kind_of(fault) == refusal_kind::connection_limit;
            const connection_ptr host = find_host(use);
            if (own_slot.is_closed || (host && rule == sharing::never))
                throw;
            if (host) {
                own_slot.connection = host;
                own_slot.shares_until = clock::now() + sharing_time;
                if (own_slot.on_sharing)
                    own_slot.on_sharing(fault);
                co_return;
            }
            if (!own_slot.has_met_limit || retries_by_itself || count == connect_count_max)
                throw;
        }
        co_await pause.wait_for(connect_pause);
    }
}

/// Returns an open connection that `use` can share, or null. The control connection closes when
/// idle, so it is offered only if there is no main connection.
connection_ptr connection_pool::find_host(purpose use) const {
    for (const purpose each : {purpose::replies, main_ ? purpose::main : purpose::control}) {
        const connection_ptr& host = slot_of(each).connection;
        if (use != purpose::main && use != each && host && host->is_open())
            return host;
    }
    return nullptr;
}

asio::awaitable<table> connection_pool::server_properties() {
    client source = main_;
    if (!source || source.reason()) {
        const connection_ptr control = co_await connection_for(purpose::control);
        if (control->plain)
            co_return table(control->plain.server_properties());
        source = control->recovering;
    }
    co_return co_await source.server_properties();
}

asio::awaitable<void> connection_pool::connect_despite_hang_ups(purpose use, connection_ptr attempt,
                                                                const client_options* recovery) {
    hang_up_retries retries;
    wake_up timer(strand_);
    for (;;) {
        std::optional<std::chrono::milliseconds> pause;
        try {
            co_await connect(use, attempt, recovery);
            co_return;
        } catch (const error& fault) {
            pause = retries.on_failure(fault.code(), clock::now());
            if (!pause)
                throw;
        }
        co_await timer.wait_for(*pause);
    }
}

asio::awaitable<void> connection_pool::connect(purpose use, connection_ptr attempt,
                                               const client_options* recovery) {
    slot& own_slot = slot_of(use);
    try {
        auto token = asio::bind_cancellation_slot(own_slot.abort.slot(), asio::use_awaitable);
        if (!own_slot.is_closed)
            co_await asio::co_spawn(strand_, log_in(use, attempt, recovery), token);
    } catch (const std::system_error&) { // a cancellation need not be a taskwire::error
        if (!own_slot.is_closed)
            throw;
    }
    if (own_slot.is_closed)
        throw error(failure{make_error_code(errc::cancelled)});
    credentials_.on_accepted(attempt->login);
}

asio::awaitable<void> connection_pool::log_in(purpose use, connection_ptr attempt,
                                              const client_options* recovery) {
    const connect_options broker_options = options_for(use, attempt);
    if (recovery == nullptr) {
        attempt->plain = co_await connection::connect(strand_, broker_options);
        co_return;
    }
    client_options options = *recovery;
    options.connect = broker_options;
    options.recovery.retry_missing_bindings = false; // connection_watch reports them as given up
    options.on_event = [this, weak = std::weak_ptr(attempt),
                        report = recovery->on_event](const any_client_event& event) {
        if (const connection_ptr pooled = weak.lock())
            on_event(*pooled, event);
        if (report)
            report(event);
        if (const auto* lost = std::get_if<client_event::lost>(&event))
            make_room(to_error(lost->why));
    };
    attempt->recovering = co_await client::open(strand_, options);
    // A control channel is a publisher. A reconnect must not bring back the leases and pause
    // markers that it has declared, which other connections delete.
    attempt->recovering.shared().core()->ignore_member_requests();
}

connect_options connection_pool::options_for(purpose use, const connection_ptr& connection) {
    connect_options result = broker_;
    result.flush_timeout = std::chrono::milliseconds::max(); // see close_at_once
    result.protocol.connection_name += name_suffixes.at(static_cast<std::size_t>(use));
    if (use != purpose::main) {
        result.protocol.request_timeout = use == purpose::probe ? probe_time_max : answer_time_max;
        result.protocol.close_timeout = close_time_max;
    }
    const auto is_latest = [this](const endpoint& each) { return to_string(each) == latest_host_; };
    std::ranges::rotate(result.endpoints, std::ranges::find_if(result.endpoints, is_latest));
    result.on_connected = [this](const endpoint& host) { latest_host_ = to_string(host); };
    const std::weak_ptr weak = connection;
    result.credentials_provider = [this, weak](proto::credentials& login) {
        login = credentials_.for_login();
        if (const connection_ptr pooled = weak.lock())
            pooled->login = login;
        return std::error_code{};
    };
    result.on_blocked = [this, weak](bool is_blocked, std::string_view reason) {
        const connection_ptr pooled = weak.lock();
        if (!pooled)
            return;
        pooled->is_blocked = is_blocked;
        for (const slot& each : slots_)
            if (each.connection == pooled && each.on_blocked)
                each.on_blocked(is_blocked, reason);
    };
    return result;
}

void connection_pool::on_event(pooled_connection& connection, const any_client_event& event) {
    if (std::holds_alternative<client_event::lost>(event)) {
        connection.is_lost = true;
        connection.is_blocked = false;
        for (slot& each : slots_)
            if (each.shares_until) // try to stop sharing: this outage may have caused the refusal
                each.shares_until = clock::now();
    } else if (const auto* waiting = std::get_if<client_event::waiting>(&event)) {
        if (const error fault = to_error(waiting->why); is_login_refused(fault))
            credentials_.on_refused(connection.login, fault);
    } else if (std::holds_alternative<client_event::recovered>(event)) {
        connection.is_lost = false;
        credentials_.on_accepted(connection.login);
    }
}

// --- credentials that change

void connection_pool::watch_credentials() {
    if (credentials_.has_file() && !is_renewing_)
        credentials_timer_.ring_by(clock::now() + credentials_interval, [this] {
            asio::co_spawn(strand_, renew_credentials(), escalate);
        });
}

/// Sends changed credentials from --url-file to the open connections. The credentials are first
/// tested with a separate login, because the broker closes a connection whose new secret it
/// refuses.
asio::awaitable<void> connection_pool::renew_credentials() {
    is_renewing_ = true;
    if (credentials_.start_trial(clock::now())) {
        const auto trial = std::make_shared<pooled_connection>();
        try {
            co_await connect(purpose::login, trial, nullptr);
        } catch (const error& fault) {
            // The broker checks the connection limit only after a successful login.
            if (kind_of(fault) == refusal_kind::connection_limit)
                credentials_.on_accepted(trial->login);
            else if (is_login_refused(fault))
                credentials_.on_refused(trial->login, fault);
        }
    }
    for (const slot& each : slots_)
        co_await update_secret(each.connection);
    is_renewing_ = false;
    watch_credentials();
}

/// RabbitMQ's internal authentication backend ignores this request, so sending it a password does
/// no harm. Source: RabbitMQ 3.10 to 4.3, rabbit_access_control.erl, update_state/2.
asio::awaitable<void> connection_pool::update_secret(connection_ptr connection) {
    const proto::credentials latest = credentials_.accepted();
    if (!connection || !connection->is_open() || connection->is_blocked ||
        connection->login.user != latest.user || connection->login.password == latest.password)
        co_return;
    connection->login = latest;
    try {
        const broker_facts facts = co_await connection->facts();
        if (facts.has_update_secret)
            co_await connection->update_secret(latest.password, "the URL file has changed");
    } catch (const error& fault) { // the next login uses the new secret anyway
        log_.detail(std::string("cannot renew the secret of a connection: ") + fault.what());
    }
}

// --- closing

void connection_pool::close_soon() {
    constexpr std::chrono::milliseconds time_left{250};
    const connection_ptr& control = slot_of(purpose::control).connection;
    if (control && !control->has_publisher)
        control->used_at = clock::now() + time_left - control_idle_time;
    watch_idle_time();
}

void connection_pool::watch_idle_time() {
    const connection_ptr& control = slot_of(purpose::control).connection;
    if (!is_needed_ || !control || is_sharing(purpose::control))
        return;
    if (control.use_count() > 1 || is_needed_())
        control->used_at = clock::now();
    const clock::time_point end = control->used_at + control_idle_time;
    if (clock::now() >= end)
        take(purpose::control)->close();
    else
        idle_timer_.ring_by(end, [this] { watch_idle_time(); });
}

/// Removes the purpose's own connection from the pool, and returns it. Returns null if the purpose
/// has no connection, or only shares one.
connection_ptr connection_pool::take(purpose use) {
    const slot& own_slot = slot_of(use);
    if (own_slot.shares_until || !own_slot.connection)
        return nullptr;
    connection_ptr taken = own_slot.connection;
    taken->is_lost = true;
    for (slot& each : slots_)
        if (each.connection == taken)
            each.connection = nullptr;
    return taken;
}

asio::awaitable<void> connection_pool::disconnect(purpose use) {
    std::error_code ended; // an error means that the connection is closed already
    const connection_ptr taken = take(use);
    if (taken && taken->plain)
        co_await taken->plain.close(asio::redirect_error(asio::use_awaitable, ended));
    else if (taken)
        co_await close_at_once(taken->recovering, asio::redirect_error(asio::use_awaitable, ended));
}

void connection_pool::close(purpose use) {
    slot& own_slot = slot_of(use);
    if (std::exchange(own_slot.is_closed, true))
        return;
    own_slot.abort.emit(asio::cancellation_type::terminal);
    if (const connection_ptr taken = take(use))
        taken->close();
    own_slot.connection = nullptr;
}

void connection_pool::close() {
    idle_timer_.stop();
    credentials_timer_.stop();
    for (std::size_t each = 0; each < slots_.size(); ++each)
        close(static_cast<purpose>(each));
}

// --- channels

asio::awaitable<pooled_channel> connection_pool::open_channel(purpose use, sharing rule) {
    for (bool may_be_lost = is_current(use, slot_of(use).connection);; may_be_lost = false) {
        const connection_ptr connection = co_await connection_for(use, rule);
        try {
            const channel opened = co_await connection->open_channel();
            co_return pooled_channel{opened, connection};
        } catch (const error& fault) {
            connection->on_open_failed(fault);
            if (!may_be_lost || connection->is_open() || is_channel_limit(fault))
                throw;
        }
    }
}

bool connection_pool::make_room(const error& fault) {
    if (!is_channel_limit(fault) && fault.code() != errc::channels_exhausted)
        return false;
    short_since_ = short_since_.value_or(clock::now());
    if (on_channel_shortage_)
        on_channel_shortage_(fault);
    return !has_made_room();
}

bool connection_pool::has_made_room() const {
    return short_since_ && clock::now() >= *short_since_ + release_time_max;
}

asio::awaitable<bool> connection_pool::has_spare_channels(std::size_t count) {
    std::vector<pooled_channel> opened;
    try {
        while (opened.size() < count) {
            const pooled_channel next = co_await open_channel(purpose::roll_call, sharing::never);
            opened.push_back(next);
        }
    } catch (const error& fault) {
        log_.detail(std::string("no channels to spare: ") + fault.what());
    }
    co_await disconnect(purpose::roll_call);
    co_await await_closed_channels();
    co_return opened.size() == count;
}

asio::awaitable<void> connection_pool::await_closed_channels() const {
    wake_up timer(strand_);
    co_await timer.wait_for(channel_count_lag);
}

} // namespace taskwire::tools
