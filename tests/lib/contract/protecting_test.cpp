#include "ledger.hpp"

/// Calls and settings with which the broker would lose messages.
namespace taskwire::test {
namespace {

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a negative delivery limit is refused where it would discard messages", Api,
                       asio_api, blocking_api, loop_api) {
        site place;
        const auto properties = asio_api{place.broker.options()}.server_properties();
        const bool discards = detail::version_of(properties) < detail::broker_version{4, 0, 0};
        const auto queue = place.declared.emplace_back(place.new_name());
        const table unlimited{{"x-queue-type", "quorum"}, {"x-delivery-limit", -1}};
        Api program{place.broker.options()};
        const auto fault = program.try_declare({.queue = queue, .arguments = unlimited});
        CHECK((discards ? fault == std::errc::operation_not_supported : !fault));

        const auto lookup =
            program.try_declare({.queue = queue, .passive = true, .arguments = unlimited});
        CHECK((discards ? lookup == reply_code::not_found : !lookup));
    }
}

} // namespace
} // namespace taskwire::test
