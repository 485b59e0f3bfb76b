#pragma once

#if defined(__ELF__)
extern "C" [[gnu::weak, gnu::visibility("default")]] int
__asan_address_is_poisoned(const volatile void*); // NOLINT(bugprone-reserved-identifier)
#endif

namespace taskwire::proto {

/// Reusing memory would hide a program's dangling views from this sanitizer. A weak symbol also
/// finds the sanitizer of a program whose library was built without it.
inline bool has_address_sanitizer() {
#if defined(__ELF__)
    return &__asan_address_is_poisoned != nullptr;
#elif defined(__SANITIZE_ADDRESS__)
    return true;
#elif defined(__has_feature)
    return __has_feature(address_sanitizer);
#else
    return false;
#endif
}

} // namespace taskwire::proto
