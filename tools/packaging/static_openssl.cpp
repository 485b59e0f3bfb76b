#include <openssl/conf.h>

/// Makes OpenSSL's calls of dlopen() fail; the linker redirects them here. A static program that
/// loads a shared object crashes unless the system has exactly the glibc that the program was
/// linked with.
void* refuse_dlopen(const char* path, int flags) asm("__wrap_dlopen");
void* refuse_dlopen(const char* /*path*/, int /*flags*/) {
    return nullptr;
}

namespace {

/// Registers empty modules so that OpenSSL ignores the providers and engines in openssl.cnf.
/// Otherwise OpenSSL would stop at the first one that fails to load, and skip the TLS settings
/// after it. The empty modules take precedence because OpenSSL passes a section to the first module
/// of that name, and registers its own modules only when it first reads the file.
/// Source: OpenSSL 3, crypto/conf/conf_mod.c.
[[gnu::constructor]] void ignore_providers_and_engines() {
    CONF_module_add("providers", nullptr, nullptr);
    CONF_module_add("engines", nullptr, nullptr);
}

} // namespace
