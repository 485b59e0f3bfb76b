# In which order tests start, and how many run at once. ctest starts the longest first, and knows
# their durations only from an earlier run in the same folder; so the long ones are listed here. A
# name stands for each test that ends with it, on every RabbitMQ version.
set(tests_over_a_minute fuzz package-static package-debian released.headers tidy-recent
    package-consumer.fetched simulation-fixed bench-broker producer-faults worker-cluster
    worker-health worker-lease worker-outage worker-pairs worker-retry worker-scheduling
    worker-silence worker-steering worker-stop_matrix broker.client broker.fault away rolling
    worker-side_jobs chaos.children chaos.cluster chaos.schedules chaos.shared_limits everyday
    chaos.cluster_calls chaos.cluster_limits everyday-cluster everyday-cluster-short broker.hosted
    worker-reboot worker-lost_node loop.examples testing.faults)
set(tests_over_ten_seconds captures captures-rest lib.client lib.loss blocking.scripted
    tools.process worker-shared_limits blocking.slow-exit
    producer-broker worker-broker worker-delay worker-failed worker-policies worker-result_faults
    worker-status worker-stay_open worker-supply worker-company manual.recipes
    worker-cron worker-listing worker-lost_results worker-audit worker-http chaos.schedule_deploys
    worker-hosting worker-secrets worker-cancel v5.peers v5.management testing.in-process broker.recovery)

# These mostly wait for timers, so more of them fit beside each other.
set(waiting_tests worker-secrets worker-lost_node worker-reboot
    lib.client lib.consumer lib.loss lib.refusal blocking.scripted tools.process
    worker-shared_limits blocking.slow-exit
    producer-faults worker-cluster worker-delay worker-ending worker-health worker-lease worker-lost_results
    worker-outage worker-pairs worker-retry worker-scheduling worker-silence worker-stay_open
    worker-steering worker-stop_matrix worker-supply worker-side_jobs worker-cron broker.fault away)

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
