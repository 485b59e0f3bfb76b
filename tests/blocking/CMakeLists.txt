# taskwire::blocking, its examples, and the code of the pages about it.
taskwire_label_tests()
set(CMAKE_UNITY_BUILD ${TASKWIRE_UNITY_TESTS})
if(NOT TARGET taskwire_client)
    return()
endif()

add_executable(blocking_test broker_test.cpp process_test.cpp scripted_test.cpp writes_test.cpp)
target_link_libraries(blocking_test PRIVATE taskwire_test_main taskwire_scripted_server)
target_compile_options(blocking_test PRIVATE
    $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>) # as for client_test
add_test(NAME blocking.scripted COMMAND blocking_test --test-suite=scripted)
set_tests_properties(blocking.scripted PROPERTIES
    FAIL_REGULAR_EXPRESSION "test cases: +0 " TIMEOUT 240)

if(NOT WIN32)
    add_test(NAME blocking.process COMMAND blocking_test --test-suite=process)
    set_tests_properties(blocking.process PROPERTIES
        FIXTURES_REQUIRED certificates
        ENVIRONMENT TASKWIRE_CERTIFICATES_DIR=${CMAKE_BINARY_DIR}/certificates
        FAIL_REGULAR_EXPRESSION "test cases: +0 " TIMEOUT 120)
endif()

if(NOT TASKWIRE_LIBRARY_TESTS_ONLY)
    add_executable(blocking_any_order any_order.cpp ../lib/any_order/broker.cpp
        ../simulation/main.cpp)
    target_link_libraries(blocking_any_order PRIVATE taskwire_scripted_server)
    target_include_directories(blocking_any_order PRIVATE ${PROJECT_SOURCE_DIR}/tests)
    add_test(NAME blocking.any-order COMMAND blocking_any_order --seeds 1 30)
endif()

function(on_broker name)
    add_test(NAME blocking.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/on_broker.sh ${ARGN})
    set_tests_properties(blocking.${name} PROPERTIES
        FIXTURES_REQUIRED "broker;certificates"
        ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker
        FAIL_REGULAR_EXPRESSION "test cases: +0 " TIMEOUT 600)
endfunction()
on_broker(broker url $<TARGET_FILE:blocking_test> --test-suite=broker)
on_broker(tls tls-url $<TARGET_FILE:blocking_test> --test-suite=broker)

if(TARGET taskwire_example_blocking_worker)
    on_broker(examples url ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
        $<TARGET_FILE_DIR:taskwire_example_blocking_worker>)
    set_tests_properties(blocking.examples PROPERTIES RESOURCE_LOCK task_queue)
endif()

set(snippets ${CMAKE_CURRENT_SOURCE_DIR}/snippets.py)
set(page ${PROJECT_SOURCE_DIR}/lib/docs/coming-from.md)
add_custom_command(OUTPUT coming_from.cpp COMMAND ${snippets} write ${page} coming_from.cpp
    DEPENDS ${snippets} ${page})
add_executable(coming_from coming_from.cpp)
target_link_libraries(coming_from PRIVATE taskwire::client taskwire_build)
on_broker(coming-from url ${snippets} check ${page} $<TARGET_FILE:coming_from>)
