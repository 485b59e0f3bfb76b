# A toolchain file: for 64-bit Windows, with Debian's g++-mingw-w64-x86-64-posix. ctest uses Wine.
set(CMAKE_SYSTEM_NAME Windows)
set(CMAKE_SYSTEM_PROCESSOR AMD64)
if(NOT DEFINED ENV{CXX})
    set(CMAKE_CXX_COMPILER x86_64-w64-mingw32-g++-posix)
endif()
set(CMAKE_EXE_LINKER_FLAGS_INIT -static) # the compiler's own libraries
set(CMAKE_CROSSCOMPILING_EMULATOR wine)
