#include <openssl/conf.h>

/// A shared object works in a static program only with the very glibc that the program was linked
/// with; with another one it crashes. The linker sends OpenSSL's calls of dlopen() here.
void* refuse_dlopen(const char* path, int flags) asm("__wrap_dlopen");
void* refuse_dlopen(const char* /*path*/, int /*flags*/) {
    return nullptr;
}

namespace {

/// OpenSSL stops applying openssl.cnf at a provider or engine that fails to load, and would skip
/// the TLS settings after it. OpenSSL passes a section to the first module of that name, and
/// registers its own modules only when it first reads the file. So these empty modules take
/// precedence.
/// Source: OpenSSL 3, crypto/conf/conf_mod.c.
[[gnu::constructor]] void ignore_providers_and_engines() {
    CONF_module_add("providers", nullptr, nullptr);
    CONF_module_add("engines", nullptr, nullptr);
}

} // namespace
