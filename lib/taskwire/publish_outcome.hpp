#pragma once

#include <cassert>
#include <concepts>
#include <format>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <taskwire/detail/async/unread_failures.hpp>
#include <taskwire/detail/session/outgoing.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/refusal.hpp>

namespace taskwire {

class publish_outcome;
template <class Result>
class observation;

namespace detail {
class publisher_core;
/// Null unless the outcome is a failure that is reported if it stays unread. This does not read it.
inline failure_notice* notice_of(const publish_outcome& outcome);
void end_with_copy(observation<publish_outcome>& observation, const publish_outcome& outcome);
} // namespace detail

/// The outcome of a published message: always one of the five of `proto::outcome`.
///
/// `status`, `confirmed`, `retryable`, `code`, `text`, printing and `publish_again` read an outcome
/// and its copies: see `publisher_options::report_unread_failures`.
class publish_outcome {
  public:
    using kind = proto::outcome;

    publish_outcome() = default;
    explicit publish_outcome(kind what) : kind_(what) {}
    publish_outcome(kind what, std::error_code code, std::string text)
        : kind_(what),
          code_(code),
          details_(std::make_shared<details>(details{std::move(text), {}, {}})) {}

    /// Which of the five outcomes it is.
    kind status() const {
        mark_read();
        return kind_;
    }
    /// The same as `status`.
    kind what() const { return status(); }
    bool confirmed() const { return status() == kind::confirmed; }
    /// Can publishing the same message again succeed, on this publisher or another one? False if it
    /// is confirmed, or if the message or the broker's configuration has to change first.
    bool retryable() const {
        if (status() != kind::refused)
            return kind_ == kind::nacked || kind_ == kind::unknown;
        return !(details_ && details_->is_blamed) && !proto::is_invalid_message(code_);
    }
    /// It was sent again after a lost connection or another message's rejection, so the broker may
    /// have it twice: see `on_loss::publish_again`.
    bool may_be_duplicated() const { return may_be_duplicated_; }
    std::error_code code() const {
        mark_read();
        return code_;
    }
    /// The broker's text or ours, in one line; empty when confirmed.
    const std::string& text() const& {
        static const std::string none;
        mark_read();
        return details_ ? details_->text : none;
    }
    /// A temporary outcome returns a string of its own.
    std::string text() const&& { return text(); }

  private:
    friend class detail::publisher_core;
    friend class publisher;
    friend detail::failure_notice* detail::notice_of(const publish_outcome& outcome);
    friend void detail::end_with_copy(observation<publish_outcome>&, const publish_outcome&);

    /// Of a message that was not confirmed.
    struct details {
        std::string text;
        std::unique_ptr<detail::outgoing> message; ///< for `publisher::publish_again`
        std::unique_ptr<detail::failure_notice> notice;
        bool is_blamed = false; ///< by the broker, for the end of a channel
    };

    void mark_read() const {
        if (auto* const notice = detail::notice_of(*this)) [[unlikely]]
            notice->mark_read();
    }

    void keep(std::unique_ptr<detail::outgoing> message, const detail::body_pool& pool) {
        assert(details_);
        message->own_body(pool);
        details_->message = std::move(message);
    }
    /// Null if there is none. Copies of an outcome share the message.
    std::unique_ptr<detail::outgoing> take_message() const {
        mark_read();
        return details_ ? std::move(details_->message) : nullptr;
    }

    kind kind_ = kind::unknown;
    bool may_be_duplicated_ = false;
    std::error_code code_;
    std::shared_ptr<details> details_; ///< shared, so that an outcome is cheap to move
};

namespace detail {

inline failure_notice* notice_of(const publish_outcome& outcome) {
    return outcome.details_ ? outcome.details_->notice.get() : nullptr;
}

/// An outcome converts to this, so that a program's own overloads win: see `enum_name`.
class printed_outcome {
  public:
    printed_outcome(const publish_outcome& outcome) : outcome_(&outcome) {}
    std::string text() const;

  private:
    const publish_outcome* outcome_;
};

} // namespace detail

using proto::to_string;

/// An outcome in one line: "confirmed", or its status and its text, as in "returned: NO_ROUTE".
std::string to_string(detail::printed_outcome printed);
/// Prints the same line.
std::ostream& operator<<(std::ostream& stream, detail::printed_outcome printed);

} // namespace taskwire

template <std::same_as<taskwire::publish_outcome> Outcome>
struct std::formatter<Outcome>
    : taskwire::detail::text_formatter<taskwire::detail::printed_outcome> {};
