if(NOT TARGET taskwire-cli)
    return() # the tools are not built
endif()
taskwire_add_test(everyday extra OWN_BROKER EVERY_VERSION_IF_LONG
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${taskwire}
    PROPERTIES PROCESSORS 5 TIMEOUT 1200) # its jobs run side by side, and need about one core
taskwire_add_test(everyday-limits extra GROUP chaos OWN_BROKER
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${taskwire} --site channels-4
        --site channels-10 --site channels-20 --site connections-1 --site connections-2
    PROPERTIES PROCESSORS 5 TIMEOUT 1200)
set(run_cluster ${python} ${CMAKE_CURRENT_SOURCE_DIR}/run_cluster.py ${taskwire})
taskwire_add_test(everyday-cluster-short extra EVERY_RUN OWN_BROKER NEWEST_VERSION_FIRST
    COMMAND ${run_cluster} --fault stop --fault kill --down 0
    PROPERTIES PROCESSORS 5 TIMEOUT 1800)
taskwire_add_test(everyday-cluster extra GROUP chaos OWN_BROKER NEWEST_VERSION_FIRST
    COMMAND ${run_cluster}
    PROPERTIES PROCESSORS 5 TIMEOUT 3600)
