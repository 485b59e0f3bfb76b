# taskwire::testing. The suites `scenarios` and `faults` have the same expectations of the test
# broker and of RabbitMQ.
if(NOT TARGET taskwire_testing)
    return()
endif()

set(example ${PROJECT_SOURCE_DIR}/lib/examples/unit_test.cpp)
add_executable(testing_test asio_test.cpp broker_test.cpp consuming_test.cpp faults_test.cpp
    handles_test.cpp queues_test.cpp routing_test.cpp sweep_test.cpp ${example})
target_link_libraries(testing_test PRIVATE taskwire::testing taskwire_test_main)

taskwire_add_test(testing.in-process fast THREADED COMMAND testing_test)
taskwire_add_test(testing.page fast
    COMMAND ${CMAKE_COMMAND} -D PAGE=${PROJECT_SOURCE_DIR}/lib/docs/testing.md -D EXAMPLE=${example}
        -P ${CMAKE_CURRENT_SOURCE_DIR}/page_test.cmake)
if(NOT WIN32)
    taskwire_add_test(testing.exit fast
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/exit_test.sh
            ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:testing_test> --no-skip --test-suite=exit)
endif()

taskwire_add_test(testing.scenarios default BROKER THREADED
    COMMAND ${with_url} $<TARGET_FILE:testing_test> --test-suite=scenarios
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh})
taskwire_add_test(testing.faults extra OWN_BROKER
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/on_own_broker.sh $<TARGET_FILE:testing_test> --test-suite=faults
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh})

if(TASKWIRE_LIBRARY_TESTS_ONLY OR NOT TASKWIRE_EXTRA_TESTS)
    return()
endif()

add_executable(stdio_broker differential/stdio_broker.cpp)
target_link_libraries(stdio_broker PRIVATE taskwire::testing taskwire_build)
taskwire_add_test(testing.differential extra BROKER EVERY_RUN PROGRAMS stdio_broker
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/differential/differential_test.py
    PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
