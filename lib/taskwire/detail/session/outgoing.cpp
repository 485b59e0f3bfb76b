#include <taskwire/detail/session/outgoing.hpp>

#include <algorithm>

#include <taskwire/printable.hpp>
#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::detail {
namespace {

shared_body share_text(std::string text) {
    auto owner = std::make_shared<const std::string>(std::move(text));
    return {*owner, std::move(owner)};
}

shared_body share_copy(std::string_view bytes, const body_pool& pool) {
    auto owner = pool.copy(bytes);
    return {owner->block.view(), std::move(owner)};
}

shared_body keep_large(const offered_body& body, const body_pool& pool) {
    if (const auto* const shared = body.shared())
        return *shared;
    if (auto* const text = body.given_string())
        return share_text(std::move(*text));
    return share_copy(body.bytes(), pool);
}

std::string name_culprit(const spec::basic::publish& method,
                         const spec::basic::properties& properties) {
    const auto arguments = wire::measure(method);
    return proto::fault_text(spec::basic::publish::name,
                             arguments.fault != errc{} ? arguments : wire::measure(properties));
}

} // namespace

void outgoing::assign(const spec::basic::publish& method, const spec::basic::properties& properties,
                      const offered_body& body, const body_pool& pool) {
    const auto head = published_head(method, properties);
    const auto sizes = head.measure();
    if (sizes.fault != errc{})
        return assign_fault(sizes.fault, name_culprit(method, properties));
    if (has_invalid_expiration(properties))
        return assign_fault(errc::invalid_expiration,
                            "'" + printable(properties.expiration.value_or("")) + "'");
    fault_ = {};
    is_mandatory_ = method.mandatory;
    is_immediate_ = method.immediate;
    method_size_ = static_cast<std::uint16_t>(sizes.arguments);
    list_size_ = sizes.property_list;
    const auto copied = body.is_large() ? std::string_view{} : body.bytes();
    const auto size = method_size_ + list_size_ + copied.size();
    if (!proto::block_pool::suits(block_, size)) {
        block_ = {};
        block_.reserve(size);
    }
    char* const head_end = head.store_property_list(head.store_arguments(block_.data()));
    std::ranges::copy(copied, head_end);
    body_ =
        body.is_large() ? keep_large(body, pool) : shared_body{{head_end, copied.size()}, nullptr};
}

void outgoing::assign_fault(errc fault, std::string text) {
    body_ = share_text(std::move(text));
    fault_ = fault;
}

void outgoing::own_body(const body_pool& pool) {
    if (!body_.owner && proto::output_queue::is_large(body_.bytes.size()))
        body_ = share_copy(body_.bytes, pool);
}

} // namespace taskwire::detail
