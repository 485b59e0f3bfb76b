# In which order tests start, and how many run at once. ctest starts the longest first, and knows
# their durations only from an earlier run in the same folder; so the long ones are listed here. A
# name stands for each test that ends with it, on every RabbitMQ version.
set(tests_over_a_minute fuzz package-static package-debian released.headers tidy-recent
    package-consumer.fetched simulation-fixed bench-modes_and_report producer-broker_faults
    broker-classic_queue_node_down worker-health_and_metrics worker-consumer_timeout
    worker-reconnect worker-option_combinations worker-retries worker-scheduling_edge_cases
    worker-unresponsive_broker delete-queue_and_leftovers worker-stop_with_broken_output
    broker.client broker.fault away rolling worker-background_services chaos.children chaos.cluster
    chaos.schedules chaos.shared_limits everyday chaos.cluster_calls chaos.cluster_limits
    everyday-cluster everyday-cluster-short broker.hosted producer-results_in_node_outage
    stats-roll_call_on_lost_node loop.examples testing.faults)
set(tests_over_ten_seconds captures captures-rest lib.client lib.loss blocking.scripted
    tools.process worker-shared_limits blocking.slow-exit producer-publishing worker-running_tasks
    worker-delays_and_priorities failed-list_retry_remove broker-hosted_policies
    commands-result_faults status-counts_and_workers worker-stay_open worker-queues_rate_and_batches
    commands-beside_live_workers manual.recipes schedule-recurring_tasks management-queue_listing
    producer-lost_results topology-policy_audit management-http_client chaos.schedule_deploys
    broker-server_settings broker-password_rotation cancel-queued_and_running v5.peers v5.management
    testing.in-process broker.recovery)

# These mostly wait for timers, so more of them fit beside each other.
set(waiting_tests broker-password_rotation stats-roll_call_on_lost_node
    producer-results_in_node_outage lib.client lib.consumer lib.loss lib.refusal blocking.scripted
    tools.process worker-shared_limits blocking.slow-exit producer-broker_faults
    broker-classic_queue_node_down worker-delays_and_priorities worker-signals_and_exit
    worker-health_and_metrics worker-consumer_timeout producer-lost_results worker-reconnect
    worker-option_combinations worker-retries worker-scheduling_edge_cases
    worker-unresponsive_broker worker-stay_open delete-queue_and_leftovers
    worker-stop_with_broken_output worker-queues_rate_and_batches worker-background_services
    schedule-recurring_tasks broker.fault away)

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
