#pragma once

#include <taskwire/toolchain.hpp>

/// Attributes with which clang and MSVC warn of a view that outlives its owner. Other compilers get
/// none.

/// After a member function: its result refers to the object.
#if __has_cpp_attribute(clang::lifetimebound)
#define TASKWIRE_LIFETIMEBOUND [[clang::lifetimebound]]
#elif __has_cpp_attribute(msvc::lifetimebound)
#define TASKWIRE_LIFETIMEBOUND [[msvc::lifetimebound]]
#else
#define TASKWIRE_LIFETIMEBOUND
#endif

/// Before the name of a class that owns bytes.
#if __has_cpp_attribute(gsl::Owner)
#define TASKWIRE_OWNER [[gsl::Owner(char)]]
/// Before the name of a class that only refers to bytes.
#define TASKWIRE_VIEW [[gsl::Pointer(char)]]
#else
#define TASKWIRE_OWNER
/// Before the name of a class that only refers to bytes.
#define TASKWIRE_VIEW
#endif
