#pragma once

#include <vector>

namespace taskwire::detail {

/// The root certificates that Windows trusts to identify servers, in DER. Defined only on Windows.
std::vector<std::vector<unsigned char>> windows_root_certificates();

} // namespace taskwire::detail
