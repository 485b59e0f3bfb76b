# What every target of this tree shares: the language level, the warnings and the sanitizers.

add_library(taskwire_build INTERFACE)
# The programs are C++23. The libraries alone, and their headers always, need only C++20.
if(TASKWIRE_BUILD_TOOLS OR TASKWIRE_BUILD_CODEGEN OR TASKWIRE_BUILD_FUZZ)
    target_compile_features(taskwire_build INTERFACE cxx_std_23)
else()
    target_compile_features(taskwire_build INTERFACE cxx_std_20)
endif()
if(MSVC) # and clang-cl
    target_compile_options(taskwire_build INTERFACE /W4 /permissive- /utf-8 /bigobj
        $<$<BOOL:${TASKWIRE_WERROR}>:/WX>
        $<$<BOOL:${TASKWIRE_SANITIZE}>:/fsanitize=${TASKWIRE_SANITIZE}>)
    target_compile_definitions(taskwire_build INTERFACE NOMINMAX _CRT_SECURE_NO_WARNINGS)
    return()
endif()
if(MINGW) # Asio's templates need more sections than a plain object file has
    target_compile_options(taskwire_build INTERFACE -Wa,-mbig-obj)
endif()
target_compile_options(taskwire_build INTERFACE -Wall -Wextra -Wconversion -Wshadow)
if(TASKWIRE_WERROR)
    target_compile_options(taskwire_build INTERFACE -Werror)
endif()
# GCC takes a source that is compiled together with others for a header, whose types others see.
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(taskwire_build INTERFACE -Wno-subobject-linkage)
endif()
# On ARM, GCC prints a note wherever its calling convention differs from that of GCC 6 or 9.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(taskwire_build INTERFACE -Wno-psabi)
endif()
# At -O3, GCC 12 falsely reports an overlap in "x" + std::string (GCC bugs 105329 and 105651).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^12[.]")
    target_compile_options(taskwire_build INTERFACE $<$<CONFIG:Release>:-Wno-restrict>)
endif()
if(TASKWIRE_SANITIZE)
    target_compile_options(taskwire_build INTERFACE
        -fsanitize=${TASKWIRE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
    target_link_options(taskwire_build INTERFACE -fsanitize=${TASKWIRE_SANITIZE})
    # With sanitizers GCC 12 warns wrongly about memory that Asio has allocated or initialised.
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        target_compile_options(taskwire_build INTERFACE
            -Wno-maybe-uninitialized -Wno-mismatched-new-delete)
    endif()
    # GCC warns that its thread sanitizer does not see Asio's fences; it sees the locks beside them.
    if(TASKWIRE_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        target_compile_options(taskwire_build INTERFACE -Wno-tsan)
    endif()
endif()
