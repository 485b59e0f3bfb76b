# Refuses a compiler that is too old. <taskwire/toolchain.hpp> checks the standard library.
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
    message(FATAL_ERROR "taskwire needs GCC ${oldest_GNU} or clang ${oldest_Clang}, but "
        "${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}. Delete the build "
        "directory, and set CXX to a newer compiler. "
        "${PROJECT_SOURCE_DIR}/lib/docs/platforms.md says where to get one.")
endif()
