#pragma once

#include <concepts>
#include <exception>
#include <format>
#include <memory>
#include <ostream>
#include <string>
#include <system_error>

#include <taskwire/error.hpp>
#include <taskwire/proto/event.hpp>

namespace taskwire {

using proto::close_reason;
using proto::close_scope;

/// What a failed operation reports: the code and, if its channel or connection died, why.
struct [[nodiscard]] failure {
    std::error_code code;
    std::shared_ptr<const close_reason> reason{};
    /// The broker closed the connection for this very request: sent again it would do so again.
    bool is_cause = false;

    explicit operator bool() const { return static_cast<bool>(code); }
};

/// The reason of a failure, made from its code when it has none.
inline close_reason reason_of(const failure& what) {
    return what.reason ? *what.reason : close_reason{what.code, {}, false, {}};
}

/// One line: the broker's text if there is one, else the code's message.
std::string describe(const failure& what);
std::string describe(const close_reason& reason);

/// What awaitables and futures throw. `what()` carries the broker's text.
class error : public std::system_error {
  public:
    explicit error(const failure& what);

    const char* what() const noexcept override { return text_->c_str(); }
    /// Why the channel or connection died, or what is wrong with the request itself; nullptr when
    /// the code says it all.
    const close_reason* reason() const noexcept { return reason_.get(); }

  private:
    std::shared_ptr<const close_reason> reason_;
    std::shared_ptr<const std::string> text_; ///< shared: copying an exception must not throw
};

namespace detail {

template <class Error>
concept printable_error =
    std::same_as<Error, failure> || std::same_as<Error, close_reason> || std::same_as<Error, error>;

/// Errors convert to this, so that a program's own overloads win: see `enum_name`.
class printed_error {
  public:
    template <printable_error Error>
    printed_error(const Error& fault) {
        if constexpr (std::same_as<Error, error>)
            text_ = fault.what();
        else
            text_ = describe(fault);
    }

    const std::string& text() const { return text_; }

  private:
    std::string text_;
};

} // namespace detail

/// Prints a `failure` or a `close_reason` like `describe`, and an `error` like its `what`.
template <class = void>
std::ostream& operator<<(std::ostream& stream, const detail::printed_error& fault) {
    return stream << fault.text();
}

namespace proto {
using taskwire::operator<<;
} // namespace proto

namespace detail {
std::exception_ptr to_exception(const failure& what);
/// A failure with a text of ours.
failure failure_with(std::error_code code, std::string text);
/// What a `close` reports once its channel or connection has ended for this reason, which may be
/// null. It fails only if acknowledgements were left unread.
failure close_outcome(const std::shared_ptr<const close_reason>& reason);
/// True if a request has failed only because the broker or the queue is unavailable.
bool is_outage(const failure& answer);
/// The text of an exception of any type.
std::string what_of(const std::exception_ptr& thrown);
} // namespace detail

} // namespace taskwire

template <taskwire::detail::printable_error Error>
struct std::formatter<Error> : taskwire::detail::text_formatter<taskwire::detail::printed_error> {};
