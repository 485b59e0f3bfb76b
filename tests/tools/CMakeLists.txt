if(NOT TARGET taskwire-cli)
    return() # the tools are not built
endif()

include(unit_tests.cmake)

set(here ${CMAKE_CURRENT_SOURCE_DIR})

# Registers .../FOLDER/NAME_test.py as tools.FOLDER-NAME, with the options of taskwire_add_test.
function(add_suite path tier) # [OPTION...]
    string(REGEX REPLACE "^(.*/)?(.+)/(.+)$" "tools.\\2-\\3" name ${path})
    taskwire_add_test(${name} ${tier} ${ARGN}
        COMMAND ${python} ${here}/${path}_test.py PROGRAMS taskwire-cli)
endfunction()

set(slow_outages OWN_BROKER EVERY_VERSION_IF_LONG PROPERTIES TIMEOUT 1500)

add_suite(main/password_masking extra)
add_suite(main/subcommands_and_help fast)

add_suite(commands/beside_live_workers extra BROKER EVERY_VERSION)
add_suite(commands/first_mistakes default BROKER)
if(TARGET taskwire_example_submit_tasks)
    add_suite(commands/library_interop extra BROKER EVERY_VERSION
        PROGRAMS taskwire_example_submit_tasks)
endif()
add_suite(commands/output_for_programs extra EVERY_RUN BROKER)
add_suite(commands/result_faults extra BROKER EVERY_VERSION)

add_suite(commands/bench/modes_and_report extra BROKER)
add_suite(commands/cancel/queued_and_running extra BROKER EVERY_VERSION)
add_suite(commands/delete/queue_and_leftovers extra EVERY_RUN BROKER EVERY_VERSION)
add_suite(commands/failed/list_retry_remove default BROKER EVERY_VERSION)
add_suite(commands/failed/summary_and_filters extra BROKER EVERY_VERSION)
add_suite(commands/move/between_queues default BROKER EVERY_VERSION)
add_suite(commands/move/run_retries_now extra BROKER EVERY_VERSION)
add_suite(commands/pause_resume/workers_and_outages extra BROKER EVERY_VERSION)
add_suite(commands/peek/full_queue default BROKER EVERY_VERSION)
add_suite(commands/peek/queue_order extra BROKER EVERY_VERSION)
add_suite(commands/peek/retries_and_ttl extra EVERY_RUN BROKER EVERY_VERSION)
add_suite(commands/peek/side_effects extra BROKER EVERY_VERSION)
add_suite(commands/purge/ready_waiting_failed extra BROKER EVERY_VERSION)
add_suite(commands/schedule/recurring_tasks extra BROKER EVERY_VERSION)
add_suite(commands/status/counts_and_workers extra BROKER EVERY_VERSION)
add_suite(commands/top/screen_and_pipe extra BROKER EVERY_VERSION)
add_suite(commands/topology/compare_print_prune extra BROKER EVERY_VERSION)
add_suite(commands/topology/policy_audit extra OWN_BROKER EVERY_VERSION)
add_suite(commands/topology/several_queues extra BROKER EVERY_VERSION)
add_suite(commands/wait/lost_leases extra EVERY_RUN BROKER EVERY_VERSION)
add_suite(commands/wait/until_done extra BROKER EVERY_VERSION)

add_suite(commands/producer/broker_faults extra OWN_BROKER EVERY_VERSION)
add_suite(commands/producer/dry_run_and_csv default)
add_suite(commands/producer/jsonl_and_bindings default BROKER EVERY_VERSION)
add_suite(commands/producer/lost_results extra BROKER EVERY_VERSION)
add_suite(commands/producer/publishing default BROKER EVERY_VERSION MAIN_SUITE)
add_suite(commands/producer/rest_of_input default BROKER)
add_suite(commands/producer/results_in_node_outage extra ${slow_outages})
add_suite(commands/producer/wait_for_results default BROKER EVERY_VERSION MAIN_SUITE)

