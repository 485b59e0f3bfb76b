#pragma once

#if defined(__ELF__)
extern "C" [[gnu::weak, gnu::visibility("default")]] int
__asan_address_is_poisoned(const volatile void*); // NOLINT(bugprone-reserved-identifier)
#endif

namespace taskwire::proto {

/// True if the process runs under AddressSanitizer. Callers then do not reuse memory, because that
/// would hide a program's dangling views from the sanitizer. The weak symbol detects the sanitizer
/// even if only the program was built with it, and the library was not.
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
