# Real machines against a model broker in virtual time. Some seeds are fixed, so that every machine
# judges a change by the same ones; others are fresh, so that all runs together cover more.

if(TARGET taskwire_client)
    add_subdirectory(handlers)
endif()

# Assertions are on here in every build type. Each program compiles the machines' sources, too, so
# that no inline function exists in two forms. -Og compiles as fast as -O0, and runs much faster.
add_compile_options(-UNDEBUG $<$<CONFIG:Debug>:-Og>)

get_target_property(machines taskwire_proto SOURCES)
list(TRANSFORM machines PREPEND ${PROJECT_SOURCE_DIR}/proto/)
set(decisions failure.cpp detail/consuming/consumer_ending.cpp detail/broker/declared_queue.cpp
    detail/recovery/restoration.cpp detail/recovery/restoration_healing.cpp
    detail/recovery/restoration_members.cpp detail/recovery/restoration_topology.cpp)
list(TRANSFORM decisions PREPEND ${PROJECT_SOURCE_DIR}/lib/taskwire/)
add_executable(simulate main.cpp world.cpp scenario.cpp link.cpp broker.cpp session.cpp
    session_channel.cpp session_settling.cpp network.cpp client.cpp client_actions.cpp
    client_events.cpp client_setup.cpp producer.cpp worker.cpp worker_life.cpp subscriber.cpp
    recovery_judge.cpp rules.cpp regressions.cpp ../support/print.cpp ${machines} ${decisions})
target_compile_definitions(simulate PRIVATE
    $<TARGET_PROPERTY:taskwire_proto,COMPILE_DEFINITIONS>)
target_include_directories(simulate PRIVATE ${PROJECT_SOURCE_DIR}/proto ${PROJECT_SOURCE_DIR}/lib
    ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(simulate PRIVATE taskwire_build)

taskwire_add_test(simulation-short fast COMMAND simulate --seeds 1 300)
taskwire_add_test(simulation-regressions fast COMMAND simulate --regressions)
taskwire_add_test(simulation-fixed extra COMMAND simulate --seeds 1 10000)
taskwire_add_test(simulation-fresh extra COMMAND simulate --fresh 2000)

if(TARGET taskwire_tools_scheduler)
    set(sources main.cpp tasks/book.cpp tasks/broker.cpp tasks/conduct.cpp
        tasks/end_conduct.cpp tasks/line.cpp tasks/long_lived_child.cpp tasks/plans.cpp
        tasks/rules.cpp tasks/scheduling_rules.cpp tasks/shared_limits.cpp tasks/worker.cpp
        tasks/worker_cancellation.cpp tasks/worker_channels.cpp tasks/worker_choices.cpp
        tasks/worker_end.cpp tasks/worker_leases.cpp tasks/worker_permits.cpp
        tasks/worker_results.cpp tasks/worker_runs.cpp tasks/world.cpp)
    get_target_property(scheduler taskwire_tools_scheduler SOURCES)
    list(TRANSFORM scheduler PREPEND ${PROJECT_SOURCE_DIR}/tools/)
    list(APPEND scheduler ${PROJECT_SOURCE_DIR}/lib/taskwire/detail/task_format/delay.cpp
        ${PROJECT_SOURCE_DIR}/tools/common/task_format/retry_delays.cpp)
    add_executable(simulate_tasks ${sources} ${scheduler})
    target_include_directories(simulate_tasks PRIVATE ${PROJECT_SOURCE_DIR}/tests
        ${PROJECT_SOURCE_DIR}/proto ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/tools)
    target_link_libraries(simulate_tasks PRIVATE taskwire_build)
    taskwire_add_test(simulation-tasks-short fast COMMAND simulate_tasks --seeds 1 300)
    taskwire_add_test(simulation-tasks-regressions fast COMMAND simulate_tasks --regressions)
    taskwire_add_test(simulation-tasks-fixed extra COMMAND simulate_tasks --seeds 1 10000)
    taskwire_add_test(simulation-tasks-fresh extra COMMAND simulate_tasks --fresh 10000)
endif()
