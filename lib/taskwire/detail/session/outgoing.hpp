#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/body_view.hpp>
#include <taskwire/detail/async/body_pool.hpp>
#include <taskwire/detail/session/publish_defaults.hpp>
#include <taskwire/proto/buffers.hpp>
#include <taskwire/proto/message_head.hpp>

namespace taskwire::detail {

/// A body that stays unchanged for as long as its `owner` lives. Without an owner it is borrowed,
/// and lives until its message has an outcome.
struct shared_body {
    std::string_view bytes;
    std::shared_ptr<const void> owner;
};

/// A body to be published: a view that lives for the call, a string that may be moved away, or a
/// body whose ownership can be shared.
class offered_body {
  public:
    template <class Body>
        requires std::constructible_from<std::string_view, Body&>
    explicit offered_body(Body&& body) : bytes_(text_of(body)) {
        if constexpr (std::same_as<Body, std::string>)
            given_ = &body;
    }
    template <byte_range Body>
        requires(!std::constructible_from<std::string_view, Body&> &&
                 !std::constructible_from<std::string, Body>)
    explicit offered_body(Body&& body) : bytes_(body_view{body}) {}
    /// Whatever else converts to a string, such as a path. `converted` lives as long as the call.
    template <class Body>
        requires(!std::constructible_from<std::string_view, Body&> &&
                 std::constructible_from<std::string, Body>)
    explicit offered_body(Body&& body, std::string&& converted = {})
        : bytes_(converted = std::string(std::forward<Body>(body))), given_(&converted) {}
    explicit offered_body(const shared_body& body) : bytes_(body.bytes), shared_(&body) {}

    std::size_t size() const { return bytes_.size(); }
    std::string_view bytes() const { return bytes_; }
    bool is_large() const { return proto::output_queue::is_large(bytes_.size()); }
    /// The string that may be moved from, or null. It is also null if the string is mostly spare
    /// capacity. The limits on buffered bytes count only sizes, so such a string has to be copied.
    std::string* given_string() const {
        return given_ != nullptr && given_->capacity() / 2 <= given_->size() ? given_ : nullptr;
    }
    /// The body if its ownership can be shared beyond the call, or null.
    const shared_body* shared() const { return shared_; }

  private:
    std::string_view bytes_;
    std::string* given_ = nullptr;
    const shared_body* shared_ = nullptr;
};

/// A message to be published that owns its bytes, or the reason why it cannot be sent.
///
/// The method, the properties and a small body are stored in one block. A large body is stored
/// separately, copied at most once, and shared with the output queue. It is borrowed instead of
/// copied only if the caller waits for the outcome.
class outgoing {
  public:
    outgoing() = default;
    outgoing(const spec::basic::publish& method, const spec::basic::properties& properties,
             const offered_body& body, const body_pool& pool = {}) {
        assign(method, properties, body, pool);
    }
    /// A message that cannot be sent.
    outgoing(errc fault, std::string text) { assign_fault(fault, std::move(text)); }

    /// Replaces the message, and reuses its block. It encodes the `published_head`.
    void assign(const spec::basic::publish& method, const spec::basic::properties& properties,
                const offered_body& body, const body_pool& pool);
    /// Copies a borrowed body.
    void own_body(const body_pool& pool);
    /// Keeps only the block, for `assign`.
    void release_body() { body_ = {}; }

    errc fault() const { return fault_; }
    /// The details of `fault`, such as the name of the invalid field.
    std::string fault_text() const { return std::string{body_.bytes}; }
    std::string_view body() const { return body_.bytes; }
    offered_body offer_body() const { return offered_body{body_}; }

    bool is_immediate() const { return is_immediate_; }
    /// A view into this message.
    proto::message_head head() const {
        return {{block_.data(), method_size_},
                {block_.data() + method_size_, list_size_},
                is_mandatory_};
    }

  private:
    void assign_fault(errc fault, std::string text);

    proto::byte_buffer block_; ///< the method's arguments, the property list, a small body
    shared_body body_;         ///< holds the text of the fault if there is one
    std::size_t list_size_ = 0;
    std::uint16_t method_size_ = 0;
    errc fault_{};
    bool is_mandatory_ = false;
    bool is_immediate_ = false;
};

} // namespace taskwire::detail
