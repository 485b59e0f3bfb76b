# In which order tests start, and how many run at once. ctest starts the longest first, and knows
# their durations only from an earlier run in the same folder; so it gets the recorded ones.
set(times_file ${CMAKE_CURRENT_LIST_DIR}/times.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${times_file})
file(READ ${times_file} recorded_times)

# On the newest RabbitMQ, CI runs a slower test of the extra tier only in rotation.
set(every_run_seconds_max 30)

# Sets `result` to a test's recorded seconds, or else to those on another RabbitMQ version, or to 0.
function(taskwire_recorded_time result name suffix)
    set(${result} 0 PARENT_SCOPE)
    foreach(version_pattern IN ITEMS "${suffix}" "@[0-9.]+" "")
        if(recorded_times MATCHES "\n${name}${version_pattern} ([0-9]+)")
            set(${result} ${CMAKE_MATCH_1} PARENT_SCOPE)
            return()
        endif()
    endforeach()
endfunction()

# These mostly wait for timers, so more of them fit beside each other. A name stands for each test
# that ends with it.
set(waiting_tests lib.client lib.consumer lib.loss lib.refusal blocking.scripted blocking.slow-exit
    tools.process broker.fault away contract.outages contract.stall cluster.scripted
    broker-classic_queue_node_down broker-load_balancer broker-password_rotation
    delete-queue_and_leftovers
    pause_resume-workers_and_outages producer-broker_faults producer-lost_results
    producer-results_in_node_outage purge-ready_waiting_failed schedule-recurring_tasks
    stats-roll_call_on_lost_node wait-until_done worker-background_services worker-consumer_timeout
    worker-delays_and_priorities worker-health_and_metrics worker-option_combinations
    worker-queues_rate_and_batches worker-reconnect worker-retries worker-scheduling_edge_cases
    worker-shared_limits worker-signals_and_exit worker-stay_open worker-stop_with_broken_output
    worker-unresponsive_broker)

# Sets `result` to the test's properties for ctest.
function(taskwire_schedule result name suffix)
    taskwire_recorded_time(seconds ${name} "${suffix}")
    list(JOIN waiting_tests "|" endings)
    # run.sh gives ctest five to seven of these "processors" for each core.
    if(name MATCHES "(^|[-.])(${endings})$")
        set(${result} COST ${seconds} PROCESSORS 2 PARENT_SCOPE)
    else()
        set(${result} COST ${seconds} PROCESSORS 3 PARENT_SCOPE)
    endif()
endfunction()
