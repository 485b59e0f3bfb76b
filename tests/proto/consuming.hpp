#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "opened.hpp"

/// A channel with a consumer, and its deliveries.
namespace taskwire::test {

using spec::basic::ack;
using spec::basic::deliver;
using spec::basic::nack;
using spec::basic::reject;

inline script consuming(bool no_ack = false) {
    auto talk = open_channel();
    talk.client([no_ack](world& w) {
        w.request(one, spec::basic::consume{.queue = "q", .consumer_tag = "c", .no_ack = no_ack});
    });
    talk.expect("1 basic.consume queue=q consumer_tag=c" + std::string{no_ack ? " no_ack" : ""});
    talk.server(method(1, spec::basic::consume_ok{"c"}));
    return talk.event("reply 1.1 #2 basic.consume-ok consumer_tag=c");
}

inline std::string delivery(std::uint64_t tag, std::string_view consumer = "c") {
    return message(1, deliver{consumer, tag, false, "", "q"}, "");
}

inline std::string delivered(int tag, const std::string& consumer = "c") {
    return "delivery 1.1 consumer_tag=" + consumer + " delivery_tag=" + std::to_string(tag) +
           " routing_key=q | | ";
}

inline std::string single_ack(int tag) {
    return "1 basic.ack delivery_tag=" + std::to_string(tag);
}

inline std::string merged_ack(int tag) {
    return single_ack(tag) + " multiple";
}

/// Four deliveries wait for their acknowledgement.
inline script four() {
    auto talk = consuming();
    talk.server(delivery(1) + delivery(2) + delivery(3) + delivery(4));
    for (int tag = 1; tag <= 4; ++tag)
        talk.event(delivered(tag));
    return talk;
}

inline script::action waiting(std::size_t count) {
    return [count](world& w) { CHECK(w.machine.unacknowledged_count(one) == count); };
}

} // namespace taskwire::test
