# What every target of this tree shares: the language level, the warnings and the sanitizers.

add_library(taskwire_build INTERFACE)
target_compile_features(taskwire_build INTERFACE cxx_std_23)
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
# GCC also inlines only one of Asio's operators new and delete for coroutine frames, and then warns
# that they do not match.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(taskwire_build INTERFACE -Wno-psabi -Wno-mismatched-new-delete)
endif()
# In position-independent code, GCC would not inline a function that a shared library could replace.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(taskwire_build INTERFACE
        $<$<BOOL:$<TARGET_PROPERTY:POSITION_INDEPENDENT_CODE>>:-fno-semantic-interposition>)
endif()
if(TASKWIRE_SANITIZE)
    target_compile_options(taskwire_build INTERFACE
        -fsanitize=${TASKWIRE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
    target_link_options(taskwire_build INTERFACE -fsanitize=${TASKWIRE_SANITIZE})
    # As GCC's manual says, sanitizers cause false reports of this warning.
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        target_compile_options(taskwire_build INTERFACE -Wno-maybe-uninitialized)
    endif()
    # GCC warns that its thread sanitizer does not see Asio's fences; it sees the locks beside them.
    if(TASKWIRE_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        target_compile_options(taskwire_build INTERFACE -Wno-tsan)
    endif()
endif()
