taskwire_add_test(broker-log extra BROKER EVERY_VERSION
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/log_test.py)
taskwire_add_test(broker-boot extra OWN_BROKER NEWEST_VERSION_FIRST
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/boot_test.py)

# The client against a real broker.
if(TARGET taskwire_client)
    add_executable(broker_test
        broker.cpp
        close_test.cpp
        consume_test.cpp
        defaults_test.cpp
        dial_test.cpp
        fault_test.cpp
        handler_batches_test.cpp
        handler_failure_test.cpp
        handler_lookahead_test.cpp
        handler_reply_test.cpp
        handler_shutdown_test.cpp
        handler_test.cpp
        handler_threads_test.cpp
        hooks_test.cpp
        hosted_test.cpp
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
    taskwire_add_test(broker.handler default BROKER EVERY_VERSION THREADED
        COMMAND broker_test --test-suite=handler)
    foreach(suite IN ITEMS consume publish rpc topology)
        taskwire_add_test(broker.${suite} default BROKER EVERY_VERSION
            COMMAND broker_test --test-suite=${suite})
    endforeach()
    foreach(suite IN ITEMS dial hooks tls)
        taskwire_add_test(broker.${suite} default BROKER COMMAND broker_test --test-suite=${suite})
    endforeach()
    # These also restart, block or kill nodes of their own.
    taskwire_add_test(broker.client extra BROKER EVERY_VERSION_IF_LONG
        COMMAND broker_test --test-suite=client)
    taskwire_add_test(broker.login extra BROKER EVERY_VERSION COMMAND broker_test --test-suite=login
        PROPERTIES RESOURCE_LOCK taskwire_client) # the user
    taskwire_add_test(broker.fault extra OWN_BROKER COMMAND broker_test --test-suite=fault)
    taskwire_add_test(broker.hosted extra OWN_BROKER EVERY_VERSION
        COMMAND broker_test --test-suite=hosted)

    add_executable(completion_tokens_test completion_tokens_test.cpp)
    target_link_libraries(completion_tokens_test PRIVATE taskwire_test_main taskwire::client)
    taskwire_add_test(broker.completion-tokens extra EVERY_RUN BROKER
        COMMAND ${with_url} $<TARGET_FILE:completion_tokens_test>)

    add_executable(broker_recovery_test recovery_test.cpp relay.cpp)
    target_link_libraries(broker_recovery_test PRIVATE taskwire_test_main taskwire::client)
    taskwire_add_test(broker.recovery extra BROKER EVERY_VERSION
        COMMAND ${with_url} $<TARGET_FILE:broker_recovery_test> PROPERTIES TIMEOUT 1800)
endif()

if(TARGET taskwire_example_worker)
    taskwire_add_test(broker.examples extra BROKER
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
        PROGRAMS taskwire_example_worker taskwire_example_new_task taskwire_example_overview
        PROPERTIES RESOURCE_LOCK task_queue)
    # In one source, the small examples cost as much to compile as one of them.
    add_executable(small_examples small_examples.cpp)
    target_link_libraries(small_examples PRIVATE taskwire::client taskwire_build)
    taskwire_add_test(broker.small-examples extra BROKER EVERY_VERSION
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/small_examples_test.py
        PROGRAMS small_examples)
endif()

if(TASKWIRE_BUILD_TOOLS)
    add_executable(facts_reporter facts_reporter.cpp)
    target_link_libraries(facts_reporter PRIVATE taskwire::tools_broker)
    set(probes COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/facts_test.py)
    taskwire_add_test(broker.facts extra EVERY_RUN BROKER EVERY_VERSION
        ${probes} Facts Texts PROGRAMS facts_reporter)
    taskwire_add_test(broker.facts-configured extra EVERY_RUN OWN_BROKER EVERY_VERSION
        ${probes} ConfiguredNode PROGRAMS facts_reporter)

    taskwire_add_test(broker-survival extra OWN_BROKER EVERY_VERSION_IF_LONG
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/survival_test.py PROGRAMS taskwire-cli)
endif()
