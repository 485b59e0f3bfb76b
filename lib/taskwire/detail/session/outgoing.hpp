#pragma once

#include <algorithm>
#include <concepts>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <taskwire/body_view.hpp>
#include <taskwire/detail/async/body_pool.hpp>
#include <taskwire/detail/session/publish_defaults.hpp>
#include <taskwire/proto/buffers.hpp>
#include <taskwire/proto/encoded_method.hpp>
#include <taskwire/proto/message_head.hpp>

namespace taskwire::detail {

/// A body to be published: a view that lives for the call, or a string or block that may be moved
/// away.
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
    explicit offered_body(proto::byte_buffer&& body) : bytes_(body.view()), block_(&body) {}

    std::size_t size() const { return bytes_.size(); }
    std::string_view bytes() const { return bytes_; }
    bool is_large() const { return proto::output_queue::is_large(bytes_.size()); }
    /// What may be moved away, or null.
    std::string* given_string() const { return given_; }
    proto::byte_buffer* given_block() const { return block_; }

  private:
    std::string_view bytes_;
    std::string* given_ = nullptr;
    proto::byte_buffer* block_ = nullptr;
};

/// A message to be published that owns its bytes, or the reason why it cannot be sent.
///
/// All are in one block, but for a large body, which is never copied twice.
class outgoing {
  public:
    outgoing() = default;
    outgoing(const spec::basic::publish& method, const spec::basic::properties& given_properties,
             offered_body body, const body_pool& pool = {})
        : body_size_(body.size()),
          is_mandatory_(method.mandatory),
          is_immediate_(method.immediate) {
        const published_properties published{method, given_properties};
        const auto& properties = published.get();
        const auto method_size = wire::measure(method);
        const auto list_size = wire::measure(properties);
        const auto& faulty = method_size.fault != errc{} ? method_size : list_size;
        fault_ = faulty.fault;
        if (fault_ != errc{}) {
            text_ = std::make_unique<std::string>(
                proto::fault_text(spec::basic::publish::name, faulty));
            return;
        }
        method_size_ = method_size.size;
        head_size_ = method_size_ + 2 + list_size.size;
        if (body.is_large() && body.given_string() != nullptr)
            text_ = std::make_unique<std::string>(std::move(*body.given_string()));
        else if (body.is_large())
            copy_ = pool.copy(body.bytes());
        const auto copied = body.is_large() ? std::string_view{} : body.bytes();
        bytes_ = std::make_unique_for_overwrite<char[]>(head_size_ + copied.size());
        char* to = wire::encode_properties(wire::encode(bytes_.get(), method), properties);
        std::copy(copied.begin(), copied.end(), to);
    }

    /// A message that cannot be sent.
    outgoing(errc why, std::string text)
        : text_(std::make_unique<std::string>(std::move(text))), fault_(why) {}

    errc fault() const { return fault_; }
    /// Which field is at fault, or what else.
    const std::string& fault_text() const { return *text_; }
    std::string_view body() const {
        if (copy_)
            return copy_->block.view();
        return text_ ? std::string_view{*text_}
                     : std::string_view{bytes_.get() + head_size_, body_size_};
    }
    /// The body, to be sent for the last time.
    offered_body last_body() {
        if (copy_)
            return offered_body{std::move(copy_->block)};
        return text_ ? offered_body{std::move(*text_)} : offered_body{body()};
    }

    bool is_immediate() const { return is_immediate_; }
    /// A view into this message.
    proto::message_head head() const {
        return {{bytes_.get(), method_size_},
                {bytes_.get() + method_size_, head_size_ - method_size_},
                is_mandatory_};
    }

  private:
    std::unique_ptr<char[]> bytes_;     ///< the method's arguments, the property list, a small body
    std::unique_ptr<std::string> text_; ///< a large body that was given; or what is wrong
    pooled_body::pointer copy_;         ///< any other large body
    std::size_t method_size_ = 0;
    std::size_t head_size_ = 0; ///< of arguments and property list
    std::size_t body_size_ = 0;
    errc fault_{};
    bool is_mandatory_ = false;
    bool is_immediate_ = false;
};

} // namespace taskwire::detail
