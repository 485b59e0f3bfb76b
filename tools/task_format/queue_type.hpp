#pragma once

namespace taskwire::tools {

enum class queue_type { quorum, classic };

} // namespace taskwire::tools
