#pragma once

/// The version of these headers, for `#if`. Releases before 0.5 have no such header.
// NOLINTBEGIN(cppcoreguidelines-macro-usage, modernize-macro-to-enum)
#define TASKWIRE_VERSION_MAJOR 0
#define TASKWIRE_VERSION_MINOR 4
#define TASKWIRE_VERSION_PATCH 0
// NOLINTEND(cppcoreguidelines-macro-usage, modernize-macro-to-enum)
