# In which order tests start, and how many run at once. ctest starts the longest first, and knows
# their durations only from an earlier run in the same folder; so the long ones are listed here. A
# name stands for each test that ends with it, on every RabbitMQ version.
set(tests_over_a_minute fuzz package-static package-debian released.headers tidy-recent
    package-consumer.fetched simulation-fixed broker.client broker.fault broker.hosted away rolling
    chaos.children chaos.cluster chaos.schedules chaos.shared_limits chaos.cluster_calls
    chaos.cluster_limits everyday everyday-cluster everyday-cluster-short loop.examples
    testing.faults
    bench-modes_and_report broker-classic_queue_node_down failed-list_retry_remove
    pause_resume-workers_and_outages producer-broker_faults producer-results_in_node_outage
    stats-roll_call_on_lost_node worker-background_services worker-consumer_timeout
    worker-health_and_metrics worker-option_combinations worker-reconnect worker-retries
    worker-scheduling_edge_cases worker-stop_with_broken_output worker-unresponsive_broker)
set(tests_over_ten_seconds captures captures-rest lib.client lib.loss blocking.scripted
    blocking.slow-exit tools.process manual.recipes chaos.schedule_deploys v5.peers v5.management
    testing.in-process broker.recovery package-site
    broker-hosted_policies broker-password_rotation broker-server_settings cancel-queued_and_running
    commands-beside_live_workers commands-result_faults delete-queue_and_leftovers
    management-http_client management-queue_listing move-between_queues
    peek-side_effects producer-lost_results producer-publishing purge-ready_waiting_failed
    schedule-recurring_tasks status-counts_and_workers top-screen_and_pipe topology-policy_audit
    wait-until_done worker-delays_and_priorities worker-queues_rate_and_batches worker-running_tasks
    worker-shared_limits worker-stay_open)

# These mostly wait for timers, so more of them fit beside each other.
set(waiting_tests lib.client lib.consumer lib.loss lib.refusal blocking.scripted blocking.slow-exit
    tools.process broker.fault away
    broker-classic_queue_node_down broker-password_rotation delete-queue_and_leftovers
    pause_resume-workers_and_outages producer-broker_faults producer-lost_results
    producer-results_in_node_outage purge-ready_waiting_failed schedule-recurring_tasks
    stats-roll_call_on_lost_node wait-until_done worker-background_services worker-consumer_timeout
    worker-delays_and_priorities worker-health_and_metrics worker-option_combinations
    worker-queues_rate_and_batches worker-reconnect worker-retries worker-scheduling_edge_cases
    worker-shared_limits worker-signals_and_exit worker-stay_open worker-stop_with_broken_output
    worker-unresponsive_broker)

function(taskwire_name_matches result name list)
    list(JOIN ${list} "|" endings)
    string(REGEX MATCH "(^|[-.])(${endings})$" match ${name})
    set(${result} "${match}" PARENT_SCOPE)
endfunction()

# Sets `result` to the test's properties for ctest.
function(taskwire_schedule result name)
    taskwire_name_matches(very_long ${name} tests_over_a_minute)
    taskwire_name_matches(long ${name} tests_over_ten_seconds)
    taskwire_name_matches(waits ${name} waiting_tests)
    # run.sh gives ctest five of these "processors" for each core.
    if(waits)
        set(properties PROCESSORS 2)
    else()
        set(properties PROCESSORS 3)
    endif()
    if(very_long)
        list(APPEND properties COST 100)
    elseif(long)
        list(APPEND properties COST 30)
    endif()
    set(${result} ${properties} PARENT_SCOPE)
endfunction()
