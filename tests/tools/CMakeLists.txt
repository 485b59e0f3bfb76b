if(NOT TARGET taskwire_tools_cli)
    return() # the tools are not built
endif()

# The tests of one folder of tools/, linked only with it and the libraries it uses.
function(taskwire_add_room_test folder)
    cmake_parse_arguments(PARSE_ARGV 1 test EXHAUSTIVE "" "")
    add_executable(tools_${folder}_test ${test_UNPARSED_ARGUMENTS})
    target_link_libraries(tools_${folder}_test PRIVATE taskwire_test_main taskwire_tools_${folder})
    taskwire_add_unit_test(tools.${folder} tools_${folder}_test ${test_EXHAUSTIVE})
endfunction()

taskwire_add_room_test(units
    duration_test.cpp number_test.cpp size_test.cpp time_point_test.cpp)
taskwire_add_room_test(process
    answer_scanner_test.cpp child_ending_test.cpp child_output_test.cpp child_test.cpp
    end_signals_test.cpp environment_test.cpp interpreter_test.cpp line_merger_test.cpp
    output_tail_test.cpp spawn_test.cpp)
taskwire_add_room_test(console
    duration_histogram_test.cpp log_histogram_test.cpp progress_test.cpp rate_meter_test.cpp
    redrawn_line_test.cpp summary_test.cpp terminal_test.cpp)
taskwire_add_room_test(cli EXHAUSTIVE
    mistakes_test.cpp program_test.cpp secrets_test.cpp shared_options_test.cpp)
taskwire_add_room_test(task_format
    delay_test.cpp message_builder_test.cpp message_id_test.cpp postponement_test.cpp
    property_builder_test.cpp queue_plan_test.cpp roll_call_test.cpp task_copy_test.cpp
    task_selection_test.cpp
    task_line_test.cpp task_parser_test.cpp)
taskwire_add_room_test(broker
    advice_test.cpp broker_version_test.cpp policy_test.cpp queue_traits_test.cpp)
taskwire_add_room_test(scheduler
    ../simulation/shared_limits_test.cpp
    access_test.cpp breaker_test.cpp child_supervisor_test.cpp consumer_set_test.cpp
    crash_evidence_test.cpp idle_watch_test.cpp lease_course_test.cpp lease_state_test.cpp
    lifecycle_test.cpp lost_deliveries_test.cpp outbox_test.cpp poller_test.cpp prefetch_test.cpp
    recognition_test.cpp scheduler_cancel_test.cpp
    scheduler_pause_test.cpp scheduler_results_test.cpp scheduler_test.cpp task_history_test.cpp)
if(NOT TASKWIRE_SANITIZE) # sanitizers bring symbols of their own
    taskwire_add_test(tools.scheduler-boundary fast
        COMMAND ${PROJECT_SOURCE_DIR}/tests/proto/boundary_test.sh $<TARGET_FILE:taskwire_tools_scheduler>
            ${CMAKE_NM})
endif()
taskwire_add_room_test(input
    input_reader_test.cpp json_task_test.cpp original_values_test.cpp records_test.cpp)
taskwire_add_room_test(producer
    delimiter_test.cpp kept_input_test.cpp producer_options_test.cpp producer_parts_test.cpp
    loss_detector_test.cpp task_ledger_test.cpp)
