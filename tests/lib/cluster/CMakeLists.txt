# The client while a cluster loses a node.
if(NOT TARGET taskwire_testing)
    return()
endif()

add_executable(cluster_scripted_test scripted_test.cpp)
target_link_libraries(cluster_scripted_test PRIVATE taskwire_test_main taskwire_scripted_server)
taskwire_add_test(cluster.scripted default COMMAND cluster_scripted_test)

add_executable(cluster_ledger_test ledger_test.cpp)
target_link_libraries(cluster_ledger_test PRIVATE taskwire::testing taskwire_test_main)
taskwire_add_test(cluster.ledger extra OWN_BROKER NEWEST_VERSION_FIRST
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/on_cluster.sh $<TARGET_FILE:cluster_ledger_test>
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh} PROPERTIES TIMEOUT 1200)
