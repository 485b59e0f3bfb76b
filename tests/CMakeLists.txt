# Tests mirror the sources by path; support/ is shared by all.

# For tests that measure memory: ASan's quarantine of freed memory must not count.
set(taskwire_asan_lean
    ASAN_OPTIONS=quarantine_size_mb=1:thread_local_quarantine_size_kb=64:malloc_context_size=2)

# Labels: `ctest -L fast` is quick and needs no broker. This lists the tests that start a broker of
# their own, or that take more than ten seconds. A folder calls this first; its tests get their
# labels when all of them are there.
function(taskwire_label_tests)
    cmake_language(DEFER CALL taskwire_set_labels)
endfunction()
function(taskwire_set_labels)
    set(own_broker "^(broker|chaos[.][^p]|tools.(producer-faults|worker-(cluster|lease|outage|silence))$)")
    set(slow "^(bench-(guard|peers|scaling)|chaos[.][^p]|fuzz$|package-|released.headers|simulation-f)|-(recent|sample)$")
    # Of the five places that run.sh gives, a test takes two. The fifth is for one of those that
    # mostly wait for a broker's timeouts.
    set(waiting "[-.](away|producer-faults|worker-(cluster|health|lease|outage|retry|silence))$")
    get_property(tests DIRECTORY PROPERTY TESTS)
    foreach(test IN LISTS tests)
        set(labels)
        get_test_property(${test} FIXTURES_REQUIRED fixtures)
        if("broker" IN_LIST fixtures OR test MATCHES "${own_broker}")
            list(APPEND labels broker)
        endif()
        if(test MATCHES "${slow}")
            list(APPEND labels slow)
        endif()
        if(NOT labels)
            set(labels fast)
        endif()
        set_tests_properties(${test} PROPERTIES LABELS "${labels}")
        if(test MATCHES "${waiting}")
            set_tests_properties(${test} PROPERTIES RESOURCE_LOCK waiting)
        else()
            set_tests_properties(${test} PROPERTIES PROCESSORS 2)
        endif()
    endforeach()
endfunction()

# Asio's headers take most of the time to compile a test of the client. A program's sources compiled
# together read them once: faster for a whole build, slower for a single change.
option(TASKWIRE_UNITY_TESTS "Compile the sources of a test program of the client together" OFF)
set(CMAKE_UNITY_BUILD OFF) # folders that gain from it switch it on

if(TASKWIRE_LIBRARY_TESTS_ONLY)
    set(folders support proto lib blocking)
else()
    set(folders support proto simulation captures codegen lib tools broker interop oracles
        blocking released bench chaos package platforms manual tidy mutations)
endif()
foreach(folder IN LISTS folders)
    add_subdirectory(${folder})
endforeach()
