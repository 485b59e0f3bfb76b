# Tests mirror the sources by path; support/ is shared by all.

# Headers take most of the time to compile a test. A program's sources compiled together read them
# once: faster for a whole build, slower for a single change.
option(TASKWIRE_UNITY_TESTS "Compile the sources of each test program together" OFF)
set(CMAKE_UNITY_BUILD ${TASKWIRE_UNITY_TESTS})

# For tests that measure memory: ASan's quarantine of freed memory must not count.
set(taskwire_asan_lean
    ASAN_OPTIONS=quarantine_size_mb=1:thread_local_quarantine_size_kb=64:malloc_context_size=2)

# The programs of these folders measure or generate load, so they follow the build type.
set(optimised_folders support simulation bench chaos)

if(TASKWIRE_LIBRARY_TESTS_ONLY)
    set(folders support proto lib lib/blocking lib/testing lib/loop)
else()
    set(folders support codegen proto proto/captures simulation lib lib/broker lib/blocking
        lib/testing lib/loop lib/cluster lib/contract lib/tutorials tools tools/interop
        tools/manual stored)
    if(TASKWIRE_EXTRA_TESTS)
        list(APPEND folders proto/oracles lib/opentelemetry bench chaos everyday package
            package/platforms checks/tidy checks/mutations checks/runner)
    endif()
endif()
function(add_test_folder folder)
    if(NOT folder IN_LIST optimised_folders AND NOT MSVC)
        string(TOUPPER "CMAKE_CXX_FLAGS_${CMAKE_BUILD_TYPE}" flags)
        string(APPEND ${flags} " -O0") # optimising them takes longer than running them
    endif()
    add_subdirectory(${folder})
endfunction()
foreach(folder IN LISTS folders)
    add_test_folder(${folder})
endforeach()
