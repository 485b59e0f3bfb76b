if(NOT TARGET taskwire_client OR NOT TASKWIRE_BUILD_TOOLS)
    return()
endif()

add_executable(taskwire_fault_proxy fault_proxy.cpp fault_proxy_main.cpp)
set_target_properties(taskwire_fault_proxy PROPERTIES OUTPUT_NAME taskwire-fault-proxy)
add_executable(taskwire_chaos_load load.cpp)
set_target_properties(taskwire_chaos_load PROPERTIES OUTPUT_NAME taskwire-chaos-load)
add_executable(taskwire_chaos_calls calls.cpp)
set_target_properties(taskwire_chaos_calls PROPERTIES OUTPUT_NAME taskwire-chaos-calls)
target_link_libraries(taskwire_chaos_calls PRIVATE taskwire::client taskwire_build)
add_executable(taskwire_cluster_calls cluster_calls.cpp)
set_target_properties(taskwire_cluster_calls PROPERTIES OUTPUT_NAME taskwire-cluster-calls)
target_link_libraries(taskwire_cluster_calls PRIVATE taskwire::client taskwire_build)
add_executable(taskwire_away_answers away_answers.cpp)
set_target_properties(taskwire_away_answers PROPERTIES OUTPUT_NAME taskwire-away-answers)
target_link_libraries(taskwire_away_answers PRIVATE taskwire::proto taskwire_build)
target_link_libraries(taskwire_fault_proxy PRIVATE taskwire::client taskwire_build)
target_link_libraries(taskwire_chaos_load PRIVATE taskwire::client taskwire_build)

set(here ${CMAKE_CURRENT_SOURCE_DIR})
taskwire_add_test(chaos.proxy extra
    COMMAND ${python} ${here}/fault_proxy_test.py PROGRAMS taskwire_fault_proxy)
taskwire_add_test(chaos.stops extra BROKER EVERY_VERSION
    COMMAND ${python} ${here}/stops.py PROGRAMS taskwire-cli)

# Each has a broker of its own. The timeout is for the long form, TASKWIRE_TEST_LONG=1.
set(own_broker OWN_BROKER PROPERTIES TIMEOUT 7200 COMMAND ${python})
taskwire_add_test(chaos.library extra GROUP chaos ${own_broker}
    ${here}/chaos.py library --queue-type quorum PROGRAMS taskwire_chaos_load taskwire_fault_proxy)
taskwire_add_test(chaos.calls extra GROUP chaos ${own_broker}
    ${here}/calls.py PROGRAMS taskwire_chaos_calls taskwire-cli taskwire_fault_proxy)
taskwire_add_test(chaos.tools extra GROUP chaos ${own_broker}
    ${here}/chaos.py tools --queue-type classic PROGRAMS taskwire-cli taskwire_fault_proxy)
taskwire_add_test(chaos.features extra GROUP chaos ${own_broker}
    ${here}/chaos.py features --queue-type classic PROGRAMS taskwire-cli taskwire_fault_proxy)
taskwire_add_test(chaos.cluster extra GROUP chaos NEWEST_VERSION_FIRST ${own_broker}
    ${here}/cluster.py PROGRAMS taskwire_chaos_load)
taskwire_add_test(chaos.cluster_calls extra GROUP chaos NEWEST_VERSION_FIRST ${own_broker}
    ${here}/cluster_calls.py PROGRAMS taskwire_cluster_calls taskwire-cli)
taskwire_add_test(chaos.minority extra GROUP chaos NEWEST_VERSION_FIRST ${own_broker}
    ${here}/partitions.py minority PROGRAMS taskwire_chaos_load taskwire-cli)
taskwire_add_test(chaos.no_majority extra GROUP chaos NEWEST_VERSION_FIRST ${own_broker}
    ${here}/partitions.py no-majority PROGRAMS taskwire_chaos_load taskwire-cli)
taskwire_add_test(chaos.suspended extra GROUP chaos ${own_broker}
    ${here}/suspended_test.py PROGRAMS taskwire_chaos_load)
taskwire_add_test(chaos.reconnections extra GROUP chaos ${own_broker}
    ${here}/reconnections_test.py PROGRAMS taskwire_chaos_load taskwire_fault_proxy
    ENVIRONMENT ${taskwire_asan_lean})
if(NOT TASKWIRE_SANITIZE) # it counts bytes per message, and sanitizers add to them
    taskwire_add_test(chaos.flood extra GROUP chaos ${own_broker}
        ${here}/flood_test.py PROGRAMS taskwire_chaos_load)
endif()
taskwire_add_test(chaos.rolling extra EVERY_VERSION_IF_LONG ${own_broker}
    ${here}/rolling.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.away extra EVERY_VERSION_IF_LONG ${own_broker}
    ${here}/away_test.py PROGRAMS taskwire_away_answers)
taskwire_add_test(chaos.retries extra EVERY_VERSION_IF_LONG ${own_broker}
    ${here}/retries.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.children extra GROUP chaos ${own_broker}
    ${here}/children.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.results extra GROUP chaos ${own_broker}
    ${here}/results.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.moves extra GROUP chaos ${own_broker}
    ${here}/moves.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.schedules extra GROUP chaos ${own_broker}
    ${here}/schedules.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.schedule_deploys extra GROUP chaos ${own_broker}
    ${here}/schedule_deploys.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.shared_limits extra GROUP chaos ${own_broker}
    ${here}/shared_limits.py PROGRAMS taskwire-cli)
taskwire_add_test(chaos.cluster_limits extra GROUP chaos NEWEST_VERSION_FIRST ${own_broker}
    ${here}/shared_limits.py cluster PROGRAMS taskwire-cli)
taskwire_add_test(chaos.delays extra EVERY_VERSION_IF_LONG ${own_broker}
    ${here}/delays.py PROGRAMS taskwire-cli
    PROPERTIES RUN_SERIAL TRUE) # it measures times
