# Tries the C++20 features that some compilers lack, and names the first one that is missing.
include(CheckCXXSourceCompiles)

function(taskwire_require_feature result description source) # [OTHER-REMEDY]
    if(NOT CMAKE_CXX_STANDARD OR CMAKE_CXX_STANDARD MATCHES "^(98|11|14|17)$")
        set(CMAKE_CXX_STANDARD 20)
    endif()
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    set(CMAKE_REQUIRED_FLAGS -w) # the user's flags may turn warnings into errors
    set(CMAKE_REQUIRED_QUIET ON)
    check_cxx_source_compiles("${source}" ${result})
    if(NOT ${result})
        unset(${result} CACHE) # so the next run tries again
        # CMake does not wrap a message that starts with a space.
        message(FATAL_ERROR " ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} cannot compile "
            "C++20's ${description}. Delete the build directory, and set CMAKE_CXX_COMPILER to a "
            "newer compiler, such as GCC 12 or clang 19${ARGN}.")
    endif()
endfunction()

taskwire_require_feature(TASKWIRE_HAS_BIT_CAST "std::bit_cast" [[
    #include <bit>
    unsigned bits(float number) { return std::bit_cast<unsigned>(number); }
]])
taskwire_require_feature(TASKWIRE_HAS_RANGES "range algorithms" [[
    #include <algorithm>
    #include <span>
    bool has_zero(std::span<int> numbers) { return std::ranges::find(numbers, 0) != numbers.end(); }
]])
if(TASKWIRE_BUILD_CLIENT OR TASKWIRE_BUILD_TOOLS)
    taskwire_require_feature(TASKWIRE_HAS_COROUTINES "coroutines" [[
        #include <coroutine>
        std::coroutine_handle<> handle;
    ]])
endif()
if(TASKWIRE_BUILD_TOOLS)
    taskwire_require_feature(TASKWIRE_HAS_VIEWS "range views" [[
        #include <ranges>
        int first(std::ranges::subrange<int*> numbers) { return numbers.front(); }
    ]] ", or build only the library with -DTASKWIRE_BUILD_TOOLS=OFF")
endif()
