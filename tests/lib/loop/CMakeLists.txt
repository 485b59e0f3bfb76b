# taskwire::loop_client and its examples.
if(NOT TARGET taskwire_client)
    return()
endif()

add_executable(loop_test closing_test.cpp consuming_test.cpp dispatch_test.cpp in_process_test.cpp
    order_test.cpp quorum_test.cpp run_test.cpp service_test.cpp)
target_link_libraries(loop_test PRIVATE taskwire::testing taskwire_test_main taskwire_scripted_server)
taskwire_add_test(loop.client fast THREADED COMMAND loop_test)
taskwire_add_test(loop.broker default BROKER EVERY_VERSION THREADED
    COMMAND ${with_url} $<TARGET_FILE:loop_test> --test-suite=broker
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh})

if(TASKWIRE_LIBRARY_TESTS_ONLY OR NOT TASKWIRE_EXTRA_TESTS)
    return()
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(QT REQUIRED IMPORTED_TARGET Qt6Core)
add_library(main_thread_check OBJECT main_thread_check.cpp)
target_link_libraries(main_thread_check PRIVATE taskwire_build)
foreach(name IN ITEMS loop_daemon loop_hello loop_poll loop_libuv loop_qt)
    add_executable(checked_${name} ${PROJECT_SOURCE_DIR}/lib/examples/${name}.cpp)
    target_link_libraries(checked_${name} PRIVATE taskwire::client taskwire_build main_thread_check)
    set_target_properties(checked_${name} PROPERTIES OUTPUT_NAME ${name}
        DISABLE_PRECOMPILE_HEADERS ON)
endforeach()
target_link_libraries(checked_loop_libuv PRIVATE PkgConfig::LIBUV)
target_sources(checked_loop_qt PRIVATE after_qt.cpp)
target_link_libraries(checked_loop_qt PRIVATE PkgConfig::QT)
target_compile_options(checked_loop_qt PRIVATE -fPIC)
taskwire_add_test(loop.examples extra OWN_BROKER
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
    PROGRAMS checked_loop_daemon checked_loop_hello checked_loop_poll checked_loop_libuv
        checked_loop_qt)
