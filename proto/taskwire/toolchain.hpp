#pragma once

// Every header includes this one before it uses C++23, and the build scripts preprocess it.
//
// A compiler continues after an #error, and would bury the message under hundreds of other errors.
// It does stop at a missing file, so each #error is followed by the #include of a file that does
// not exist.

#include <version>

#if defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 16
#error "taskwire needs GCC 16, or clang with the libstdc++ of GCC 16; see its docs/platforms.md"
#include <taskwire/see-the-error-above>
#elif __cplusplus < 202302L && !(defined(_MSVC_LANG) && _MSVC_LANG > 202002L)
#error "taskwire needs C++23: compile with -std=c++23, using GCC 16 or clang 22"
#include <taskwire/see-the-error-above>
#endif
