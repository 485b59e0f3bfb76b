// Asio under its usual names, for programs whose build files define ASIO_SEPARATE_COMPILATION. It
// is added to the archive after TaskwireHideAsio.cmake has renamed our own copy. Other programs
// have no undefined Asio symbols, so the linker leaves it out.
#include <utility>

#include <asio/impl/src.hpp>
#include <asio/ssl/impl/src.hpp>