add_suite(commands/worker/background_services extra BROKER EVERY_VERSION)
add_suite(commands/worker/broker_races default)
add_suite(commands/worker/broker_upgrade default)
add_suite(commands/worker/child_processes default BROKER)
add_suite(commands/worker/command_pitfalls default BROKER)
add_suite(commands/worker/consumer_timeout extra ${slow_outages})
add_suite(commands/worker/delays_and_priorities extra BROKER EVERY_VERSION)
add_suite(commands/worker/dry_run default BROKER EVERY_VERSION)
add_suite(commands/worker/environment_and_output default BROKER)
add_suite(commands/worker/final_newline default BROKER)
add_suite(commands/worker/health_and_metrics extra BROKER)
add_suite(commands/worker/json_fields default BROKER EVERY_VERSION MAIN_SUITE)
add_suite(commands/worker/local_faults default BROKER EVERY_VERSION)
add_suite(commands/worker/many_jobs extra EVERY_RUN BROKER)
add_suite(commands/worker/option_combinations extra BROKER EVERY_VERSION_IF_LONG)
add_suite(commands/worker/output_modes_and_json_log extra BROKER)
add_suite(commands/worker/queues_rate_and_batches default BROKER EVERY_VERSION_IF_LONG MAIN_SUITE)
add_suite(commands/worker/reconnect extra OWN_BROKER EVERY_VERSION PROGRAMS taskwire_fault_proxy)
add_suite(commands/worker/recorded_error extra BROKER)
add_suite(commands/worker/reply_and_then default BROKER EVERY_VERSION MAIN_SUITE)
add_suite(commands/worker/retries default BROKER EVERY_VERSION)
add_suite(commands/worker/running_tasks default BROKER EVERY_VERSION_IF_LONG MAIN_SUITE)
add_suite(commands/worker/scheduling_edge_cases extra EVERY_RUN BROKER EVERY_VERSION)
add_suite(commands/worker/shared_limits extra BROKER EVERY_VERSION)
add_suite(commands/worker/shell_equivalence extra EVERY_RUN BROKER)
add_suite(commands/worker/signals_and_exit default BROKER EVERY_VERSION)
add_suite(commands/worker/slow_broker_disk extra BROKER)
add_suite(commands/worker/stay_open default BROKER EVERY_VERSION MAIN_SUITE)
add_suite(commands/worker/stop_with_broken_output extra BROKER)
add_suite(commands/worker/systemd_unit default BROKER)
add_suite(commands/worker/unresponsive_broker extra ${slow_outages})
add_suite(commands/worker/variables_and_requests extra EVERY_RUN BROKER)

add_suite(queues/broker/channel_and_queue_limits default BROKER EVERY_VERSION)
add_suite(queues/broker/classic_queue_node_down extra ${slow_outages})
add_suite(queues/broker/hosted_policies extra OWN_BROKER EVERY_VERSION)
add_suite(queues/broker/load_balancer extra BROKER EVERY_VERSION)
add_suite(queues/broker/password_rotation extra BROKER EVERY_VERSION_IF_LONG)
add_suite(queues/broker/permissions extra BROKER EVERY_VERSION)
add_suite(queues/broker/server_settings extra BROKER EVERY_VERSION_IF_LONG)
add_suite(queues/broker/tls default BROKER PROPERTIES RESOURCE_LOCK taskwire_client)
add_suite(queues/browse/ledger extra EVERY_RUN OWN_BROKER EVERY_VERSION)
add_suite(queues/browse/lost_acks default BROKER)
add_suite(queues/browse/task_selection extra BROKER EVERY_VERSION)
add_suite(queues/browse/urgent_arrivals extra BROKER EVERY_VERSION)
add_suite(queues/management/held_back_tasks extra OWN_BROKER NEWEST_VERSION_FIRST)
add_suite(queues/management/http_client extra OWN_BROKER CERTIFICATES)
add_suite(queues/management/queue_listing extra BROKER)
add_suite(queues/stats/roll_call_on_lost_node extra ${slow_outages})

add_suite(support/renumbering_proxy default BROKER)

# The two classes of this file need different builds.
set(hostile ${python} ${here}/queues/broker/hostile_servers_test.py)
taskwire_add_test(tools.broker-hostile_servers extra COMMAND ${hostile} Hostile
    PROGRAMS taskwire-cli ENVIRONMENT ${taskwire_asan_lean})
if(NOT TASKWIRE_SANITIZE AND CMAKE_BUILD_TYPE MATCHES "^Rel")
    taskwire_add_test(tools.broker-hostile_servers-flood extra GROUP release
        COMMAND ${hostile} Flood PROGRAMS taskwire-cli)
endif()

taskwire_add_test(oracles-croniter extra
    COMMAND ${python} ${here}/commands/schedule/croniter_test.py PROGRAMS taskwire-cli)

# The README's demo. It builds with TASKWIRE_PROGRAM_ONLY, so the program must use nothing else.
taskwire_add_test(tools.quickstart extra COMMAND env -u AMQP_URL
    ${PROJECT_SOURCE_DIR}/tools/quickstart.sh --tools $<TARGET_FILE_DIR:taskwire-cli>)
taskwire_add_test(tools.library-parts fast
    COMMAND ${here}/main/library_parts_test.sh ${taskwire} ${CMAKE_NM})
