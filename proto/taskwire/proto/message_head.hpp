#pragma once

#include <algorithm>
#include <cassert>
#include <optional>
#include <string_view>

#include <taskwire/proto/encoded_method.hpp>
#include <taskwire/spec.gen.hpp>
#include <taskwire/wire.hpp>

namespace taskwire::proto {

/// What a publish says of its message: the method's arguments and the properties, as structs or, if
/// they were encoded earlier, in wire form. It can override two properties of a struct, which is
/// cheaper than a changed copy.
///
/// *Lifetimes*: a view of what it is made from.
class message_head {
  public:
    message_head(const spec::basic::publish& method, const spec::basic::properties& properties)
        : method_(&method),
          properties_(&properties),
          headers_(properties.headers ? &*properties.headers : nullptr),
          delivery_mode_(properties.delivery_mode),
          is_mandatory_(method.mandatory) {}
    /// The list has its flags in front. Both must be valid.
    message_head(std::string_view arguments, std::string_view property_list, bool is_mandatory)
        : encoded_{arguments, property_list}, is_mandatory_(is_mandatory) {}

    bool is_encoded() const { return method_ == nullptr; }
    /// The next three calls need structs.
    table_view headers() const {
        assert(!is_encoded());
        return headers_ != nullptr ? *headers_ : table_view{};
    }
    void override_headers(const table_view& headers) {
        assert(!is_encoded());
        headers_ = &headers;
    }
    void override_delivery_mode(std::optional<delivery_mode_value> mode) {
        assert(!is_encoded());
        delivery_mode_ = mode;
    }

    bool is_mandatory() const { return is_mandatory_; }
    /// It borrows the names.
    spec::basic::publish method() const {
        if (is_encoded())
            return decoded<spec::basic::publish>(encoded_.arguments);
        return {std::string_view{method_->exchange}, std::string_view{method_->routing_key},
                method_->mandatory, method_->immediate};
    }
    spec::basic::properties properties() const {
        spec::basic::properties result;
        if (is_encoded()) {
            wire::reader in{encoded_.property_list, static_cast<std::size_t>(-1)};
            wire::decode_properties(in, result);
            return result;
        }
        result = *properties_;
        if (headers_ != nullptr)
            result.headers = *headers_;
        result.delivery_mode = delivery_mode_;
        return result;
    }

    /// Bytes in wire form, or why they cannot be sent.
    struct sizes {
        std::size_t arguments = 0;
        std::size_t property_list = 0;
        errc fault{};
    };
    TASKWIRE_INLINE sizes measure() const {
        if (is_encoded())
            return {encoded_.arguments.size(), encoded_.property_list.size(), errc{}};
        const auto arguments = wire::measure(*method_);
        const auto list = wire::measure(*properties_, overriding<wire::measurer>{{}, *this});
        return {arguments.size, 2 + list.size,
                arguments.fault != errc{} ? arguments.fault : list.fault};
    }
    TASKWIRE_INLINE char* store_arguments(char* to) const {
        return is_encoded() ? store(to, encoded_.arguments) : wire::encode(to, *method_);
    }
    TASKWIRE_INLINE char* store_property_list(char* to) const {
        if (is_encoded())
            return store(to, encoded_.property_list);
        return wire::encode_properties(to, *properties_, overriding<wire::encoder>{{}, *this});
    }

  private:
    struct wire_form {
        std::string_view arguments;
        std::string_view property_list;
    };

    /// Shows a visitor the head's own values in place of those in the struct.
    template <class Visitor>
    struct overriding : Visitor {
        TASKWIRE_INLINE void table_property(int flag, std::string_view name,
                                            const std::optional<shared_table>& /*headers*/) {
            Visitor::table_property(flag, name, head.headers_);
        }
        TASKWIRE_INLINE void octet_property(int flag, std::string_view name,
                                            const std::optional<delivery_mode_value>& /*mode*/) {
            Visitor::octet_property(flag, name, head.delivery_mode_);
        }
        using Visitor::octet_property;

        const message_head& head;
    };

    static char* store(char* to, std::string_view bytes) {
        return std::copy(bytes.begin(), bytes.end(), to);
    }

    const spec::basic::publish* method_ = nullptr; ///< as structs; both or none
    const spec::basic::properties* properties_ = nullptr;
    const table_view* headers_ = nullptr;
    union { // so that a head of structs does not spend time on clearing it
        wire_form encoded_;
    };
    std::optional<delivery_mode_value> delivery_mode_;
    bool is_mandatory_;
};

} // namespace taskwire::proto
