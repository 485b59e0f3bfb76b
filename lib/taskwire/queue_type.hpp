#pragma once

namespace taskwire {

/// A quorum queue is replicated, and counts deliveries; a classic queue lives on one node.
enum class queue_type { quorum, classic };

} // namespace taskwire
