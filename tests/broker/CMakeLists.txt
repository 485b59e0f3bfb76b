# One private RabbitMQ for all tests that need a real broker. Such a test says
#   FIXTURES_REQUIRED broker   ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker
# and finds its URL with `broker.sh url`. A node left by an aborted run is stopped by the next start.
taskwire_label_tests()
set(CMAKE_UNITY_BUILD ${TASKWIRE_UNITY_TESTS})
set(broker_sh ${CMAKE_SOURCE_DIR}/tests/support/broker.sh)
add_test(NAME broker-start COMMAND ${broker_sh} start ${CMAKE_BINARY_DIR}/broker)
add_test(NAME broker-stop COMMAND ${broker_sh} stop ${CMAKE_BINARY_DIR}/broker)
set_tests_properties(broker-start PROPERTIES FIXTURES_SETUP broker TIMEOUT 600
    FIXTURES_REQUIRED certificates
    ENVIRONMENT TASKWIRE_BROKER_TLS=${CMAKE_BINARY_DIR}/certificates)
set_tests_properties(broker-stop PROPERTIES FIXTURES_CLEANUP broker TIMEOUT 600)

# The client against a real broker. One ctest entry per suite; an empty suite is a failure too.
if(TARGET taskwire_client)
    add_executable(broker_test
        broker.cpp
        consume_test.cpp
        dial_test.cpp
        fault_test.cpp
        handler_failure_test.cpp
        handler_test.cpp
        hooks_test.cpp
        late_ack_test.cpp
        login_test.cpp
        publish_test.cpp
        refusal_test.cpp
        rpc_test.cpp
        tls_test.cpp
        topology_test.cpp
    )
    target_compile_definitions(broker_test PRIVATE TASKWIRE_BROKER_SH="${broker_sh}")
    target_link_libraries(broker_test PRIVATE taskwire_test_main taskwire_scripted_server)
    # It waits for the broker: to optimise it takes longer than to run it.
    target_compile_options(broker_test PRIVATE -O0
        $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
    foreach(suite IN ITEMS client consume dial handler hooks login publish rpc tls topology)
        add_test(NAME broker.${suite} COMMAND broker_test --test-suite=${suite})
        set_tests_properties(broker.${suite} PROPERTIES
            FIXTURES_REQUIRED "broker;certificates"
            ENVIRONMENT "TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker;\
TASKWIRE_CERTIFICATES_DIR=${CMAKE_BINARY_DIR}/certificates"
            FAIL_REGULAR_EXPRESSION "test cases: +0 " TIMEOUT 600)
    endforeach()
    set_tests_properties(broker.login PROPERTIES RESOURCE_LOCK taskwire_client) # the user
    # It blocks and kills a node of its own.
    add_test(NAME broker.fault COMMAND broker_test --test-suite=fault)
    set_tests_properties(broker.fault PROPERTIES
        FAIL_REGULAR_EXPRESSION "test cases: +0 " TIMEOUT 600)
endif()

if(TARGET taskwire_example_worker)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    add_test(NAME broker.examples
        COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
            $<TARGET_FILE_DIR:taskwire_example_worker> ${PROJECT_SOURCE_DIR}/lib ${broker_sh})
    set_tests_properties(broker.examples PROPERTIES
        FIXTURES_REQUIRED broker RESOURCE_LOCK task_queue
        ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker TIMEOUT 180)
    # Unoptimised and in one source, the small examples cost as much to compile as one of them.
    add_executable(small_examples small_examples.cpp)
    target_link_libraries(small_examples PRIVATE taskwire::client taskwire_build)
    target_compile_options(small_examples PRIVATE -O0)
    set(small_examples_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/small_examples_test.py
        $<TARGET_FILE:small_examples> ${PROJECT_SOURCE_DIR}/lib/examples ${broker_sh})
    add_test(NAME broker.small-examples COMMAND ${small_examples_test})
    set_tests_properties(broker.small-examples PROPERTIES FIXTURES_REQUIRED broker
        ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker TIMEOUT 600)
endif()

# Stops and kills a broker of its own.
if(TASKWIRE_BUILD_TOOLS)
    add_test(NAME broker-survival
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/survival_test.py
            $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>
            ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
    set_tests_properties(broker-survival PROPERTIES TIMEOUT 600)
    include(newer.cmake)
endif()