target_compile_definitions(tools_producer_test PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
taskwire_add_room_test(worker
    body_writer_test.cpp command_check_test.cpp command_output_test.cpp early_tasks_test.cpp
    event_text_test.cpp failing_replies_test.cpp file_name_test.cpp finished_tasks_test.cpp
    header_scaling_test.cpp
    health_test.cpp metadata_test.cpp retry_policy_test.cpp statistics_test.cpp
    stop_watchdog_test.cpp substitution_test.cpp task_environment_test.cpp task_fields_test.cpp
    verdict_test.cpp worker_options_test.cpp)
taskwire_add_room_test(topology api_url_test.cpp policy_audit_test.cpp topology_command_test.cpp)
target_compile_definitions(tools_topology_test PRIVATE
    TASKWIRE_POLICY_PAGE="${PROJECT_SOURCE_DIR}/tools/docs/hosted-brokers.md")
taskwire_add_room_test(schedule
    crontab_test.cpp planner_test.cpp ../simulation/schedulers_test.cpp)
taskwire_add_room_test(failed
    error_summary_test.cpp failed_listing_test.cpp failed_options_test.cpp
    failed_selection_test.cpp failed_task_test.cpp)
taskwire_add_room_test(status status_views_test.cpp)
taskwire_add_room_test(bench bench_options_test.cpp bench_parts_test.cpp)

# The command lines of all tools.
add_executable(tools_options_test option_values_test.cpp)
target_link_libraries(tools_options_test PRIVATE taskwire_test_main taskwire_tools_program)
taskwire_add_test(tools.options fast COMMAND tools_options_test)

# The help texts in the repository are those that the program prints.
foreach(subcommand IN ITEMS producer worker status top wait peek move cancel purge delete pause resume
        failed topology check bench schedule)
    taskwire_add_test(tools.help-${subcommand} fast
        COMMAND sh -c "\"$0\" ${subcommand} --help | diff \"$1\" -" ${taskwire}
            ${PROJECT_SOURCE_DIR}/tools/help/${subcommand}.txt)
endforeach()

set(here ${CMAKE_CURRENT_SOURCE_DIR})

taskwire_add_test(tools.subcommands fast COMMAND ${python} ${here}/subcommands_test.py ${taskwire})

taskwire_add_test(tools.dry-run default COMMAND ${python} ${here}/dry_run_test.py ${taskwire})
taskwire_add_test(oracles-croniter extra
    COMMAND ${python} ${PROJECT_SOURCE_DIR}/tests/oracles/croniter_test.py ${taskwire})

# The programs against scripted servers.
taskwire_add_test(tools.hostile extra
    COMMAND ${python} ${here}/hostile_test.py ${producer} ${worker} Hostile
    ENVIRONMENT ${taskwire_asan_lean})
if(NOT TASKWIRE_SANITIZE AND CMAKE_BUILD_TYPE MATCHES "^Rel")
    taskwire_add_test(tools.hostile-flood extra GROUP release
        COMMAND ${python} ${here}/hostile_test.py ${producer} ${worker} Flood)
endif()
foreach(part IN ITEMS script upgrade)
    taskwire_add_test(tools.worker-${part} default
        COMMAND ${python} ${here}/worker_${part}_test.py ${worker})
endforeach()

# The programs on the shared broker.
taskwire_add_test(tools.producer-broker default BROKER EVERY_VERSION MAIN_SUITE
    COMMAND ${python} ${here}/producer_broker_test.py ${producer} ${broker_sh})
taskwire_add_test(tools.producer-script default BROKER EVERY_VERSION
    COMMAND ${python} ${here}/producer_script_test.py ${producer} ${worker} ${broker_sh}
        ${broker_dir})
function(add_worker_tests tier) # [OPTION...] SUITES NAME...
    cmake_parse_arguments(PARSE_ARGV 1 tests "" "" SUITES)
    foreach(suite IN LISTS tests_SUITES)
        taskwire_add_test(tools.worker-${suite} ${tier} BROKER ${tests_UNPARSED_ARGUMENTS}
            COMMAND ${python} ${here}/worker_${suite}_test.py ${producer} ${worker} ${broker_sh}
                ${broker_dir}
            ENVIRONMENT TASKWIRE_SANITIZE=${TASKWIRE_SANITIZE})
    endforeach()
endfunction()
add_worker_tests(default SUITES commands output service)
add_worker_tests(default EVERY_VERSION SUITES ending failed faults limits move retry)
add_worker_tests(default EVERY_VERSION MAIN_SUITE SUITES results stay_open)
add_worker_tests(default EVERY_VERSION_IF_LONG MAIN_SUITE SUITES broker supply)
add_worker_tests(extra SUITES health listing log slow_disk stop_matrix)
add_worker_tests(extra EVERY_VERSION
    SUITES company cron delay lost_results result_faults rights scheduling shared_limits
        selection side_jobs status steering topology)
add_worker_tests(extra EVERY_VERSION SUITES cancel)
add_worker_tests(extra EVERY_VERSION_IF_LONG SUITES hosting pairs secrets)
taskwire_add_test(tools.tls default BROKER
    COMMAND ${here}/tls_test.py ${producer} ${worker} ${broker_sh} ${broker_dir} ${certificates_dir}
    PROPERTIES RESOURCE_LOCK taskwire_client)
taskwire_add_test(tools.bench-broker extra BROKER
    COMMAND ${python} ${here}/bench_broker_test.py ${bench} ${broker_sh})

# These need the management plugin.
foreach(suite audit policies)
    taskwire_add_test(tools.worker-${suite} extra OWN_BROKER EVERY_VERSION
        COMMAND ${python} ${here}/worker_${suite}_test.py ${producer} ${worker} ${broker_sh})
endforeach()
taskwire_add_test(tools.worker-http extra OWN_BROKER CERTIFICATES
    COMMAND ${python} ${here}/worker_http_test.py ${producer} ${worker} ${broker_sh}
        ${certificates_dir})

# These stop, suspend and kill their brokers.
taskwire_add_test(tools.producer-faults extra OWN_BROKER EVERY_VERSION
    COMMAND ${python} ${here}/producer_faults_test.py ${producer} ${broker_sh})
taskwire_add_test(tools.worker-outage extra OWN_BROKER EVERY_VERSION
    COMMAND ${python} ${here}/worker_outage_test.py ${producer} ${worker} ${broker_sh}
        $<TARGET_FILE:taskwire_fault_proxy>)
foreach(part IN ITEMS cluster lost_node lease reboot silence)
    taskwire_add_test(tools.worker-${part} extra OWN_BROKER EVERY_VERSION_IF_LONG
        COMMAND ${python} ${here}/worker_${part}_test.py ${producer} ${worker} ${broker_sh}
        PROPERTIES TIMEOUT 1500)
endforeach()

# The README's demo, on the program that it builds.
taskwire_add_test(tools.quickstart extra
    COMMAND ${PROJECT_SOURCE_DIR}/tools/quickstart.sh --tools $<TARGET_FILE_DIR:taskwire-quickstart>
    PROPERTIES ENVIRONMENT_MODIFICATION AMQP_URL=unset:)
