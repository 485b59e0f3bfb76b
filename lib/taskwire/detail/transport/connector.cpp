#include <taskwire/detail/transport/connector.hpp>

#if !defined(_WIN32)
#include <fcntl.h>
#include <unistd.h>
#endif

#include <algorithm>
#include <cassert>
#include <string>
#include <system_error>

#include <asio/post.hpp>

#include <taskwire/detail/async/callback_host.hpp>
#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/async/process.hpp>
#include <taskwire/dial.hpp>
#include <taskwire/error.hpp>

namespace taskwire::detail {
namespace {

/// A program that this one starts would keep the connection open after our end.
void keep_from_children(tcp_socket& socket) {
#if defined(_WIN32)
    const SOCKET native = socket.native_handle();
    ::SetHandleInformation(reinterpret_cast<HANDLE>(native), HANDLE_FLAG_INHERIT, 0);
#else
    ::fcntl(socket.native_handle(), F_SETFD, FD_CLOEXEC);
#endif
}

} // namespace

native_socket::~native_socket() {
    if (!handle_)
        return;
#if defined(_WIN32)
    ::closesocket(*handle_);
#else
    const cancellation_deferred uninterrupted;
    ::close(*handle_);
#endif
}

/// Reading and writing are the same for every family, and nobody asks for the socket's address.
void native_socket::release_to(tcp_socket& to, asio_error& fault) {
    if (handle_)
        to.assign(asio::ip::tcp::v4(), *handle_, fault);
    if (fault)
        return;
    handle_.reset();
#if defined(SO_NOSIGPIPE) // on macOS, Asio sets it only for the sockets that it opens itself
    const int is_enabled = 1;
    ::setsockopt(to.native_handle(), SOL_SOCKET, SO_NOSIGPIPE, &is_enabled, sizeof is_enabled);
#endif
}

connector::connector(const strand& executor, endpoint where, const connect_options& options,
                     done_callback done, const callback_host* host)
    : strand_(executor),
      where_(std::move(where)),
      tls_options_(options.tls),
      timeout_(options.connect_timeout),
      host_(host),
      dial_(options.dial ? std::make_shared<decltype(options.dial)>(options.dial) : nullptr),
      done_(std::move(done)),
      resolver_(executor),
      timer_(executor),
      next_(executor) {}

void connector::start(addresses known) {
    if (dial_)
        return dial();
    addresses_ = std::move(known);
    asio_error is_name;
    const auto numeric = asio::ip::make_address(where_.host, is_name);
    if (addresses_.empty() && !is_name)
        addresses_.emplace_back(numeric, where_.port);
    if (addresses_.empty())
        return resolve();
    stage_ = stage::connecting;
    connect_next();
}

/// Posted: the user's code never runs inside a transition.
void connector::dial() {
    stage_ = stage::dialling;
    arm_timer();
    dialling_ = std::make_shared<dial_state>(host_ != nullptr ? host_->make_dial_strand() : strand_,
                                             strand_, where_, weak_from_this());
    auto call = [state = dialling_, dial = dial_] {
        if (state->is_given_up)
            return;
        const dial_attempt attempt{state};
        try {
            (*dial)(attempt);
        } catch (...) {
            attempt.failed(std::current_exception());
        }
    };
    if (host_ != nullptr)
        host_->run_dial(std::move(call));
    else
        asio::post(strand_, std::move(call));
}

void connector::on_dialled(native_socket connected) {
    tcp_socket socket{strand_};
    asio_error fault;
    connected.release_to(socket, fault);
    if (fault)
        return on_dialled(diagnosis{fault, "the socket cannot be taken over"});
    keep_from_children(socket);
    use(std::move(socket));
}

void connector::on_dialled(std::shared_ptr<own_stream> connected) {
    if (where_.tls)
        return on_dialled(diagnosis{errc::tls_options_refused,
                                    "TLS needs a socket from dial; for a stream use amqp://"});
    finish({}, stream{std::move(connected)});
}

void connector::on_dialled(const diagnosis& fault) {
    const auto text = fault.text.empty() ? std::string{} : ": " + fault.text;
    finish({fault.code, "cannot dial " + to_string(where_) + text}, stream{strand_});
}

void connector::stop_dialling() {
    if (!dialling_)
        return;
    dialling_->waiting.reset();
    dialling_->is_given_up = true;
    const auto state = std::move(dialling_);
    asio::post(state->executor, [state] {
        if (!state->is_answered)
            state->give_up.emit(asio::cancellation_type::terminal);
    });
}

void connector::resolve() {
    arm_timer();
    auto on_resolved =
        [self = shared_from_this()](std::error_code fault,
                                    const asio::ip::tcp::resolver::results_type& found) {
            if (!self->done_)
                return;
            if (fault)
                return self->fail(fault);
            for (const auto& each : found)
                if (self->addresses_.size() < address_count_max)
                    self->addresses_.push_back(each.endpoint());
            self->stage_ = stage::connecting;
            self->connect_next();
        };
    try {
        const signals_blocked meanwhile; // Asio starts its resolver thread in here
        resolver_.async_resolve(where_.host, std::to_string(where_.port), std::move(on_resolved));
    } catch (const asio_exception& why) { // there is no thread to be had for it
        asio::post(strand_, [self = shared_from_this(), fault = why.code()] {
            if (self->done_)
                self->fail(fault);
        });
    }
}

void connector::connect_next() {
    const auto which = attempts_.size();
    assert(which < addresses_.size());
    arm_timer();
    attempts_.emplace_back(strand_).async_connect(
        addresses_[which], [self = shared_from_this(), which](std::error_code fault) {
            if (self->done_ && self->stage_ == stage::connecting)
                self->on_connected(which, fault);
        });
    if (attempts_[which].is_open())
        keep_from_children(attempts_[which]);
    if (attempts_.size() == addresses_.size())
        return;
    next_.expires_after(stagger);
    next_.async_wait([self = shared_from_this(), which](std::error_code fault) {
        if (!fault && self->done_ && self->stage_ == stage::connecting &&
            self->attempts_.size() == which + 1)
            self->connect_next();
    });
}

void connector::on_connected(std::size_t which, std::error_code fault) {
    if (fault) {
        asio_error ignored;
        attempts_[which].close(ignored);
        if (attempts_.size() < addresses_.size())
            return connect_next();
        if (std::ranges::none_of(attempts_, &tcp_socket::is_open))
            fail(fault);
        return;
    }
    auto connected = std::move(attempts_[which]);
    addresses untried;
    for (std::size_t i = 0; i < addresses_.size(); ++i)
        if (i != which && (i >= attempts_.size() || attempts_[i].is_open()))
            untried.push_back(addresses_[i]);
    addresses_ = std::move(untried);
    attempts_.clear();
    next_.cancel();
    use(std::move(connected));
}

void connector::use(tcp_socket connected) {
    asio_error ignored; // the connection also works with Nagle's delay
    connected.set_option(asio::ip::tcp::no_delay{true}, ignored);
    if (where_.tls)
        secure(std::move(connected));
    else
        finish({}, stream{std::move(connected)});
}

void connector::secure(tcp_socket connected) {
    stage_ = stage::securing;
    arm_timer();
    diagnosis why;
    secured_ = tls_stream::create(std::move(connected), tls_options_, where_.host, why);
    if (!secured_)
        return finish(why, stream{strand_});
    secured_->async_handshake([self = shared_from_this()](const diagnosis& fault) {
        if (!self->done_)
            return;
        if (!fault)
            return self->finish({}, stream{std::move(self->secured_)});
        // The address, and what is known about it.
        const auto text = fault.text.empty() ? std::string{} : ": " + fault.text;
        if (fault.code.category() == taskwire_category())
            self->finish({fault.code, to_string(self->where_) + text}, stream{self->strand_});
        else
            self->finish({errc::tls_failed, to_string(self->where_) +
                                                " hung up in the TLS handshake (" +
                                                fault.code.message() + ")"},
                         stream{self->strand_});
    });
}

void connector::arm_timer() {
    timer_.expires_at(deadline_after(timeout_));
    timer_.async_wait([self = shared_from_this()](std::error_code fault) {
        if (!fault && self->done_)
            self->on_timeout();
    });
}

void connector::on_timeout() {
    if (stage_ == stage::connecting && attempts_.size() < addresses_.size())
        return connect_next();
    if (stage_ != stage::securing)
        return fail(make_error_code(asio::error::timed_out));
    finish({errc::handshake_timed_out, to_string(where_) + " did not finish the TLS handshake"},
           stream{strand_});
}

void connector::fail(std::error_code fault) {
    addresses_.clear(); // all were tried
    finish({fault, "cannot connect to " + to_string(where_)}, stream{strand_});
}

void connector::finish(const diagnosis& fault, stream opened) {
    auto done = std::move(done_);
    release();
    done(fault, std::move(opened), std::move(addresses_));
}

void connector::cancel() {
    done_ = {};
    release();
}

/// Cancels all pending operations of this attempt and closes its sockets.
void connector::release() {
    stop_dialling();
    timer_.cancel();
    next_.cancel();
    resolver_.cancel();
    attempts_.clear();
    if (secured_)
        secured_->close();
}

} // namespace taskwire::detail
