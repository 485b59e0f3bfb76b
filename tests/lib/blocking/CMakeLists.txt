# taskwire::blocking, its examples, and the code of the pages about it.
if(NOT TARGET taskwire_client)
    return()
endif()

add_executable(blocking_test broker_test.cpp closing_test.cpp credentials_test.cpp
    large_bodies_test.cpp process_test.cpp replies_test.cpp run_test.cpp scripted_test.cpp
    stderr_test.cpp wait_limits_test.cpp work_queue_scripted_test.cpp work_queue_test.cpp
    writes_test.cpp)
target_link_libraries(blocking_test PRIVATE taskwire::testing taskwire_test_main
    taskwire_scripted_server)
taskwire_add_test(blocking.scripted fast CERTIFICATES THREADED
    COMMAND blocking_test --test-suite=scripted)
taskwire_add_test(blocking.run fast THREADED COMMAND blocking_test --test-suite=run)
taskwire_add_test(blocking.limits fast THREADED COMMAND blocking_test --test-suite=limits)
if(NOT WIN32)
    taskwire_add_test(blocking.process fast CERTIFICATES THREADED
        COMMAND blocking_test --test-suite=process)
    taskwire_add_test(blocking.slow-exit default MAIN_SUITE THREADED
        COMMAND blocking_test --test-suite=slow-exit)
endif()

if(NOT TASKWIRE_LIBRARY_TESTS_ONLY)
    add_executable(blocking_any_order any_order.cpp ../any_order/broker.cpp
        ../../simulation/main.cpp)
    target_link_libraries(blocking_any_order PRIVATE taskwire_scripted_server)
    target_include_directories(blocking_any_order PRIVATE ${PROJECT_SOURCE_DIR}/tests)
    taskwire_add_test(blocking.any-order extra THREADED COMMAND blocking_any_order --seeds 1 30)
endif()

taskwire_add_test(blocking.broker default BROKER EVERY_VERSION THREADED
    COMMAND ${with_url} $<TARGET_FILE:blocking_test> --test-suite=broker)
taskwire_add_test(blocking.work-queue default BROKER EVERY_VERSION MAIN_SUITE THREADED
    COMMAND ${with_url} $<TARGET_FILE:blocking_test> --test-suite=work-queue)
taskwire_add_test(blocking.tls default BROKER THREADED
    COMMAND ${on_broker_sh} tls-url $<TARGET_FILE:blocking_test> --test-suite=broker)

if(TARGET taskwire_example_blocking_worker)
    taskwire_add_test(blocking.examples extra BROKER EVERY_VERSION
        COMMAND ${with_url} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
        PROGRAMS taskwire_example_blocking_worker taskwire_example_blocking_new_task
            taskwire_example_blocking_importer taskwire_example_blocking_retries
            taskwire_example_forward
        PROPERTIES RESOURCE_LOCK task_queue)
endif()

set(snippets ${CMAKE_CURRENT_SOURCE_DIR}/snippets.py)
set(page ${PROJECT_SOURCE_DIR}/lib/docs/coming-from.md)
add_custom_command(OUTPUT coming_from.cpp COMMAND ${snippets} write ${page} coming_from.cpp
    DEPENDS ${snippets} ${page})
add_executable(coming_from coming_from.cpp)
target_link_libraries(coming_from PRIVATE taskwire::client taskwire_build)
taskwire_add_test(blocking.coming-from extra BROKER
    COMMAND ${with_url} ${snippets} check ${page} $<TARGET_FILE:coming_from>)
