#pragma once

#include <taskwire/enum_name.hpp>

namespace taskwire {

/// A quorum queue is replicated, and counts deliveries; a classic queue lives on one node.
enum class queue_type { quorum, classic };
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, queue_type value);

} // namespace taskwire
