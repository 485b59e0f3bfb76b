#pragma once

/// The version of these headers, for `#if`.
// NOLINTBEGIN(cppcoreguidelines-macro-usage, modernize-macro-to-enum)
/// The major version.
#define TASKWIRE_VERSION_MAJOR 0
/// The minor version.
#define TASKWIRE_VERSION_MINOR 8
/// The patch version.
#define TASKWIRE_VERSION_PATCH 0
// NOLINTEND(cppcoreguidelines-macro-usage, modernize-macro-to-enum)
